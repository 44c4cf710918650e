#include "redis/keyspace/history.h"

#include "base/assert.h"
#include "base/list.h"

static const sk_paging *paging_of(const sk_value *value)
{
    return sk_type_of(value->tag)->paging;
}

void sk_history_set_limits(sk_machine *machine, uint64_t history_max, bool refuses)
{
    if (!sk_keyspace_of(machine)) return;
    sk_keyspace_limits *limits = &SK_CONTAINER(machine, sk_keyspace, machine)->limits;
    limits->history_max = history_max;
    limits->history_refuses = refuses;
}

void sk_history_set_disk_bound(sk_machine *machine, sk_disk_bound bound)
{
    if (sk_keyspace_of(machine)) SK_CONTAINER(machine, sk_keyspace, machine)->limits.disk = bound;
}

static const char level_counter[] = "history-level";

void sk_history_set_level(sk_machine *machine, unsigned level)
{
    if (!sk_keyspace_of(machine)) return;
    sk_metadata_put(&SK_CONTAINER(machine, sk_keyspace, machine)->metadata, SK_TABLE_COUNTERS,
                    sk_slice_text(level_counter), (sk_slice){0}, level);
}

unsigned sk_history_level(const sk_keyspace *keyspace)
{
    return (unsigned)sk_metadata_counter(&keyspace->metadata, level_counter).meta;
}

static bool page_copy(sk_keyspace *keyspace, sk_slice name, const sk_stub *stub)
{
    sk_tree *copies = &keyspace->metadata.tables[SK_TABLE_COPIES];
    sk_tree_place place;
    sk_value value;
    if (!sk_tree_look(copies, name, &place, &value) ||
        !sk_extent_is_unchanged(sk_value_branch(&value), paging_of(&value), &stub->extent))
        return false;
    sk_history_sums_add_copy(&keyspace->history, sk_value_branch(&value), -1);
    sk_branch *series = sk_tree_own_branch(copies, &place);
    sk_stub_put(series, keyspace->flash, stub);
    sk_history_sums_add_copy(&keyspace->history, series, 1);
    return true;
}

bool sk_history_page(sk_keyspace *keyspace, sk_slice key, const sk_stub *stub)
{
    sk_tree_place place;
    sk_value value;
    SK_ASSERT(!keyspace->changing && !keyspace->is_fork);
    if (!sk_tree_look(&keyspace->keys, key, &place, &value) || !paging_of(&value))
        return page_copy(keyspace, key, stub);
    if (!sk_extent_is_unchanged(sk_value_branch(&value), paging_of(&value), &stub->extent)) return false;
    sk_history_count(&keyspace->history, &value, -1);
    sk_branch *series = sk_tree_own_branch(&keyspace->keys, &place);
    sk_stub_put(series, keyspace->flash, stub);
    sk_value changed = sk_branch_value(series);
    changed.tag = value.tag;
    sk_history_count(&keyspace->history, &changed, 1);
    return true;
}

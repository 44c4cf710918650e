#include "site/rules/state/index.h"

#include "base/hash.h"
#include "base/level.h"
#include "wire/codec.h"

uint64_t sk_rule_stamp(const sk_keyspace *keyspace)
{
    return sk_rule_row_number(keyspace, SK_RULE_ROW(STAMP, .id = 0));
}

void sk_rule_stamp_change(sk_rule_editor *editor)
{
    uint64_t stamp = sk_rule_stamp(editor->keyspace);
    if (stamp) sk_rule_row_put(editor, SK_RULE_ROW(STAMP, .id = 0), (sk_slice){0}, stamp + 1);
}

void sk_rule_stamp_change_for(sk_rule_editor *editor, uint64_t id, unsigned level)
{
    uint8_t ids[SK_STAMPED_RULES_MAX * SK_VARINT_SIZE_MAX];
    sk_value row;
    if (level < SK_LEVEL_6 || !id || !sk_rule_row_get(editor->keyspace, SK_RULE_ROW(STAMP, .id = 0), &row) ||
        !row.meta) {
        sk_rule_stamp_change(editor);
        return;
    }
    uint8_t *end = sk_put_varint(ids, id);
    sk_reader older = sk_reader_make(row.bytes);
    for (size_t count = 1; count < SK_STAMPED_RULES_MAX && sk_reader_left(&older) && !older.bad; count++)
        end = sk_put_varint(end, sk_read_varint(&older));
    sk_rule_row_put(editor, SK_RULE_ROW(STAMP, .id = 0), sk_slice_make(ids, (size_t)(end - ids)), row.meta + 1);
}

bool sk_rule_stamped_since(const sk_keyspace *keyspace, uint64_t since, sk_stamped_rules *out)
{
    sk_value row;
    out->count = 0;
    (void)sk_rule_row_get(keyspace, SK_RULE_ROW(STAMP, .id = 0), &row);
    if (!since || row.meta < since || row.meta - since > SK_STAMPED_RULES_MAX) return false;
    sk_reader ids = sk_reader_make(row.bytes);
    while (out->count < row.meta - since) out->ids[out->count++] = sk_read_varint(&ids);
    return !ids.bad;
}

static bool has_name(const sk_keyspace *keyspace, uint64_t id)
{
    return sk_rule_row_exists(keyspace, SK_RULE_ROW(NAME, .id = id));
}

static void list(sk_rule_editor *editor, const sk_rule *rule, bool is_listed)
{
    const sk_rule_row *row = SK_RULE_ROW(LISTED, .name = rule->name);
    if (is_listed) sk_rule_row_put(editor, row, (sk_slice){0}, rule->id);
    else sk_rule_row_discard(editor, row);
}

void sk_rule_index_begin(sk_rule_editor *editor)
{
    sk_rule rule;
    if (sk_rule_stamp(editor->keyspace)) return;
    sk_rule_row_put(editor, SK_RULE_ROW(STAMP, .id = 0), (sk_slice){0}, 1);
    for (size_t i = 0; sk_rule_at(editor->keyspace, i, &rule); i++) list(editor, &rule, sk_rule_is_of_series(&rule));
}

void sk_rule_index_define(sk_rule_editor *editor, const sk_rule *rule, bool is_new)
{
    if (!sk_rule_stamp(editor->keyspace)) return;
    if (is_new) sk_rule_row_put(editor, SK_RULE_ROW(NAME, .id = rule->id), rule->name, 0);
    list(editor, rule, sk_rule_is_of_series(rule));
}

void sk_rule_index_renumber(sk_rule_editor *editor, const sk_rule *rule)
{
    sk_rule_index_define(editor, rule, true);
    sk_rule_index_scanned(editor, rule);
    sk_rule_stamp_change(editor);
}

void sk_rule_index_scanned(sk_rule_editor *editor, const sk_rule *rule)
{
    if (has_name(editor->keyspace, rule->id)) list(editor, rule, false);
}

void sk_rule_index_drop(sk_rule_editor *editor, const sk_rule *rule)
{
    list(editor, rule, false);
}

uint64_t sk_rule_index_hash(sk_slice key)
{
    return sk_hash64(0, key.data, key.size);
}

void sk_rule_index_track(sk_rule_editor *editor, uint64_t id, sk_slice key, bool exists)
{
    const sk_rule_row *row = SK_RULE_ROW(WATCHER, .name = key, .count = 2, .numbers = {sk_rule_index_hash(key), id});
    uint8_t name[SK_RULE_NAME_MAX];
    sk_value stored;
    if (!exists) sk_rule_row_discard(editor, row);
    if (!exists || !sk_rule_row_get(editor->keyspace, SK_RULE_ROW(NAME, .id = id), &stored)) return;
    if (!stored.bytes.size || stored.bytes.size > sizeof name) return; // an image may hold anything
    memcpy(name, stored.bytes.data, stored.bytes.size);
    sk_rule_row_put(editor, row, sk_slice_make(name, stored.bytes.size), 0);
}

#include "site/uplinks/state/former_keys.h"

#include "base/glob.h"
#include "base/words.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/row.h"

enum { BY_KEY = 'f', LAST_TO_LEAVE = 'e', REUSED = 'd' };

static const sk_tree *table_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_UPLINKS];
}

static sk_slice row_name(sk_buffer *out, uint8_t letter, const sk_uplink *uplink, sk_slice key)
{
    uint8_t start[SK_UPLINK_NAME_START];
    sk_uplink_name_begin(start, letter, uplink->epoch);
    sk_buffer_set(out, sk_slice_make(start, sizeof start));
    sk_buffer_append_slice(out, key);
    return sk_buffer_slice(out);
}

// Removes the row, and appends its bytes to `out`.
static void take_row(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key, sk_buffer *out)
{
    sk_buffer name = {0};
    sk_value row;
    if (sk_tree_get(table_of(keyspace), row_name(&name, letter, uplink, key), &row)) {
        sk_buffer_append_slice(out, row.bytes);
        sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name));
    }
    sk_buffer_deinit(&name);
}

// Without bytes, there is no row.
static void set_row(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key, sk_slice bytes)
{
    sk_buffer name = {0};
    row_name(&name, letter, uplink, key);
    if (bytes.size) sk_metadata_put(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name), bytes, 0);
    else sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name));
    sk_buffer_deinit(&name);
}

void sk_uplinks_series_leaves(sk_keyspace *keyspace, sk_slice key)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!uplink.tells_changes) continue;
        sk_buffer former = {0};
        take_row(keyspace, BY_KEY, &uplink, key, &former);
        set_row(keyspace, LAST_TO_LEAVE, &uplink, (sk_slice){0}, sk_buffer_slice(&former));
        sk_buffer_deinit(&former);
    }
}

void sk_uplinks_renamed(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!uplink.tells_changes) continue;
        sk_buffer former = {0};
        take_row(keyspace, LAST_TO_LEAVE, &uplink, (sk_slice){0}, &former);
        sk_reader earlier = sk_reader_make(sk_buffer_slice(&former));
        if (former.size) (void)sk_read_sized(&earlier);
        former.size -= sk_reader_left(&earlier);
        // The uplink's maker may have no right to know other keys.
        if (!uplink.keys_size || sk_glob_match(sk_uplink_keys(&uplink), from, false)) sk_write_sized(&former, from);
        if (sk_uplink_selects(keyspace, &uplink, to, series))
            set_row(keyspace, BY_KEY, &uplink, to, sk_buffer_slice(&former));
        sk_buffer_deinit(&former);
    }
}

sk_slice sk_uplink_former_keys(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key)
{
    if (!uplink->tells_changes) return (sk_slice){0};
    sk_buffer name = {0};
    sk_value row;
    bool found = sk_tree_get(table_of(keyspace), row_name(&name, BY_KEY, uplink, key), &row);
    sk_buffer_deinit(&name);
    return found ? row.bytes : (sk_slice){0};
}

void sk_uplink_pass_former_keys(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key)
{
    if (!uplink->tells_changes) return;
    sk_buffer former = {0}, reused = {0};
    take_row(keyspace, BY_KEY, uplink, key, &former);
    for (sk_reader keys = sk_reader_make(sk_buffer_slice(&former)); !keys.bad && sk_reader_left(&keys);) {
        sk_slice one = sk_read_sized(&keys);
        if (sk_keyspace_look(keyspace, one, &(sk_value){0})) sk_write_sized(&reused, one);
    }
    if (reused.size) {
        take_row(keyspace, REUSED, uplink, (sk_slice){0}, &reused);
        set_row(keyspace, REUSED, uplink, (sk_slice){0}, sk_buffer_slice(&reused));
    }
    sk_buffer_deinit(&former);
    sk_buffer_deinit(&reused);
}

void sk_uplink_take_reused_keys(sk_keyspace *keyspace, const sk_uplink *uplink, sk_buffer *out)
{
    if (uplink->tells_changes) take_row(keyspace, REUSED, uplink, (sk_slice){0}, out);
}

void sk_uplink_forget_former_keys(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    if (!uplink->tells_changes) return;
    sk_buffer head = {0}, name = {0};
    set_row(keyspace, LAST_TO_LEAVE, uplink, (sk_slice){0}, (sk_slice){0});
    uint64_t first = sk_tree_rank(table_of(keyspace), row_name(&head, BY_KEY, uplink, (sk_slice){0}));
    for (sk_slice row;
         sk_tree_at(table_of(keyspace), first, &row, &(sk_value){0}) && sk_text_begins(row, sk_buffer_slice(&head));) {
        sk_buffer_set(&name, row);
        sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name));
        sk_keyspace_pace(keyspace, 1);
    }
    sk_buffer_deinit(&head);
    sk_buffer_deinit(&name);
}

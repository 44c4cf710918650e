#include "site/uplinks/state/side_rows.h"

#include "base/words.h"
#include "site/series/format/deleted_periods.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/row.h"

enum { LAST_TO_LEAVE = 'e' };

static const uint8_t of_series[] = {SK_ROW_FORMER_KEYS, SK_ROW_DELETIONS, SK_ROW_CONFIRMED};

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

sk_slice sk_side_row_get(const sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key)
{
    sk_buffer name = {0};
    sk_value row;
    bool found = sk_tree_get(table_of(keyspace), row_name(&name, letter, uplink, key), &row);
    sk_buffer_deinit(&name);
    return found ? row.bytes : (sk_slice){0};
}

void sk_side_row_set(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key, sk_slice bytes)
{
    sk_buffer name = {0};
    row_name(&name, letter, uplink, key);
    if (bytes.size) sk_metadata_put(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name), bytes, 0);
    else sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name));
    sk_buffer_deinit(&name);
}

void sk_side_row_take(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key, sk_buffer *out)
{
    sk_slice bytes = sk_side_row_get(keyspace, letter, uplink, key);
    if (!bytes.size) return;
    sk_buffer_append_slice(out, bytes);
    sk_side_row_set(keyspace, letter, uplink, key, (sk_slice){0});
}

void sk_side_rows_clear(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink)
{
    sk_buffer head = {0}, name = {0};
    uint64_t first = sk_tree_rank(table_of(keyspace), row_name(&head, letter, uplink, (sk_slice){0}));
    for (sk_slice row;
         sk_tree_at(table_of(keyspace), first, &row, &(sk_value){0}) && sk_text_begins(row, sk_buffer_slice(&head));) {
        sk_buffer_set(&name, row);
        sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name));
        sk_keyspace_pace(keyspace, 1);
    }
    sk_buffer_deinit(&head);
    sk_buffer_deinit(&name);
}

void sk_side_rows_leave(sk_keyspace *keyspace, sk_slice key)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        for (size_t k = 0; uplink.tells_changes && k < sizeof of_series; k++) {
            sk_buffer bytes = {0};
            sk_side_row_take(keyspace, of_series[k], &uplink, key, &bytes);
            sk_side_row_set(keyspace, LAST_TO_LEAVE, &uplink, sk_slice_make(&of_series[k], 1), sk_buffer_slice(&bytes));
            sk_buffer_deinit(&bytes);
        }
    }
}

// The key may have deletions already, from the tombstone of its former series.
static void put_arriving(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key, sk_buffer *bytes)
{
    sk_deleted_periods inherited, all;
    if (letter == SK_ROW_DELETIONS &&
        sk_deleted_periods_read(sk_side_row_get(keyspace, letter, uplink, key), &inherited)) {
        (void)sk_deleted_periods_read(sk_buffer_slice(bytes), &all);
        for (size_t i = 0; i < inherited.count; i++) sk_deleted_periods_add(&all, inherited.list[i]);
        sk_buffer_clear(bytes);
        sk_deleted_periods_write(bytes, &all);
    }
    sk_side_row_set(keyspace, letter, uplink, key, sk_buffer_slice(bytes));
}

void sk_side_rows_arrive(sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        for (size_t k = 0; uplink.tells_changes && k < sizeof of_series; k++) {
            sk_buffer bytes = {0};
            sk_side_row_take(keyspace, LAST_TO_LEAVE, &uplink, sk_slice_make(&of_series[k], 1), &bytes);
            if (sk_uplink_selects(keyspace, &uplink, key, series))
                put_arriving(keyspace, of_series[k], &uplink, key, &bytes);
            sk_buffer_deinit(&bytes);
        }
    }
}

void sk_side_rows_forget(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    if (!uplink->tells_changes) return;
    sk_side_rows_clear(keyspace, LAST_TO_LEAVE, uplink);
    sk_side_rows_clear(keyspace, SK_ROW_TOMBSTONE, uplink);
    for (size_t k = 0; k < sizeof of_series; k++) sk_side_rows_clear(keyspace, of_series[k], uplink);
}

#include "site/uplinks/state/tombstones.h"

#include "base/hash.h"
#include "base/numbers.h"
#include "site/series/state/ending.h"
#include "site/series/state/record.h"
#include "site/uplinks/state/deletions.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/row.h"
#include "site/uplinks/state/side_rows.h"

// These decide outcomes. A space has one tombstone for so many bytes of its memory-max, which takes about 1% of it.
enum { TOMBSTONES_MAX = 16 * 1024, SPACE_BYTES_EACH = 8 * 1024 };
// A flush looks at so many keys, of which a series counts as a whole unit of work.
enum { FLUSH_KEYS_MAX = 1024 * 1024, KEYS_PER_UNIT = 16 };
enum { HASH_SIZE = 8 };

static sk_slice hash_of(sk_slice key, uint8_t room[static HASH_SIZE])
{
    sk_put_u64(room, sk_hash64(0, key.data, key.size));
    return sk_slice_make(room, HASH_SIZE);
}

static void make_room(sk_keyspace *keyspace, sk_slice hash)
{
    const sk_tree *table = &keyspace->metadata.tables[SK_TABLE_UPLINKS];
    uint64_t first = sk_tree_rank(table, sk_slice_make(&(uint8_t){SK_ROW_TOMBSTONE}, 1));
    uint64_t count = sk_tree_rank(table, sk_slice_make(&(uint8_t){SK_ROW_TOMBSTONE + 1}, 1)) - first;
    uint64_t memory_max = keyspace->limits.memory_max ? keyspace->limits.memory_max : UINT64_MAX;
    sk_slice borrowed;
    if (!count || count < sk_min(TOMBSTONES_MAX, memory_max / SPACE_BYTES_EACH)) return;
    if (!sk_tree_at(table, first + sk_get_u64(hash.data) % count, &borrowed, &(sk_value){0})) return;
    sk_buffer name = {0};
    sk_buffer_set(&name, borrowed);
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, sk_buffer_slice(&name));
    sk_buffer_deinit(&name);
}

// Readings that have only grown too old for this site are still true.
static bool has_expired(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    return !sk_keyspace_look(keyspace, key, &(sk_value){0}) || sk_ending_is_due(keyspace, key, series);
}

void sk_tombstones_put(sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    uint8_t room[HASH_SIZE];
    sk_slice hash = hash_of(key, room);
    sk_uplink uplink;
    for (size_t i = 0; !sk_series_is_hidden(series) && sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!uplink.tells_changes || !sk_uplink_selects(keyspace, &uplink, key, series)) continue;
        sk_slice untold = sk_side_row_get(keyspace, SK_ROW_DELETIONS, &uplink, key);
        // The receiver narrows the period to its readings, so none is read from flash here.
        uint64_t from = series->resolutions.size ? 0 : series->horizon;
        uint64_t end = series->filled ? series->newest.time + 1 : series->horizon;
        if (has_expired(keyspace, key, series)) end = from;
        if (from >= end && !untold.size) continue;
        sk_buffer row = {0};
        sk_write_varint(&row, series->branch->content);
        sk_write_varint(&row, from);
        sk_write_varint(&row, end);
        sk_buffer_append_slice(&row, untold);
        make_room(keyspace, hash);
        sk_side_row_set(keyspace, SK_ROW_TOMBSTONE, &uplink, hash, sk_buffer_slice(&row));
        sk_buffer_deinit(&row);
    }
}

void sk_tombstones_inherit(sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    uint8_t room[HASH_SIZE];
    sk_slice hash = hash_of(key, room);
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        sk_reader row = sk_reader_make(sk_side_row_get(keyspace, SK_ROW_TOMBSTONE, &uplink, hash));
        bool is_back = sk_read_varint(&row) == series->branch->content; // as after TS.UNDO
        uint64_t from = sk_read_varint(&row), end = sk_read_varint(&row);
        if (row.bad || !sk_uplink_selects(keyspace, &uplink, key, series)) continue;
        sk_deleted_periods untold;
        (void)sk_deleted_periods_read(sk_read_bytes(&row, sk_reader_left(&row)), &untold);
        for (size_t k = 0; k < untold.count; k++) sk_uplink_keep_deletion(keyspace, &uplink, key, untold.list[k]);
        if (!is_back && from < end) sk_uplink_keep_deletion(keyspace, &uplink, key, (sk_deleted_period){from, end - 1});
        sk_side_row_set(keyspace, SK_ROW_TOMBSTONE, &uplink, hash, (sk_slice){0});
    }
}

void sk_tombstones_follow_rename(sk_keyspace *keyspace, sk_slice from, sk_slice to, const sk_series *series)
{
    uint8_t room[HASH_SIZE];
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (uplink.tells_changes && sk_uplink_selects(keyspace, &uplink, to, series))
            sk_side_row_set(keyspace, SK_ROW_TOMBSTONE, &uplink, hash_of(from, room), (sk_slice){0});
    }
}

static bool are_kept(const sk_keyspace *keyspace)
{
    sk_uplink uplink;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (uplink.tells_changes) return true;
    }
    return false;
}

static void put_all(sk_keyspace *keyspace)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_series series;
    uint64_t looked = 0;
    sk_tree_seek_at(&cursor, &keyspace->keys, 0);
    for (sk_value value; looked < FLUSH_KEYS_MAX && sk_tree_next(&cursor, &key, &value);) {
        looked += sk_is_series(&value) ? KEYS_PER_UNIT : 1;
        if (!sk_is_series(&value)) continue;
        sk_series_view(sk_value_branch(&value), &series);
        sk_tombstones_put(keyspace, key, &series);
    }
    keyspace->machine.work += looked / KEYS_PER_UNIT;
}

void sk_tombstones_flush(sk_keyspace *keyspace)
{
    sk_tree_cursor cursor;
    sk_slice name;
    sk_buffer kept = {0};
    if (are_kept(keyspace)) put_all(keyspace);
    sk_tree_seek(&cursor, &keyspace->metadata.tables[SK_TABLE_UPLINKS], sk_slice_make(&(uint8_t){SK_ROW_TOMBSTONE}, 1));
    for (sk_value row; sk_tree_next(&cursor, &name, &row) && name.data[0] == SK_ROW_TOMBSTONE;) {
        uint8_t next[SK_UPLINK_NAME_START + HASH_SIZE];
        if (name.size != sizeof next) continue;
        memcpy(next, name.data, sizeof next);
        sk_uplink_name_begin(next, SK_ROW_TOMBSTONE, sk_time_of_key(name.data + 1) + 1);
        sk_write_sized(&kept, sk_slice_make(next, sizeof next));
        sk_write_sized(&kept, row.bytes);
    }
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_UPLINKS);
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&kept)); sk_reader_left(&rest); keyspace->machine.work++) {
        name = sk_read_sized(&rest);
        sk_metadata_put(&keyspace->metadata, SK_TABLE_UPLINKS, name, sk_read_sized(&rest), 0);
    }
    sk_buffer_deinit(&kept);
}

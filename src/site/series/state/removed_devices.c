#include "site/series/state/removed_devices.h"

#include "base/hash.h"
#include "base/words.h"
#include "site/series/state/index.h"
#include "site/series/state/table.h"
#include "wire/codec.h"

enum { ID_SIZE_MAX = 128 };
enum { ROWS_SWEPT = 4 }; // it decides outcomes

// ---- Reading ----

static void read_labels(sk_slice row, sk_slice out[SK_DEVICE_LABEL_COUNT])
{
    sk_reader reader = sk_reader_make(row);
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) out[i] = sk_read_sized(&reader);
}

static uint64_t rows_before(const sk_tree *table, uint8_t kind)
{
    return sk_tree_rank(table, sk_slice_make(&kind, 1));
}

uint64_t sk_removed_devices_count(const sk_tree *table)
{
    return table->count ? rows_before(table, SK_SERIES_ROW_REMOVED + 1) - rows_before(table, SK_SERIES_ROW_REMOVED) : 0;
}

bool sk_device_was_removed_by_user(const sk_tree *table, sk_slice id)
{
    sk_value row;
    return sk_series_row_find(table, SK_SERIES_ROW_REMOVED, id, &row) && !row.meta;
}

bool sk_removed_device_find(const sk_tree *table, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT])
{
    sk_value row;
    if (!sk_series_row_find(table, SK_SERIES_ROW_REMOVED, id, &row)) return false;
    read_labels(row.bytes, out);
    return true;
}

bool sk_removed_device_next(const sk_tree *table, sk_slice *id)
{
    uint8_t after[1 + ID_SIZE_MAX + 1] = {SK_SERIES_ROW_REMOVED}; // with a zero byte behind the id
    sk_tree_cursor cursor;
    sk_slice name;
    if (!table->count || id->size > ID_SIZE_MAX) return false;
    sk_slice_put(after + 1, *id);
    sk_tree_seek(&cursor, table, sk_slice_make(after, 1 + id->size + 1));
    if (!sk_tree_next(&cursor, &name, NULL) || name.data[0] != SK_SERIES_ROW_REMOVED) return false;
    *id = sk_text_after(name, 1);
    return true;
}

// ---- Writing ----

void sk_removed_devices_sweep(sk_keyspace *keyspace, uint64_t spared)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer id = {0};
    for (uint64_t i = 0; i < ROWS_SWEPT; i++, keyspace->machine.work++) {
        uint64_t count = sk_removed_devices_count(sk_series_table(keyspace));
        if (count <= spared) break;
        uint64_t index = sk_hash_mix(keyspace->clock_ms + i, keyspace->metadata.content[SK_TABLE_SERIES]) % count;
        sk_slice name;
        sk_value row;
        if (!sk_series_row_at(keyspace, SK_SERIES_ROW_REMOVED, index, &name, &row) || !row.meta ||
            sk_series_with_label(&store, sk_slice_text("device"), name, NULL, 0))
            continue;
        sk_buffer_set(&id, name);
        sk_series_row_remove(keyspace, SK_SERIES_ROW_REMOVED, sk_buffer_slice(&id));
        sk_series_row_remove(keyspace, SK_SERIES_ROW_ABSENCES, sk_buffer_slice(&id));
    }
    sk_buffer_deinit(&id);
}

void sk_removed_device_put(sk_keyspace *keyspace, sk_slice id, const sk_slice labels[SK_DEVICE_LABEL_COUNT],
                           bool is_withdrawn)
{
    sk_buffer row = {0};
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) sk_write_sized(&row, labels[i]);
    sk_series_row_put(keyspace, SK_SERIES_ROW_REMOVED, id, sk_buffer_slice(&row), is_withdrawn);
    sk_buffer_deinit(&row);
}

bool sk_removed_device_take(sk_keyspace *keyspace, sk_slice id, sk_slice out[SK_DEVICE_LABEL_COUNT], sk_buffer *room)
{
    sk_value row;
    if (!sk_series_row_get(keyspace, SK_SERIES_ROW_REMOVED, id, &row)) return false;
    sk_buffer_set(room, row.bytes);
    read_labels(sk_buffer_slice(room), out);
    sk_series_row_remove(keyspace, SK_SERIES_ROW_REMOVED, id);
    return true;
}

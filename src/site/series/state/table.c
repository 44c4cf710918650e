#include "site/series/state/table.h"

#include <string.h>
#include "base/words.h"

enum { SHORT_NAME_SIZE = 256 };

static sk_slice whole_name(sk_buffer *out, enum sk_series_row_kind kind, sk_slice name)
{
    sk_buffer_append_byte(out, (uint8_t)kind);
    sk_buffer_append_slice(out, name);
    return sk_buffer_slice(out);
}

bool sk_series_row_find(const sk_tree *table, enum sk_series_row_kind kind, sk_slice name, sk_value *out)
{
    if (!table->count) return false;
    // Each write asks, so a usual name takes no allocation.
    uint8_t room[SHORT_NAME_SIZE];
    if (name.size && name.size < sizeof room) {
        room[0] = (uint8_t)kind;
        memcpy(room + 1, name.data, name.size);
        return sk_tree_get(table, sk_slice_make(room, 1 + name.size), out);
    }
    sk_buffer whole = {0};
    bool found = sk_tree_get(table, whole_name(&whole, kind, name), out);
    sk_buffer_deinit(&whole);
    return found;
}

bool sk_series_row_get(const sk_keyspace *keyspace, enum sk_series_row_kind kind, sk_slice name, sk_value *out)
{
    return sk_series_row_find(sk_series_table(keyspace), kind, name, out);
}

sk_slice sk_series_row_bytes(const sk_tree *table, enum sk_series_row_kind kind, sk_slice name)
{
    sk_value row;
    return sk_series_row_find(table, kind, name, &row) ? row.bytes : (sk_slice){0};
}

void sk_series_row_put(sk_keyspace *keyspace, enum sk_series_row_kind kind, sk_slice name, sk_slice bytes,
                       uint64_t number)
{
    sk_buffer whole = {0};
    sk_metadata_put(&keyspace->metadata, SK_TABLE_SERIES, whole_name(&whole, kind, name), bytes, number);
    sk_buffer_deinit(&whole);
}

void sk_series_row_remove(sk_keyspace *keyspace, enum sk_series_row_kind kind, sk_slice name)
{
    sk_buffer whole = {0};
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_SERIES, whole_name(&whole, kind, name));
    sk_buffer_deinit(&whole);
}

bool sk_series_row_at(const sk_keyspace *keyspace, enum sk_series_row_kind kind, uint64_t index, sk_slice *name,
                      sk_value *out)
{
    const sk_tree *table = sk_series_table(keyspace);
    uint8_t first = (uint8_t)kind;
    if (!table->count || !sk_tree_at(table, sk_tree_rank(table, sk_slice_make(&first, 1)) + index, name, out) ||
        !name->size || name->data[0] != first)
        return false;
    *name = sk_text_after(*name, 1);
    return true;
}

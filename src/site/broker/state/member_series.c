#include "site/broker/state/member_series.h"

#include "base/words.h"
#include "wire/codec.h"

// The key without its labels.
static sk_slice name_of(sk_slice key)
{
    size_t size = 0;
    while (size < key.size && key.data[size] != '{') size += key.data[size] == '\\' ? 2 : 1;
    return size < key.size ? sk_slice_make(key.data, size) : key;
}

size_t sk_member_series_find(const sk_keyspace *keyspace, sk_member_search search, sk_buffer *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice parent = name_of(search.key), labels = sk_text_after(search.key, parent.size), next;
    sk_buffer key = {0};
    sk_buffer_set(&key, parent);
    sk_buffer_append_slice(&key, search.separator);
    size_t prefix_size = key.size, steps = 0;
    while (steps < search.steps_max) {
        steps++;
        sk_tree_cursor cursor;
        sk_tree_seek(&cursor, &store.keys, sk_buffer_slice(&key));
        if (!sk_tree_next(&cursor, &next, NULL) || !sk_text_begins(next, sk_slice_make(key.data, prefix_size))) break;
        sk_slice name = name_of(next);
        if (name.size < prefix_size) break; // the separator has a brace
        sk_series series;
        sk_buffer_set(&key, name);
        sk_buffer_append_slice(&key, labels);
        if (sk_series_get(&store, sk_buffer_slice(&key), &series) && series.nesting == search.nesting)
            sk_write_sized(out, sk_buffer_slice(&key));
        // Longer names lie between a key without labels and those of its name with labels.
        key.size = name.size;
        sk_buffer_append_byte(&key, name.size < next.size ? '{' + 1 : 0);
    }
    sk_buffer_deinit(&key);
    return steps;
}

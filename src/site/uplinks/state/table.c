#include "site/uplinks/state/table.h"

#include "base/assert.h"
#include "base/words.h"
#include "redis/keyspace/collection.h"
#include "redis/notice.h"
#include "site/uplinks/state/splice.h"

// With FLAG_LIMITED, from level 4 on, the maker and the pattern of keys follow the source.
enum { HEAD = 'a', FLAG_TRIM = 1, FLAG_LOSING = 2, FLAG_LIMITED = 4, FLAG_MEMBERS = 8, FLAG_CHANGES = 16 };
enum { ROW_SIZE_MAX = 16 * SK_VARINT_SIZE_MAX + SK_UPLINK_SOURCE_MAX + SK_UPLINK_KEYS_MAX };

#define NUMBERS(X)     \
    X(age_max_ms)      \
    X(epoch)           \
    X(serial)          \
    X(sent)            \
    X(rejected)        \
    X(lost)            \
    X(acknowledged_ms) \
    X(last.ms)         \
    X(last.sequence)   \
    X(depth)           \
    X(rows)

enum { BEFORE_EPOCH = 1, BETWEEN_SERIAL_AND_DEPTH = 6 }; // of these numbers

static const sk_tree *table_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_UPLINKS];
}

static sk_slice key_of(sk_slice name, uint8_t bytes[static 1 + SK_UPLINK_NAME_MAX])
{
    SK_ASSERT(name.size <= SK_UPLINK_NAME_MAX);
    bytes[0] = HEAD;
    if (name.size) memcpy(bytes + 1, name.data, name.size);
    return sk_slice_make(bytes, 1 + name.size);
}

// Names stand in metrics, in INFO and in other systems' headers without escapes.
bool sk_uplink_name_valid(sk_slice name)
{
    return sk_text_is_name(name, "-./:_") && name.size <= SK_UPLINK_NAME_MAX;
}

static bool decode(sk_slice name, sk_slice bytes, sk_uplink *out)
{
    sk_reader reader = sk_reader_make(bytes);
    uint8_t kind = sk_read_u8(&reader), flags = sk_read_u8(&reader);
#define X(field) out->field = sk_read_varint(&reader);
    NUMBERS(X)
#undef X
    sk_slice source = sk_read_sized(&reader);
    out->maker = flags & FLAG_LIMITED ? (uint32_t)sk_read_varint(&reader) : 0;
    sk_slice keys = flags & FLAG_LIMITED ? sk_read_sized(&reader) : (sk_slice){0};
    if (reader.bad || kind >= SK_UPLINK_KINDS || source.size > SK_UPLINK_SOURCE_MAX) return false;
    if (name.size > SK_UPLINK_NAME_MAX || keys.size > SK_UPLINK_KEYS_MAX) return false;
    out->keys_size = keys.size;
    if (keys.size) memcpy(out->keys, keys.data, keys.size);
    out->kind = kind;
    out->trim = flags & FLAG_TRIM;
    out->has_members = flags & FLAG_MEMBERS;
    out->tells_changes = flags & FLAG_CHANGES;
    out->losing = flags & FLAG_LOSING;
    out->name_size = name.size;
    out->source_size = source.size;
    memcpy(out->name, name.data, name.size);
    out->name[name.size] = 0;
    memcpy(out->source, source.data, source.size);
    return true;
}

bool sk_uplink_get(const sk_keyspace *keyspace, sk_slice name, sk_uplink *out)
{
    uint8_t key[1 + SK_UPLINK_NAME_MAX];
    sk_value value;
    return sk_uplink_name_valid(name) && sk_tree_get(table_of(keyspace), key_of(name, key), &value) &&
           decode(name, value.bytes, out);
}

bool sk_uplink_at(const sk_keyspace *keyspace, size_t index, sk_uplink *out)
{
    sk_slice key;
    sk_value value;
    return sk_tree_at(table_of(keyspace), index, &key, &value) && key.size && key.data[0] == HEAD &&
           decode(sk_slice_make(key.data + 1, key.size - 1), value.bytes, out);
}

void sk_uplink_put(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    uint8_t key[1 + SK_UPLINK_NAME_MAX], bytes[ROW_SIZE_MAX], *at = bytes;
    bool is_limited = uplink->maker || uplink->keys_size;
    *at++ = (uint8_t)uplink->kind;
    *at++ = (uint8_t)((uplink->trim ? FLAG_TRIM : 0) | (uplink->losing ? FLAG_LOSING : 0) |
                      (is_limited ? FLAG_LIMITED : 0) | (uplink->has_members ? FLAG_MEMBERS : 0) |
                      (uplink->tells_changes ? FLAG_CHANGES : 0));
#define X(field) at = sk_put_varint(at, uplink->field);
    NUMBERS(X)
#undef X
    at = sk_put_varint(at, uplink->source_size);
    memcpy(at, uplink->source, uplink->source_size);
    at += uplink->source_size;
    if (is_limited) {
        at = sk_put_varint(sk_put_varint(at, uplink->maker), uplink->keys_size);
        memcpy(at, uplink->keys, uplink->keys_size);
        at += uplink->keys_size;
    }
    sk_tree_guess first = {0}; // most spaces have one uplink
    sk_metadata_put_again(&keyspace->metadata, SK_TABLE_UPLINKS, &first, key_of(sk_uplink_name(uplink), key),
                          sk_slice_make(bytes, (size_t)(at - bytes)), 0);
}

void sk_uplink_remove(sk_keyspace *keyspace, const sk_uplink *uplink)
{
    uint8_t key[1 + SK_UPLINK_NAME_MAX];
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_UPLINKS, key_of(sk_uplink_name(uplink), key));
}

static void announce(const sk_keyspace *keyspace, sk_slice name)
{
    sk_notice_add(keyspace->machine.notices,
                  &(sk_notice){.kind = SK_NOTICE_KEY, .name = name, .text = sk_slice_text("uplink")});
}

void sk_uplink_announce(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    announce(keyspace, sk_uplink_name(uplink));
}

bool sk_uplink_glance_at(const sk_keyspace *keyspace, size_t index, sk_uplink_glance *out)
{
    sk_slice key;
    sk_value row;
    if (!sk_tree_at(table_of(keyspace), index, &key, &row) || !key.size || key.data[0] != HEAD) return false;
    if (key.size > 1 + SK_UPLINK_NAME_MAX || row.bytes.size < 2 || row.bytes.size > ROW_SIZE_MAX) return false;
    out->index = index;
    out->key = key;
    out->row = row.bytes;
    out->kind = row.bytes.data[0];
    out->has_members = row.bytes.data[1] & FLAG_MEMBERS;
    sk_reader reader = sk_reader_make(sk_slice_make(row.bytes.data + 2, row.bytes.size - 2));
    sk_skip_varints(&reader, BEFORE_EPOCH);
    out->epoch = sk_read_varint(&reader);
    out->serial = sk_read_varint(&reader);
    sk_skip_varints(&reader, BETWEEN_SERIAL_AND_DEPTH);
    const uint8_t *at_depth = reader.at;
    out->depth = sk_read_varint(&reader);
    out->stored_depth = sk_slice_make(at_depth, (size_t)(reader.at - at_depth));
    return !reader.bad;
}

void sk_uplink_deepen(sk_keyspace *keyspace, const sk_uplink_glance *uplink, uint64_t more)
{
    uint8_t bytes[ROW_SIZE_MAX + SK_VARINT_SIZE_MAX];
    sk_slice row = uplink->row, depth = uplink->stored_depth;
    uint8_t *at = sk_put_varint(sk_splice(bytes, row.data, depth.data), uplink->depth + more);
    at = sk_splice(at, depth.data + depth.size, row.data + row.size);
    announce(keyspace, sk_slice_make(uplink->key.data + 1, uplink->key.size - 1));
    sk_metadata_put_again(&keyspace->metadata, SK_TABLE_UPLINKS, &(sk_tree_guess){{(uint16_t)uplink->index}},
                          uplink->key, sk_slice_make(bytes, (size_t)(at - bytes)), 0);
}

bool sk_uplink_reads(const sk_uplink *uplink, sk_slice key)
{
    return uplink->kind == SK_UPLINK_STREAM && sk_slice_equal(sk_uplink_source(uplink), key);
}

// An expired stream counts until it is removed, which is when its entries are lost.
const sk_branch *sk_uplink_stream_of(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    sk_value value;
    if (uplink->kind != SK_UPLINK_STREAM || !sk_tree_get(&keyspace->keys, sk_uplink_source(uplink), &value))
        return NULL;
    return (value.tag & SK_TYPE_MASK) == SK_TYPE_STREAM ? sk_value_branch(&value) : NULL;
}

bool sk_uplink_is_trimmed(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    sk_uplink other;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &other); i++) {
        if (other.trim && sk_uplink_reads(&other, sk_uplink_source(uplink))) return true;
    }
    return false;
}

// The rows, in SK_TABLE_COUNTERS:
//
//     "standing"                       -> nothing; the version
//     "standing/", a token in 8 bytes  -> varint ttl_ms, the lock's name; logged_ms
#include "redis/keyspace/standing.h"

#include <string.h>
#include "base/words.h"
#include "wire/codec.h"

static const char version_row[] = "standing", prefix[] = "standing/";

enum { PREFIX_SIZE = sizeof prefix - 1, NAME_SIZE = PREFIX_SIZE + 8 };

static const sk_tree *rows_of(const sk_metadata *metadata)
{
    return &metadata->tables[SK_TABLE_COUNTERS];
}

static sk_slice name_of(uint8_t room[NAME_SIZE], uint64_t token)
{
    memcpy(room, prefix, PREFIX_SIZE);
    (void)sk_put_u64(room + PREFIX_SIZE, token);
    return sk_slice_make(room, NAME_SIZE);
}

static bool read_row(sk_slice name, const sk_value *row, sk_standing_lease *out)
{
    if (name.size != NAME_SIZE || !sk_text_begins(name, sk_slice_text(prefix))) return false;
    sk_reader reader = sk_reader_make(row->bytes);
    *out = (sk_standing_lease){.token = sk_get_u64(name.data + PREFIX_SIZE), .logged_ms = row->meta};
    out->ttl_ms = sk_read_varint(&reader);
    out->lock = sk_read_bytes(&reader, sk_reader_left(&reader));
    return true;
}

static void put_row(sk_metadata *metadata, const sk_standing_lease *lease)
{
    uint8_t room[NAME_SIZE];
    sk_buffer bytes = {0};
    sk_write_varint(&bytes, lease->ttl_ms);
    sk_buffer_append_slice(&bytes, lease->lock);
    sk_metadata_put(metadata, SK_TABLE_COUNTERS, name_of(room, lease->token), sk_buffer_slice(&bytes),
                    lease->logged_ms);
    sk_buffer_deinit(&bytes);
}

void sk_standing_remove(sk_metadata *metadata, uint64_t token)
{
    uint8_t room[NAME_SIZE];
    (void)sk_metadata_remove(metadata, SK_TABLE_COUNTERS, name_of(room, token));
}

bool sk_standing_find(const sk_metadata *metadata, uint64_t token, sk_standing_lease *out)
{
    uint8_t room[NAME_SIZE];
    sk_slice name = name_of(room, token);
    sk_value row;
    return sk_tree_get(rows_of(metadata), name, &row) && read_row(name, &row, out);
}

bool sk_standing_of(const sk_metadata *metadata, sk_slice lock, uint64_t token, sk_standing_lease *out)
{
    return sk_standing_find(metadata, token, out) && sk_slice_equal(out->lock, lock);
}

bool sk_standing_at(const sk_metadata *metadata, size_t index, sk_standing_lease *out)
{
    sk_slice name;
    sk_value row;
    uint64_t first = sk_tree_rank(rows_of(metadata), sk_slice_text(prefix));
    return sk_tree_at(rows_of(metadata), first + index, &name, &row) && read_row(name, &row, out);
}

uint64_t sk_standing_version(const sk_metadata *metadata)
{
    return sk_metadata_counter(metadata, version_row).meta;
}

bool sk_standing_put(sk_metadata *metadata, const sk_standing_lease *lease)
{
    bool is_new = !sk_standing_find(metadata, lease->token, &(sk_standing_lease){0});
    if (is_new && sk_standing_at(metadata, SK_STANDING_MAX - 1, &(sk_standing_lease){0})) return false;
    put_row(metadata, lease);
    if (is_new) (void)sk_metadata_next(metadata, version_row, 0);
    return true;
}

void sk_standing_note_renewal(sk_metadata *metadata, sk_slice lock, uint64_t token, uint64_t deadline_ms)
{
    sk_standing_lease lease;
    if (!sk_standing_of(metadata, lock, token, &lease) || deadline_ms <= lease.logged_ms) return;
    lease.logged_ms = deadline_ms;
    put_row(metadata, &lease);
}

void sk_standing_note_release(sk_metadata *metadata, sk_slice lock, uint64_t token)
{
    if (sk_standing_of(metadata, lock, token, &(sk_standing_lease){0})) sk_standing_remove(metadata, token);
}

#include "redis/keyspace/stub.h"

#include "base/assert.h"
#include "data/tree_fit.h"
#include "redis/keyspace/element_share.h"
#include "redis/keyspace/run_skip.h"
#include "redis/pack.h"
#include "wire/codec.h"

sk_slice sk_time_key(uint8_t room[SK_TIME_KEY_SIZE], uint64_t time)
{
    if (__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__) time = __builtin_bswap64(time);
    memcpy(room, &time, sizeof time);
    return sk_slice_make(room, SK_TIME_KEY_SIZE);
}

uint64_t sk_time_of_key(const uint8_t *key)
{
    uint64_t time;
    memcpy(&time, key, sizeof time);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? __builtin_bswap64(time) : time;
}

// ---- Stubs and extents ----

void sk_stub_write(const sk_stub *stub, sk_buffer *out)
{
    const sk_extent *extent = &stub->extent;
    sk_buffer_append(out, stub->id.bytes, SK_RUN_ID_SIZE);
    sk_write_u64(out, extent->hash);
    const uint64_t numbers[] = {extent->count, extent->bytes, extent->samples, extent->last - extent->first};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) sk_write_varint(out, numbers[i]);
}

bool sk_stub_read(sk_slice key, const sk_value *value, sk_stub *out)
{
    if (key.size != SK_TIME_KEY_SIZE || value->meta || value->bytes.size < SK_RUN_ID_SIZE) return false;
    sk_reader in = sk_reader_make(value->bytes);
    sk_extent *extent = &out->extent;
    memcpy(out->id.bytes, sk_read_bytes(&in, SK_RUN_ID_SIZE).data, SK_RUN_ID_SIZE);
    extent->hash = sk_read_u64(&in);
    extent->count = sk_read_varint(&in);
    extent->bytes = sk_read_varint(&in);
    extent->samples = sk_read_varint(&in);
    extent->first = sk_time_of_key(key.data);
    extent->last = extent->first + sk_read_varint(&in);
    return sk_reader_done(&in) && extent->count && extent->count <= SK_RUN_COUNT_MAX &&
           extent->bytes <= SK_RUN_BYTES_MAX && extent->samples >= extent->count && extent->first <= extent->last &&
           sk_lane_of(extent->first) == sk_lane_of(extent->last) && sk_lane_of(extent->last) <= SK_LANES_MAX;
}

sk_stub sk_stub_of(sk_slice key, const sk_value *value)
{
    sk_stub stub;
    bool good = sk_is_stub(value) && sk_stub_read(key, value, &stub);
    SK_ASSERT(good);
    return stub;
}

sk_extent sk_extent_of(const sk_paging *paging, sk_slice key, const sk_value *value)
{
    if (sk_is_stub(value)) return sk_stub_of(key, value).extent;
    sk_extent extent = {.first = sk_time_of_key(key.data),
                        .count = 1,
                        .bytes = key.size + value->bytes.size,
                        .hash = sk_element_hash(key, value)};
    paging->describe(value->bytes, &extent);
    return extent;
}

void sk_extent_append(sk_extent *extent, const sk_extent *next)
{
    if (!extent->count) extent->first = next->first;
    extent->last = next->last;
    extent->samples += next->samples;
    extent->count += next->count;
    extent->bytes += next->bytes;
    extent->hash += next->hash;
}

sk_extent sk_extent_in_ms(sk_extent extent)
{
    if (!sk_lane_of(extent.first)) return extent;
    uint64_t last = sk_lane_time(extent.last + 1) - 1;
    extent.first = sk_lane_time(extent.first);
    extent.last = last < INT64_MAX ? last : INT64_MAX;
    return extent;
}

// ---- Runs ----

static void note_failure(sk_flash *flash, const sk_stub *stub)
{
    sk_extent extent = sk_extent_in_ms(stub->extent);
    flash->failures = (sk_flash_failures){flash->failures.count + 1, extent.first, extent.last};
}

sk_slice sk_stub_run(const sk_branch *branch, const sk_stub *stub)
{
    sk_flash *flash = branch->flash;
    SK_ASSERT(flash);
    sk_slice run = flash->ops->read(flash, &stub->id);
    if (!run.size && !(flash->skips_lost && flash->ops->is_lost(flash, &stub->id))) note_failure(flash, stub);
    return run;
}

bool sk_run_next(sk_slice *run, sk_slice *key, sk_value *value)
{
    uint64_t size;
    if (run->size <= SK_RUN_HEAD_SIZE || run->data[0] != SK_TIME_KEY_SIZE || run->data[SK_RUN_HEAD_SIZE - 1])
        return false;
    sk_slice rest = sk_slice_make(run->data + SK_RUN_HEAD_SIZE, run->size - SK_RUN_HEAD_SIZE);
    if (sk_unpack(&rest, &size) != 1 || size > rest.size) return false;
    *key = sk_slice_make(run->data + 1, SK_TIME_KEY_SIZE);
    *value = (sk_value){.bytes = sk_slice_make(rest.data, (size_t)size)};
    *run = sk_slice_make(rest.data + size, rest.size - (size_t)size);
    return true;
}

void sk_run_add(sk_buffer *run, sk_slice key, sk_slice element)
{
    sk_write_sized(run, key);
    sk_write_u8(run, 0);
    sk_write_sized(run, element);
}

bool sk_run_build(const sk_branch *branch, uint64_t first, uint64_t count, sk_buffer *out)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    if (sk_lane_of(first) > SK_LANES_MAX) return false;
    sk_tree_seek(&cursor, &branch->tree[0], sk_time_key(room, first + 1));
    if (!sk_tree_previous(&cursor, NULL, NULL)) return false;
    while (count && sk_tree_next(&cursor, &key, &value)) {
        if (!sk_is_stub(&value)) {
            sk_run_add(out, key, value.bytes);
            count--;
            continue;
        }
        sk_stub stub = sk_stub_of(key, &value);
        sk_slice run = sk_stub_run(branch, &stub);
        if (!run.size) return false;
        while (count && sk_run_next(&run, &key, &value)) {
            if (sk_time_of_key(key.data) < first) continue;
            sk_run_add(out, key, value.bytes);
            count--;
        }
    }
    return !count;
}

// ---- Changing a branch ----

void sk_stub_count_in(sk_branch *branch, sk_flash *flash, const sk_stub *stub, size_t size)
{
    SK_ASSERT(flash && (!branch->flash || branch->flash == flash));
    branch->flash = flash;
    branch->paged_count += stub->extent.count - 1;
    branch->paged_bytes += stub->extent.bytes - (SK_TIME_KEY_SIZE + size); // may wrap
}

// Takes an element or a stub out of the tree, and leaves `content` as it is.
static void take_out(sk_branch *branch, const sk_tree_place *place, sk_slice key, const sk_value *value)
{
    if (sk_is_stub(value)) {
        sk_extent extent = sk_stub_of(key, value).extent;
        branch->paged_count -= extent.count - 1;
        branch->paged_bytes -= extent.bytes - (key.size + value->bytes.size);
    }
    sk_tree_remove_at(&branch->tree[0], place);
}

static void take_out_at(sk_branch *branch, uint64_t time)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    sk_slice key = sk_time_key(room, time);
    sk_tree_place place;
    sk_value value;
    bool there = sk_tree_look(&branch->tree[0], key, &place, &value);
    SK_ASSERT(there);
    take_out(branch, &place, key, &value);
}

bool sk_extent_is_unchanged(const sk_branch *branch, const sk_paging *paging, const sk_extent *extent)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    sk_tree_cursor cursor;
    sk_slice key;
    sk_extent found = {0};
    sk_tree_seek(&cursor, &branch->tree[0], sk_time_key(room, extent->first));
    for (sk_value value; found.count < extent->count && sk_tree_next(&cursor, &key, &value);) {
        sk_extent next = sk_extent_of(paging, key, &value);
        sk_extent_append(&found, &next);
    }
    return !memcmp(&found, extent, sizeof found);
}

void sk_stub_put(sk_branch *branch, sk_flash *flash, const sk_stub *stub)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    sk_tree *tree = &branch->tree[0];
    sk_slice first = sk_time_key(room, stub->extent.first), key;
    uint64_t count = tree->count + branch->paged_count, bytes = tree->bytes + branch->paged_bytes;
    uint64_t index = sk_tree_rank(tree, first);
    for (sk_value value; sk_tree_at(tree, index, &key, &value) && sk_time_of_key(key.data) <= stub->extent.last;)
        take_out_at(branch, sk_time_of_key(key.data));
    sk_buffer value = {0};
    sk_stub_write(stub, &value);
    sk_tree_put(tree, first, (sk_value){.bytes = sk_buffer_slice(&value), .tag = SK_TAG_STUB});
    sk_tree_fit_last(tree);
    sk_stub_count_in(branch, flash, stub, value.size);
    sk_buffer_deinit(&value);
    SK_ASSERT(count == tree->count + branch->paged_count && bytes == tree->bytes + branch->paged_bytes); // S1
}

bool sk_stub_expand(sk_branch *branch, const sk_stub *stub)
{
    sk_slice run = sk_stub_run(branch, stub), key;
    sk_value value;
    sk_extent found = {0};
    if (!run.size) return false;
    for (sk_slice rest = run; sk_run_next(&rest, &key, &value);)
        sk_extent_append(
            &found,
            &(sk_extent){.count = 1, .bytes = key.size + value.bytes.size, .hash = sk_element_hash(key, &value)});
    if (found.count != stub->extent.count || found.bytes != stub->extent.bytes || found.hash != stub->extent.hash) {
        note_failure(branch->flash, stub);
        return false;
    }
    take_out_at(branch, stub->extent.first);
    while (sk_run_next(&run, &key, &value)) sk_tree_put(&branch->tree[0], key, value);
    return true;
}

void sk_stub_remove(sk_branch *branch, const sk_stub *stub)
{
    take_out_at(branch, stub->extent.first);
    branch->content -= stub->extent.hash;
}

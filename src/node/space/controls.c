#include "node/space/controls.h"

#include <string.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "base/list.h"
#include "node/catalogue/catalogue.h"
#include "redis/commit/prepared.h"
#include "redis/keyspace/history.h"
#include "redis/request.h"
#include "redis/transaction.h"

enum control_order {
    ORDER_FENCE = 1,
    ORDER_UNFENCE = 2,
    ORDER_CLOSE = 3,
    ORDER_LIMIT = 4,
    ORDER_USERS = 8,
    ORDER_CHECKPOINT = 16,
    ORDER_READS = 24,
    ORDER_DISK = 32,
    ORDER_RESULT = 33,     // level 6
    ORDER_PROTECTION = 56, // level 6
};
enum { FLAG_HISTORY = 8, FLAG_HISTORY_REFUSES = 16, FLAG_DISK = 32 };
enum { RULES_VERSION = 1, RULES_VERSION_USERS = 2, FENCES_MAX = SK_SPACES_CREATED_MAX };

static void fences_free(sk_controls *controls)
{
    for (size_t i = 0; i < controls->fence_count; i++) sk_free((void *)(uintptr_t)controls->fences[i].prefix.data);
    sk_free(controls->fences);
    controls->fences = NULL;
    controls->fence_count = 0;
}

void sk_controls_deinit(sk_controls *controls)
{
    fences_free(controls);
    *controls = (sk_controls){0};
}

// ---- Fences ----

static void note_newest(sk_controls *controls)
{
    controls->fence_newest = 0;
    for (size_t i = 0; i < controls->fence_count; i++) {
        if (controls->fences[i].version > controls->fence_newest) controls->fence_newest = controls->fences[i].version;
    }
}

static void fence_add(sk_controls *controls, uint32_t id, uint64_t version, sk_slice prefix)
{
    uint8_t *owned = sk_alloc(prefix.size);
    memcpy(owned, prefix.data, prefix.size);
    controls->fences = sk_realloc(controls->fences, (controls->fence_count + 1) * sizeof *controls->fences);
    size_t at = controls->fence_count++;
    for (; at > 0 && sk_slice_compare(controls->fences[at - 1].prefix, prefix) > 0; at--)
        controls->fences[at] = controls->fences[at - 1];
    controls->fences[at] = (sk_fence){.id = id, .version = version, .prefix = sk_slice_make(owned, prefix.size)};
    note_newest(controls);
}

const sk_fence *sk_controls_fence(const sk_controls *controls, uint32_t id)
{
    for (size_t i = 0; i < controls->fence_count; i++) {
        if (controls->fences[i].id == id) return &controls->fences[i];
    }
    return NULL;
}

static void fence_remove(sk_controls *controls, uint32_t id)
{
    const sk_fence *fence = sk_controls_fence(controls, id);
    if (!fence) return;
    size_t at = (size_t)(fence - controls->fences);
    sk_free((void *)(uintptr_t)fence->prefix.data);
    controls->fence_count--;
    memmove(&controls->fences[at], &controls->fences[at + 1], (controls->fence_count - at) * sizeof *controls->fences);
    note_newest(controls);
}

// As sk_catalogue_owner: the last prefix at or before the key, if it begins it.
static const sk_fence *fence_of(const sk_controls *controls, sk_slice key)
{
    size_t low = 0, high = controls->fence_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (sk_slice_compare(controls->fences[middle].prefix, key) <= 0) low = middle + 1;
        else high = middle;
    }
    return low && sk_text_begins(key, controls->fences[low - 1].prefix) ? &controls->fences[low - 1] : NULL;
}

static uint64_t turn_one_away(const sk_controls *controls, uint64_t routing, sk_slice command)
{
    sk_request_read read;
    sk_request_read_begin(&read, command);
    uint64_t version = 0;
    for (sk_key key = {0}; sk_request_next_key(&read.request, &key);) {
        const sk_fence *fence = fence_of(controls, read.argv[key.at]);
        if (fence && routing < fence->version && fence->version > version) version = fence->version;
    }
    sk_request_read_end(&read);
    return version;
}

uint64_t sk_controls_turn_away(const sk_controls *controls, uint64_t routing, sk_slice command)
{
    if (controls->closed) return controls->close_judged;
    if (routing >= controls->fence_newest) return 0;
    sk_transaction transaction;
    if (sk_transaction_read(command, &transaction) < 0) return turn_one_away(controls, routing, command);
    uint64_t version = 0;
    for (sk_slice one; sk_transaction_next(&transaction, &one);) {
        uint64_t its = turn_one_away(controls, routing, one);
        if (its > version) version = its;
    }
    return version;
}

// ---- Bytes ----

static void write_bound(sk_buffer *out, sk_disk_bound bound)
{
    sk_write_varint(out, bound.smallest);
    sk_write_varint(out, bound.majority);
    sk_write_varint(out, bound.kept);
}

static sk_disk_bound read_bound(sk_reader *reader)
{
    sk_disk_bound bound = {.smallest = sk_read_varint(reader)};
    bound.majority = sk_read_varint(reader);
    bound.kept = sk_read_varint(reader);
    reader->bad |= !bound.smallest || bound.majority < bound.smallest;
    return bound;
}

void sk_controls_write(const sk_controls *controls, sk_buffer *out)
{
    sk_write_varint(out, controls->users_version ? RULES_VERSION_USERS : RULES_VERSION);
    if (controls->users_version) {
        sk_write_u32(out, controls->users_version);
        sk_write_varint(out, controls->users_epoch);
    }
    sk_write_varint(out, controls->fence_judged);
    int history = !controls->history.max ? 0 : FLAG_HISTORY | (controls->history.refuses ? FLAG_HISTORY_REFUSES : 0);
    int disk = controls->disk.smallest ? FLAG_DISK : 0;
    sk_write_u8(out, (uint8_t)(controls->fence_refused | controls->closed << 1 | controls->close_refused << 2 |
                               history | disk));
    if (history) sk_write_varint(out, controls->history.max);
    if (disk) write_bound(out, controls->disk);
    sk_write_varint(out, controls->close_judged);
    sk_write_varint(out, controls->memory_max);
    sk_write_varint(out, controls->limit_version);
    sk_write_varint(out, controls->fence_count);
    for (size_t i = 0; i < controls->fence_count; i++) {
        sk_write_varint(out, controls->fences[i].id);
        sk_write_varint(out, controls->fences[i].version);
        sk_write_sized(out, controls->fences[i].prefix);
    }
}

static int read_into(sk_controls *fresh, sk_reader *reader)
{
    uint64_t format = sk_read_varint(reader);
    if (format != RULES_VERSION && format != RULES_VERSION_USERS) return SK_ECORRUPT;
    if (format == RULES_VERSION_USERS) {
        fresh->users_version = sk_read_u32(reader);
        fresh->users_epoch = sk_read_varint(reader);
    }
    fresh->fence_judged = (uint32_t)sk_read_varint(reader);
    uint8_t flags = sk_read_u8(reader);
    fresh->fence_refused = flags & 1;
    fresh->closed = flags & 2;
    fresh->close_refused = flags & 4;
    if (flags & FLAG_HISTORY)
        fresh->history = (sk_history_options){sk_read_varint(reader), flags & FLAG_HISTORY_REFUSES};
    if (flags & FLAG_DISK) fresh->disk = read_bound(reader);
    fresh->close_judged = sk_read_varint(reader);
    fresh->memory_max = sk_read_varint(reader);
    fresh->limit_version = sk_read_varint(reader);
    uint64_t count = sk_read_varint(reader);
    if (reader->bad || count > FENCES_MAX || flags >= 2 * FLAG_DISK) return SK_ECORRUPT;
    for (uint64_t i = 0; i < count; i++) {
        uint64_t id = sk_read_varint(reader);
        uint64_t version = sk_read_varint(reader);
        sk_slice prefix = sk_read_sized(reader);
        if (reader->bad || !prefix.size || prefix.size > SK_SPACE_PREFIX_MAX || id > UINT32_MAX) return SK_ECORRUPT;
        fence_add(fresh, (uint32_t)id, version, prefix);
    }
    return 0;
}

int sk_controls_read(sk_controls *controls, sk_reader *reader)
{
    sk_controls fresh = {0};
    int error = read_into(&fresh, reader);
    if (error) {
        sk_controls_deinit(&fresh);
        return error;
    }
    sk_controls_deinit(controls);
    *controls = fresh;
    return 0;
}

uint64_t sk_controls_digest(const sk_controls *controls)
{
    sk_buffer bytes = {0};
    sk_controls_write(controls, &bytes);
    uint64_t digest = sk_hash64(0, bytes.data, bytes.size);
    sk_buffer_deinit(&bytes);
    return digest;
}

// ---- Orders ----

void sk_controls_write_fence(sk_buffer *out, uint32_t id, uint64_t version, sk_slice prefix)
{
    sk_write_u8(out, ORDER_FENCE);
    sk_write_varint(out, id);
    sk_write_varint(out, version);
    sk_write_sized(out, prefix);
}

void sk_controls_write_unfence(sk_buffer *out, uint32_t id)
{
    sk_write_u8(out, ORDER_UNFENCE);
    sk_write_varint(out, id);
}

void sk_controls_write_close(sk_buffer *out, uint64_t version, bool force)
{
    sk_write_u8(out, ORDER_CLOSE);
    sk_write_varint(out, version);
    sk_write_u8(out, force);
}

void sk_controls_write_limit(sk_buffer *out, uint64_t version, uint64_t memory_max, enum sk_eviction_policy policy)
{
    sk_write_u8(out, ORDER_LIMIT);
    sk_write_varint(out, version);
    sk_write_varint(out, memory_max);
    if (policy) sk_write_u8(out, (uint8_t)policy); // level 3
}

void sk_controls_add_history(sk_buffer *limit, enum sk_eviction_policy policy, sk_history_options history)
{
    if (!history.max) return;
    if (!policy) sk_write_u8(limit, SK_POLICY_NONE);
    sk_write_varint(limit, history.max);
    sk_write_u8(limit, history.refuses);
}

void sk_controls_write_reads(sk_buffer *out, sk_machine *machine)
{
    sk_write_u8(out, ORDER_READS);
    sk_eviction_write_report(machine, out);
}

sk_slice sk_controls_checkpoint(void)
{
    static const uint8_t order = ORDER_CHECKPOINT;
    return sk_slice_make(&order, 1);
}

void sk_controls_write_users(sk_buffer *out, uint32_t version, uint64_t epoch)
{
    sk_write_u8(out, ORDER_USERS);
    sk_write_u32(out, version);
    sk_write_varint(out, epoch);
}

void sk_controls_write_result(sk_buffer *out, sk_entry_result result)
{
    sk_write_u8(out, ORDER_RESULT);
    sk_write_varint(out, result.position);
    sk_write_u64(out, result.digest);
}

bool sk_controls_read_result(sk_slice order, sk_entry_result *out)
{
    sk_reader reader = sk_reader_make(order);
    if (sk_read_u8(&reader) != ORDER_RESULT) return false;
    out->position = sk_read_varint(&reader);
    out->digest = sk_read_u64(&reader);
    return sk_reader_done(&reader);
}

void sk_controls_write_disk(sk_buffer *out, sk_disk_bound bound)
{
    sk_write_u8(out, ORDER_DISK);
    write_bound(out, bound);
}

void sk_controls_write_protection(sk_buffer *out, uint64_t version, bool is_on)
{
    sk_write_u8(out, ORDER_PROTECTION);
    sk_write_varint(out, version);
    sk_write_u8(out, is_on);
}

static void on_protection(sk_machine *machine, sk_reader *order)
{
    uint64_t version = sk_read_varint(order);
    bool is_on = sk_read_u8(order);
    if (sk_reader_done(order) && sk_keyspace_of(machine))
        sk_keyspace_protect(SK_CONTAINER(machine, sk_keyspace, machine), version, is_on);
}

static void on_disk(sk_controls *controls, sk_machine *machine, sk_reader *order)
{
    sk_disk_bound bound = read_bound(order);
    uint8_t level = sk_reader_left(order) ? sk_read_u8(order) : 0;
    if (!sk_reader_done(order)) return;
    if (level) sk_history_set_level(machine, level);
    controls->disk = bound;
    sk_history_set_disk_bound(machine, bound);
}

static void on_users(sk_controls *controls, sk_reader *order)
{
    uint32_t version = sk_read_u32(order);
    uint64_t epoch = sk_read_varint(order);
    if (!sk_reader_done(order) || version < controls->users_version) return;
    controls->users_version = version;
    controls->users_epoch = epoch;
}

static void on_fence(sk_controls *controls, const sk_space_kind *kind, sk_machine *machine, sk_reader *order)
{
    uint64_t id = sk_read_varint(order);
    uint64_t version = sk_read_varint(order);
    sk_slice prefix = sk_read_sized(order);
    if (!sk_reader_done(order) || !prefix.size || prefix.size > SK_SPACE_PREFIX_MAX || id > UINT32_MAX) return;
    if (id <= controls->fence_judged || controls->fence_count >= FENCES_MAX) return;
    controls->fence_judged = (uint32_t)id;
    controls->fence_refused = kind->has_prefix(machine, prefix);
    if (controls->fence_refused) return;
    // An overlapping fence belongs to a dropped space, or the catalogue would have refused.
    for (size_t i = controls->fence_count; i-- > 0;) {
        const sk_fence *other = &controls->fences[i];
        if (sk_text_begins(prefix, other->prefix) || sk_text_begins(other->prefix, prefix))
            fence_remove(controls, other->id);
    }
    fence_add(controls, (uint32_t)id, version, prefix);
}

static void on_close(sk_controls *controls, const sk_space_kind *kind, sk_machine *machine, sk_reader *order)
{
    uint64_t version = sk_read_varint(order);
    bool force = sk_read_u8(order) != 0;
    if (!sk_reader_done(order) || version <= controls->close_judged || controls->closed) return;
    controls->close_judged = version;
    const sk_keyspace *keyspace = sk_keyspace_of(machine);
    bool has_voted = keyspace && sk_prepared_count(keyspace); // keys may be about to appear
    controls->closed = force || (kind->facts(machine).keys == 0 && !has_voted);
    controls->close_refused = !controls->closed;
}

static void on_limit(sk_controls *controls, const sk_space_kind *kind, sk_machine *machine, sk_reader *order)
{
    uint64_t version = sk_read_varint(order);
    uint64_t memory_max = sk_read_varint(order);
    uint8_t policy = sk_reader_left(order) ? sk_read_u8(order) : SK_POLICY_NONE;
    sk_history_options history = {.max = sk_reader_left(order) ? sk_read_varint(order) : 0};
    history.refuses = history.max && sk_read_u8(order);
    if (!sk_reader_done(order) || version <= controls->limit_version || policy >= SK_POLICIES) return;
    controls->limit_version = version;
    controls->memory_max = memory_max;
    controls->history = history;
    kind->set_memory_max(machine, memory_max);
    sk_history_set_limits(machine, history.max, history.refuses);
    sk_eviction_set_policy(machine, (enum sk_eviction_policy)policy);
}

void sk_controls_apply(sk_controls *controls, const sk_space_kind *kind, sk_machine *machine, sk_slice order)
{
    sk_reader reader = sk_reader_make(order);
    switch (sk_read_u8(&reader)) {
    case ORDER_FENCE: on_fence(controls, kind, machine, &reader); break;
    case ORDER_UNFENCE: {
        uint64_t id = sk_read_varint(&reader);
        if (sk_reader_done(&reader) && id <= UINT32_MAX) fence_remove(controls, (uint32_t)id);
        break;
    }
    case ORDER_CLOSE: on_close(controls, kind, machine, &reader); break;
    case ORDER_DISK: on_disk(controls, machine, &reader); break;
    case ORDER_PROTECTION: on_protection(machine, &reader); break;
    case ORDER_USERS: on_users(controls, &reader); break;
    case ORDER_LIMIT: on_limit(controls, kind, machine, &reader); break;
    case ORDER_READS: sk_eviction_apply_report(machine, sk_read_bytes(&reader, sk_reader_left(&reader))); break;
    default: break;
    }
}

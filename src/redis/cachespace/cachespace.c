#include "redis/cachespace/cachespace.h"

#include <stdio.h>
#include "base/alloc.h"
#include "base/list.h"
#include "redis/cachespace/commands.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/image.h"
#include "wire/codec.h"

// A packed key: u8 tag, varint milliseconds to live (0: for ever), then a string's bytes or a collection's DUMP.

enum { REPLY_MAX = 4 * SK_CACHE_VALUE_MAX, SCRATCH_KEPT = 4096 };

typedef struct cachespace {
    sk_machine machine;
    sk_keyspace *keys;
    sk_machine *empty; // for misses and images
    enum sk_eviction_policy policy;
    bool splits;
    sk_buffer command, reply;
} cachespace;

static cachespace *cachespace_of(const sk_machine *machine)
{
    return SK_CONTAINER(machine, cachespace, machine);
}

static sk_machine *keys_of(const sk_machine *machine)
{
    return &cachespace_of(machine)->keys->machine;
}

static void take_statistics(cachespace *cache)
{
    sk_machine *inner = &cache->keys->machine;
    cache->machine.work += 1 + inner->work;
    inner->work = 0;
    cache->machine.hits = inner->hits;
    cache->machine.misses = inner->misses + cache->empty->misses;
    cache->machine.expired = inner->expired;
    cache->machine.evicted = inner->evicted;
}

static sk_keyspace *keys_now(sk_machine *machine, const sk_command_context *context)
{
    sk_keyspace *keys = cachespace_of(machine)->keys;
    if (context->clock_ms > keys->clock_ms) keys->clock_ms = context->clock_ms;
    return keys;
}

// ---- Commands ----

static const char *admit(const sk_machine *machine, sk_slice command, sk_cache_command *out)
{
    return sk_cachespace_admit(command, cachespace_of(machine)->splits, out);
}

// reply_max stops only a lone read. A write or a transaction can reply more, and that is cut here.
static void apply_bounded(sk_machine *to, const sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    size_t before = reply->size;
    sk_command_context bounded = *context;
    bounded.reply_max = REPLY_MAX;
    to->ops->apply(to, &bounded, command, reply);
    if (reply->size == before) sk_buffer_append_text(reply, "-ERR a reply of a cache has at most 4194304 bytes\r\n");
    if (reply->size - before <= REPLY_MAX) return;
    reply->size = before;
    if (!before) sk_buffer_deinit(reply); // it may be kept until the copies are made
    sk_buffer_append_text(reply, "-ERR the command ran, but a reply of a cache has at most 4194304 bytes\r\n");
}

static void run(sk_machine *machine, const sk_command_context *context, const sk_cache_command *what, sk_slice command,
                sk_buffer *reply)
{
    sk_keyspace *keys = cachespace_of(machine)->keys;
    size_t before = reply->size;
    uint64_t hits = keys->machine.hits, max = keys->limits.memory_max;
    sk_value value;
    apply_bounded(&keys->machine, context, command, reply);
    if (!what->writes) {
        // Noting a use costs more than the read, and matters only when eviction is near.
        if (keys->machine.hits > hits && max && sk_keyspace_bytes(keys) > max / 2) sk_eviction_used(keys, what->key);
    } else if (sk_keyspace_look(keys, what->key, &value) && sk_value_weight(&value) > SK_CACHE_VALUE_MAX) {
        sk_keyspace_remove(keys, what->key);
        reply->size = before;
        sk_buffer_append_text(reply, "-ERR a value of a cache has at most 1048576 bytes: the key has been removed\r\n");
    } else {
        sk_eviction_run(keys);
    }
    take_statistics(cachespace_of(machine));
}

static void miss(sk_machine *machine, const sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    apply_bounded(cachespace_of(machine)->empty, context, command, reply);
    take_statistics(cachespace_of(machine));
}

static bool has(sk_machine *machine, const sk_command_context *context, sk_slice key)
{
    return sk_keyspace_look(keys_now(machine, context), key, &(sk_value){0});
}

// ---- Copies ----

// The reply is left in cache->reply. A DUMP has the deadlines of fields in wall time, on which the owners need not
// agree. Here that time is always 0, so that they travel as times to live.
static void call(cachespace *cache, const sk_command_context *context, size_t argc, const sk_slice *argv)
{
    sk_buffer_reset(&cache->reply, SCRATCH_KEPT);
    sk_command_encode(&cache->command, argc, argv);
    uint64_t hits = cache->keys->machine.hits;
    sk_command_context timeless = *context;
    timeless.wall_offset_ms = -(int64_t)cache->keys->clock_ms;
    apply_bounded(&cache->keys->machine, &timeless, sk_buffer_slice(&cache->command), &cache->reply);
    cache->keys->machine.hits = hits;
    sk_buffer_reset(&cache->command, SCRATCH_KEPT);
}

static void pack(sk_machine *machine, const sk_command_context *context, sk_slice key, sk_buffer *out)
{
    cachespace *cache = cachespace_of(machine);
    sk_value value;
    if (!sk_keyspace_look(keys_now(machine, context), key, &value)) return;
    if ((value.tag & SK_TYPE_MASK) != SK_TYPE_STRING) {
        call(cache, context, 2, (sk_slice[]){sk_slice_text("DUMP"), key});
        const sk_buffer *bulk = &cache->reply;
        if (bulk->data[0] != '$' || bulk->data[1] == '-') return;
        size_t head = (size_t)((const uint8_t *)memchr(bulk->data, '\n', bulk->size) - bulk->data) + 1;
        value.bytes = sk_buffer_part(bulk, head, bulk->size - head - 2);
    }
    sk_write_u8(out, value.tag);
    sk_write_varint(out, value.meta ? value.meta - cache->keys->clock_ms : 0);
    sk_buffer_append_slice(out, value.bytes);
    machine->work += value.bytes.size / SK_WORK_BYTES;
    take_statistics(cache);
}

static void unpack(sk_machine *machine, const sk_command_context *context, sk_slice key, sk_slice bytes)
{
    sk_keyspace *keys = keys_now(machine, context);
    sk_reader reader = sk_reader_make(bytes);
    sk_value value = {.tag = sk_read_u8(&reader)};
    uint64_t left_ms = sk_read_varint(&reader);
    value.bytes = sk_read_bytes(&reader, sk_reader_left(&reader));
    value.meta = left_ms ? keys->clock_ms + left_ms : 0;
    bool good = !reader.bad && left_ms <= INT64_MAX;
    if (good && (value.tag & SK_TYPE_MASK) == SK_TYPE_STRING && (value.tag & SK_FORM_MASK) <= SK_FORM_RAW) {
        sk_keyspace_put(keys, key, value);
    } else {
        char left[24];
        snprintf(left, sizeof left, "%llu", (unsigned long long)left_ms);
        sk_slice argv[] = {sk_slice_text("RESTORE"), key, sk_slice_text(left), value.bytes};
        sk_keyspace_remove(keys, key);
        if (good) call(cachespace_of(machine), context, 4, argv);
    }
    sk_keyspace_remove_expired(keys, 2);
    sk_eviction_run(keys);
    take_statistics(cachespace_of(machine));
}

static bool next(const sk_machine *machine, sk_slice from, sk_slice *key)
{
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &cachespace_of(machine)->keys->keys, from);
    return sk_tree_next(&cursor, key, NULL);
}

static void clear(sk_machine *machine)
{
    sk_keyspace_remove_all(cachespace_of(machine)->keys);
}

static const sk_cache_ops cache_ops = {.admit = admit,
                                       .split = sk_cachespace_split,
                                       .join = sk_cachespace_join,
                                       .run = run,
                                       .miss = miss,
                                       .has = has,
                                       .pack = pack,
                                       .unpack = unpack,
                                       .next = next,
                                       .clear = clear};

// ---- The machine ----

// Only what names no key comes this way, such as OBJECT HELP.
static sk_machine_job *query(sk_machine *machine, const sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    sk_request_read read;
    if (sk_request_read_begin(&read, command) && read.request.command && strstr(read.request.command->name, "|help"))
        apply_bounded(cachespace_of(machine)->empty, context, command, reply);
    else sk_buffer_append_text(reply, "-ERR one node alone cannot answer for a cache\r\n");
    sk_request_read_end(&read);
    return NULL;
}

static void prefetch(sk_machine *machine, const sk_slice *commands, size_t count)
{
    keys_of(machine)->ops->prefetch(keys_of(machine), commands, count);
}

static uint64_t next_deadline(const sk_machine *machine)
{
    return UINT64_MAX; // expired keys go when there is other work, so that an idle node sleeps
}

static uint64_t digest(const sk_machine *machine)
{
    return 0; // no two nodes hold the same keys
}

static size_t memory(const sk_machine *machine)
{
    return (size_t)sk_keyspace_bytes(cachespace_of(machine)->keys);
}

static sk_machine_image *image_open(sk_machine *machine)
{
    return sk_keyspace_image_open(cachespace_of(machine)->empty);
}

static sk_machine_restore *restore_open(sk_machine *machine)
{
    return sk_keyspace_restore_open(cachespace_of(machine)->empty);
}

// A lowered bound is reached in slices too.
static bool collect(sk_machine *machine, size_t budget)
{
    sk_keyspace *keys = cachespace_of(machine)->keys;
    uint64_t evicted = keys->machine.evicted;
    if (keys->limits.memory_max && sk_keyspace_bytes(keys) > keys->limits.memory_max) sk_eviction_run(keys);
    machine->evicted = keys->machine.evicted;
    return keys->machine.ops->collect(&keys->machine, budget) || keys->machine.evicted > evicted;
}

static void close_machine(sk_machine *machine)
{
    cachespace *cache = cachespace_of(machine);
    keys_of(machine)->ops->close(keys_of(machine));
    cache->empty->ops->close(cache->empty);
    sk_buffer_deinit(&cache->command);
    sk_buffer_deinit(&cache->reply);
    sk_free(cache);
}

static const sk_machine_ops machine_ops = {
    .query = query,
    .prefetch = prefetch,
    .next_deadline = next_deadline,
    .digest = digest,
    .memory = memory,
    .image_open = image_open,
    .image_next = sk_keyspace_image_next,
    .image_close = sk_keyspace_image_close,
    .restore_open = restore_open,
    .restore_add = sk_keyspace_restore_add,
    .restore_finish = sk_keyspace_restore_finish,
    .restore_abort = sk_keyspace_restore_abort,
    .collect = collect,
    .close = close_machine,
};

sk_machine *sk_cachespace_open(void)
{
    const sk_keyspace_limits limits = {.value_size_max = SK_CACHE_VALUE_MAX};
    cachespace *cache = sk_alloc_zeroed(sizeof *cache);
    cache->machine = (sk_machine){.ops = &machine_ops, .cache = &cache_ops};
    cache->keys = SK_CONTAINER(sk_keyspace_open(&limits), sk_keyspace, machine);
    cache->empty = sk_keyspace_open(&limits);
    return &cache->machine;
}

sk_keyspace_facts sk_cachespace_facts(const sk_machine *machine)
{
    return sk_keyspace_facts_of(keys_of(machine));
}

void sk_cachespace_set_memory_max(sk_machine *machine, uint64_t bytes)
{
    sk_keyspace_set_memory_max(keys_of(machine), bytes);
}

void sk_cachespace_set_options(sk_machine *machine, enum sk_eviction_policy policy, bool splits)
{
    cachespace *cache = cachespace_of(machine);
    if (!policy) policy = SK_POLICY_ALLKEYS_LRU;
    if (policy != cache->policy) sk_eviction_set_policy(&cache->keys->machine, policy);
    cache->policy = policy;
    cache->splits = splits;
}

#include "site/broker/state/table.h"

#include <endian.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/level.h"
#include "redis/keyspace/metadata.h"

enum { UNBOUNDED_BYTES_MAX = 1024 * 1024 * 1024 }; // in a space without a bound; it decides outcomes
enum { LEVEL_3_TOTALS = 9 };

// ---- Keys ----

typedef struct spelled {
    sk_slice bytes;
    uint8_t *long_one;
    uint8_t few[192];
} spelled;

static uint8_t *put_key_number(uint8_t *at, uint64_t number)
{
    number = htobe64(number);
    memcpy(at, &number, 8);
    return at + 8;
}

uint64_t sk_mqtt_key_number(const uint8_t *at)
{
    uint64_t number;
    memcpy(&number, at, 8);
    return be64toh(number);
}

static sk_slice spell(spelled *out, const sk_mqtt_key *key)
{
    size_t size = 1 + (size_t)key->count * 8 + key->name.size;
    out->long_one = size > sizeof out->few ? sk_alloc(size) : NULL;
    uint8_t *at = out->long_one ? out->long_one : out->few;
    out->bytes = sk_slice_make(at, size);
    *at++ = (uint8_t)key->row;
    if (key->count > 0) at = put_key_number(at, key->numbers[0]);
    if (key->count > 1) at = put_key_number(at, key->numbers[1]);
    if (key->name.size) memcpy(at, key->name.data, key->name.size);
    return out->bytes;
}

static void forget(spelled *key)
{
    if (key->long_one) sk_free(key->long_one);
}

// ---- Reading ----

bool sk_mqtt_get(const sk_keyspace *keyspace, const sk_mqtt_key *key, sk_value *out)
{
    spelled text;
    bool found = sk_tree_get(sk_mqtt_table(keyspace), spell(&text, key), out);
    forget(&text);
    return found;
}

uint64_t sk_mqtt_rank(const sk_keyspace *keyspace, const sk_mqtt_key *key)
{
    spelled text;
    uint64_t rank = sk_tree_rank(sk_mqtt_table(keyspace), spell(&text, key));
    forget(&text);
    return rank;
}

uint64_t sk_mqtt_count(const sk_keyspace *keyspace, const sk_mqtt_key *prefix)
{
    sk_mqtt_key end = *prefix;
    if (end.count) end.numbers[end.count - 1]++;
    else end.row++;
    return sk_mqtt_rank(keyspace, &end) - sk_mqtt_rank(keyspace, prefix);
}

bool sk_mqtt_at(const sk_keyspace *keyspace, const sk_mqtt_key *prefix, uint64_t index, sk_value *out)
{
    sk_slice key;
    return sk_tree_at(sk_mqtt_table(keyspace), sk_mqtt_rank(keyspace, prefix) + index, &key, out);
}

void sk_mqtt_scan_begin(sk_mqtt_scan *scan, const sk_keyspace *keyspace, const sk_mqtt_key *from, unsigned fixed)
{
    spelled text;
    sk_tree_seek(&scan->cursor, sk_mqtt_table(keyspace), spell(&text, from));
    scan->prefix_size = 1 + 8 * (size_t)fixed;
    memcpy(scan->prefix, text.bytes.data, scan->prefix_size);
    forget(&text);
}

bool sk_mqtt_scan_next(sk_mqtt_scan *scan)
{
    sk_slice key;
    if (!sk_tree_next(&scan->cursor, &key, &scan->value) || key.size < scan->prefix_size ||
        memcmp(key.data, scan->prefix, scan->prefix_size) != 0)
        return false;
    scan->name = sk_slice_make(key.data + scan->prefix_size, key.size - scan->prefix_size);
    scan->number = scan->name.size >= 8 ? sk_mqtt_key_number(scan->name.data) : 0;
    return true;
}

bool sk_mqtt_first(sk_mqtt_scan *scan, const sk_keyspace *keyspace, const sk_mqtt_key *from, unsigned fixed)
{
    sk_mqtt_scan_begin(scan, keyspace, from, fixed);
    return sk_mqtt_scan_next(scan);
}

sk_mqtt_totals sk_mqtt_totals_of(const sk_keyspace *keyspace)
{
    sk_mqtt_totals totals = {0};
    sk_value value;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY(TOTALS), &value)) return totals;
    sk_reader reader = sk_reader_make(value.bytes);
    totals.sequence = sk_read_varint(&reader);
    totals.routes_version = sk_read_varint(&reader);
    totals.routes = sk_read_varint(&reader);
    totals.qos0_routes = sk_read_varint(&reader);
    totals.queued_bytes = sk_read_varint(&reader);
    totals.retained_bytes = sk_read_varint(&reader);
    totals.dropped = sk_read_varint(&reader);
    totals.wall_offset_ms = (int64_t)sk_read_varint(&reader);
    totals.unread = sk_read_varint(&reader);
    if (!sk_reader_left(&reader)) return totals;
    totals.level = sk_read_varint(&reader);
    totals.waiting_bytes = sk_read_varint(&reader);
    return totals;
}

bool sk_mqtt_session_get(const sk_keyspace *keyspace, sk_slice id, sk_mqtt_session *out)
{
    sk_value value;
    if (sk_mqtt_get(keyspace, SK_MQTT_NAME(SESSION, id), &value) && sk_mqtt_session_read(value.bytes, out)) return true;
    *out = (sk_mqtt_session){0};
    return false;
}

uint64_t sk_mqtt_bytes_max(const sk_keyspace *keyspace)
{
    return keyspace->limits.memory_max ? keyspace->limits.memory_max / 4 : UNBOUNDED_BYTES_MAX;
}

uint64_t sk_mqtt_session_bytes(const sk_keyspace *keyspace, const sk_mqtt_totals *totals)
{
    uint64_t messages = totals->queued_bytes + totals->retained_bytes + totals->waiting_bytes;
    return sk_mqtt_table(keyspace)->bytes > messages ? sk_mqtt_table(keyspace)->bytes - messages : 0;
}

bool sk_mqtt_sessions_are_full(const sk_keyspace *keyspace, const sk_mqtt_totals *totals)
{
    return sk_mqtt_session_bytes(keyspace, totals) > sk_mqtt_bytes_max(keyspace);
}

// ---- Changing ----

void sk_mqtt_change_begin(sk_mqtt_change *change, sk_keyspace *keyspace)
{
    *change = (sk_mqtt_change){.keyspace = keyspace, .totals = sk_mqtt_totals_of(keyspace)};
}

void sk_mqtt_change_begin_in(sk_mqtt_change *change, sk_keyspace *keyspace, const sk_command_context *context)
{
    sk_mqtt_change_begin(change, keyspace);
    change->totals.wall_offset_ms = context->wall_offset_ms;
    bool has_risen = change->totals.level < SK_LEVEL_6 && context->level >= SK_LEVEL_6;
    if (context->level >= SK_LEVEL_4) change->totals.level = context->level;
    if (!has_risen || !keyspace->metadata.tables[SK_TABLE_DEVICES].count) return;
    // Level 6 reads more from an announcement. No prefix has this name, which stands for all that are known.
    sk_mqtt_plan(change, SK_MQTT_TASK_ADOPT, sk_slice_text("#"), 0, 1);
    sk_mqtt_plan(change, SK_MQTT_TASK_UNHEARD, (sk_slice){0}, 0, 1);
}

void sk_mqtt_change_end(sk_mqtt_change *change)
{
    const sk_mqtt_totals *totals = &change->totals;
    const uint64_t numbers[] = {
        totals->sequence,     totals->routes_version, totals->routes,       totals->qos0_routes,
        totals->queued_bytes, totals->retained_bytes, totals->dropped,      (uint64_t)totals->wall_offset_ms,
        totals->unread,       totals->level,          totals->waiting_bytes};
    size_t count = totals->level ? sizeof numbers / sizeof *numbers : LEVEL_3_TOTALS;
    uint8_t bytes[sizeof numbers / sizeof *numbers * SK_VARINT_SIZE_MAX], *at = bytes;
    for (size_t i = 0; i < count; i++) at = sk_put_varint(at, numbers[i]);
    sk_mqtt_put(change, SK_MQTT_KEY(TOTALS), sk_slice_make(bytes, (size_t)(at - bytes)), 0);
    sk_buffer_deinit(&change->routes.topic);
    sk_buffer_deinit(&change->routes.found);
    sk_buffer_deinit(&change->value);
    sk_buffer_deinit(&change->key);
    sk_buffer_deinit(&change->link);
    sk_buffer_deinit(&change->command);
    sk_buffer_deinit(&change->reply);
    sk_buffer_deinit(&change->for_extension);
}

// NULL: rows of this kind do not come in runs.
static sk_tree_guess *guess_for(sk_mqtt_change *change, const sk_mqtt_key *key)
{
    switch (key->row) {
    case SK_MQTT_ROW_MESSAGE: return &change->message;
    case SK_MQTT_ROW_LISTED: return &change->listed;
    case SK_MQTT_ROW_UNRELEASED: return &change->unreleased;
    default: return NULL;
    }
}

void sk_mqtt_put(sk_mqtt_change *change, const sk_mqtt_key *key, sk_slice bytes, uint64_t number)
{
    SK_ASSERT(key->row >= SK_MQTT_ROW_AGENDA);
    spelled text;
    sk_metadata_put_near(&change->keyspace->metadata, SK_TABLE_MQTT, guess_for(change, key), spell(&text, key), bytes,
                         number);
    change->keyspace->machine.work += 1 + bytes.size / SK_WORK_BYTES;
    forget(&text);
}

void sk_mqtt_put_number(sk_mqtt_change *change, const sk_mqtt_key *key, uint64_t in_bytes, uint64_t number)
{
    uint8_t bytes[SK_VARINT_SIZE_MAX];
    sk_mqtt_put(change, key, sk_slice_make(bytes, (size_t)(sk_put_varint(bytes, in_bytes) - bytes)), number);
}

bool sk_mqtt_has(sk_mqtt_change *change, const sk_mqtt_key *key)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_tree_guess *guess = guess_for(change, key);
    if (!guess) return sk_mqtt_get(keyspace, key, &(sk_value){0});
    spelled text;
    sk_tree_place place;
    bool found = sk_tree_look_near(sk_mqtt_table(keyspace), spell(&text, key), guess, &place, &(sk_value){0});
    forget(&text);
    return found;
}

size_t sk_mqtt_remove(sk_mqtt_change *change, const sk_mqtt_key *key)
{
    spelled text;
    size_t size =
        sk_metadata_remove_near(&change->keyspace->metadata, SK_TABLE_MQTT, guess_for(change, key), spell(&text, key));
    change->keyspace->machine.work++;
    forget(&text);
    return size;
}

sk_metadata_removed sk_mqtt_sweep_rows(sk_mqtt_change *change, const sk_mqtt_key *prefix, const uint64_t *numbers,
                                       size_t count)
{
    SK_ASSERT(prefix->count < 2 && !prefix->name.size && count <= SK_MQTT_SWEEP_MAX);
    uint8_t bytes[SK_MQTT_SWEEP_MAX][1 + 2 * 8];
    sk_slice keys[SK_MQTT_SWEEP_MAX];
    for (size_t i = 0; i < count; i++) {
        uint8_t *at = bytes[i];
        *at++ = (uint8_t)prefix->row;
        if (prefix->count) at = put_key_number(at, prefix->numbers[0]);
        keys[i] = sk_slice_make(bytes[i], (size_t)(put_key_number(at, numbers[i]) - bytes[i]));
    }
    change->keyspace->machine.work += count;
    return sk_metadata_sweep(&change->keyspace->metadata, SK_TABLE_MQTT, keys, count);
}

void sk_mqtt_tell(sk_mqtt_change *change, const sk_mqtt_record *event)
{
    if (change->keyspace->part_events) sk_mqtt_record_write(change->keyspace->part_events, event);
}

void sk_mqtt_plan(sk_mqtt_change *change, enum sk_mqtt_task task, sk_slice name, uint64_t from_ms, uint64_t to_ms)
{
    if (from_ms == to_ms) return;
    sk_mqtt_key key = {.row = SK_MQTT_ROW_AGENDA, .count = 2, .numbers = {from_ms, task}, .name = name};
    if (from_ms) sk_mqtt_remove(change, &key);
    key.numbers[0] = to_ms;
    if (to_ms) sk_mqtt_put(change, &key, (sk_slice){0}, 0);
}

void sk_mqtt_plan_now(sk_mqtt_change *change, enum sk_mqtt_task task, uint64_t number)
{
    uint8_t name[8];
    put_key_number(name, number);
    sk_mqtt_key key = {.row = SK_MQTT_ROW_AGENDA, .count = 2, .numbers = {0, task}, .name = {name, sizeof name}};
    sk_mqtt_put(change, &key, (sk_slice){0}, 0);
}

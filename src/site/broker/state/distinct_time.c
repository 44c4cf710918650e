#include "site/broker/state/distinct_time.h"

#include "base/hash.h"
#include "base/numbers.h"
#include "redis/request.h"

// These decide outcomes.
enum {
    RUNS_MAX = 8,
    LATE_MS = 1000,          // live readings keep their order, though the nodes' clocks differ by so much
    LEAD_MS_MAX = 60 * 1000, // the log does not see a series deleted, and would stay ahead for as long
    KEPT_MS = 10 * 1000,
    SWEPT_ROWS = 4,
    QUOTA_PER_ROW = 1024, // the rows count as sessions do, and must leave them most of their quota
};

typedef struct time_run {
    uint64_t first, last;
} time_run;

typedef struct given {
    uint64_t hash, kept_to_ms;
    size_t count;
    time_run runs[RUNS_MAX];
} given;

static given given_to(sk_mqtt_change *change, sk_slice series)
{
    given all = {.hash = sk_hash64(0, series.data, series.size)};
    sk_value row;
    change->keyspace->machine.work++;
    if (!sk_mqtt_get(change->keyspace, SK_MQTT_KEY2(LAST_TIME, 0, all.hash), &row)) return all;
    all.kept_to_ms = row.meta;
    for (sk_reader reader = sk_reader_make(row.bytes); all.count < RUNS_MAX && sk_reader_left(&reader);) {
        uint64_t first = sk_read_varint(&reader);
        all.runs[all.count++] = (time_run){first, first + sk_read_varint(&reader)};
    }
    return all;
}

// The time behind the run that is in the way, if there is one.
static uint64_t pass_run(const given *all, uint64_t time_ms, bool is_spooled)
{
    for (size_t i = 0; i < all->count; i++) {
        uint64_t late_ms = i || is_spooled ? 0 : LATE_MS;
        if (time_ms + late_ms >= all->runs[i].first && time_ms <= all->runs[i].last) return all->runs[i].last + 1;
    }
    return time_ms;
}

static void add_run(sk_mqtt_change *change, const given *all, time_run added)
{
    uint64_t kept_to_ms = change->keyspace->clock_ms + (added.last - added.first) + KEPT_MS;
    time_run runs[RUNS_MAX] = {added};
    size_t count = 1;
    for (const time_run *old = all->runs; old < all->runs + all->count; old++) {
        if (old->first <= added.last + 1 && added.first <= old->last + 1)
            runs[0] = (time_run){sk_min(runs[0].first, old->first), old->last > added.last ? old->last : runs[0].last};
        else if (count < RUNS_MAX) runs[count++] = *old;
        else if (old->last > runs[count - 1].last) runs[count - 1] = *old; // a spool must not push out a live burst
    }
    sk_buffer_clear(&change->value);
    for (size_t i = 0; i < count; i++) {
        sk_write_varint(&change->value, runs[i].first);
        sk_write_varint(&change->value, runs[i].last - runs[i].first);
    }
    sk_mqtt_put(change, SK_MQTT_KEY2(LAST_TIME, 0, all->hash), sk_buffer_slice(&change->value),
                kept_to_ms > all->kept_to_ms ? kept_to_ms : all->kept_to_ms);
}

// A new row looks at a few of its neighbours, and removes those of quiet series. False: it does not fit.
static bool make_room(sk_mqtt_change *change, uint64_t hash)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_scan scan;
    for (size_t i = 0; i < SWEPT_ROWS; i++) {
        hash = sk_mqtt_first(&scan, keyspace, SK_MQTT_KEY2(LAST_TIME, 0, hash + 1), 1) ? scan.number : 0;
        if (hash && scan.value.meta < keyspace->clock_ms) sk_mqtt_remove(change, SK_MQTT_KEY2(LAST_TIME, 0, hash));
    }
    return sk_mqtt_count(keyspace, SK_MQTT_KEY1(LAST_TIME, 0)) <= sk_mqtt_bytes_max(keyspace) / QUOTA_PER_ROW;
}

// The first time that is new to all series of a message. UINT64_MAX: a few rounds found none.
static uint64_t first_unused(sk_mqtt_change *change, const sk_request *request, uint64_t time_ms, bool is_spooled)
{
    for (size_t round = 0; round < RUNS_MAX; round++) {
        uint64_t tried_ms = time_ms;
        for (sk_key key = {0}; sk_request_next_key(request, &key);) {
            given all = given_to(change, request->argv[key.at]);
            time_ms = pass_run(&all, time_ms, is_spooled);
        }
        if (time_ms == tried_ms) return time_ms;
    }
    return UINT64_MAX;
}

static sk_distinct_time give(sk_mqtt_change *change, const sk_request *request, uint64_t time_ms, bool is_spooled)
{
    uint64_t lead_ms = first_unused(change, request, time_ms, is_spooled) - time_ms;
    if (lead_ms > LEAD_MS_MAX) return (sk_distinct_time){.is_shared = true};
    // Near the bound, readings that went beyond it may have taken this time.
    sk_distinct_time time = {(uint32_t)lead_ms, .is_shared = lead_ms > LEAD_MS_MAX - KEPT_MS};
    for (sk_key key = {0}; sk_request_next_key(request, &key);) {
        given all = given_to(change, request->argv[key.at]);
        if (all.count || make_room(change, all.hash)) add_run(change, &all, (time_run){time_ms, time_ms + lead_ms});
        else time.is_shared = true;
    }
    return time;
}

sk_distinct_time sk_mqtt_distinct_time(sk_mqtt_change *change, const sk_link_write *write, bool is_spooled)
{
    sk_distinct_time time = {.is_shared = true};
    sk_link_made made = sk_link_write_make(write, &change->command);
    change->keyspace->machine.work += made.work;
    if (!made.is_untimed) return time;
    sk_request_read read;
    if (sk_request_read_begin(&read, sk_buffer_slice(&change->command)))
        time = give(change, &read.request, write->time_ms, is_spooled);
    sk_request_read_end(&read);
    return time;
}

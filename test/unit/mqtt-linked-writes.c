// Linked writes: entries that are sent again, obstacles, free times against a plain list, and packing.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/list.h"
#include "base/prng.h"
#include "redis/keyspace/gap.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/link_entry.h"
#include "site/broker/state/waiting.h"
#include "wire/lz77.h"
#include "site/series/state/free_time.h"
#include "site/series/state/series.h"

#define NOW_MS ((uint64_t)1700000000000)

typedef struct space {
    sk_machine *machine;
    sk_buffer entry, command, reply;
    uint8_t level;
} space;

static space open_space(uint64_t memory_max)
{
    return (space){sk_keyspace_open(&(sk_keyspace_limits){.memory_max = memory_max}), .level = SK_LEVEL_4};
}

static void close_space(space *one)
{
    one->machine->ops->close(one->machine);
    sk_buffer_deinit(&one->entry);
    sk_buffer_deinit(&one->command);
    sk_buffer_deinit(&one->reply);
}

static const char *apply(space *one, sk_buffer *bytes)
{
    sk_command_context context = {.clock_ms = 1, .wall_offset_ms = (int64_t)NOW_MS, .resp = 2, .level = one->level};
    sk_buffer_clear(&one->reply);
    one->machine->ops->apply(one->machine, &context, sk_buffer_slice(bytes), &one->reply);
    sk_buffer_clear(bytes);
    sk_buffer_append_byte(&one->reply, 0);
    return (const char *)one->reply.data;
}

static const char *outcomes(space *one)
{
    sk_link_results results;
    apply(one, &one->entry);
    assert_true(sk_link_results_read(sk_buffer_part(&one->reply, 0, one->reply.size - 1), &results));
    return (const char *)results.outcomes.data;
}

static const char *call(space *one, const char *name, const char *key, const char *value)
{
    const sk_slice argv[] = {sk_slice_text(name), sk_slice_text(key), sk_slice_text(value ? value : "")};
    sk_buffer_clear(&one->command);
    sk_command_encode(&one->command, value ? 3 : 2, argv);
    return apply(one, &one->command);
}

static sk_slice append_to(space *one, const char *key)
{
    sk_link_write write = {{SK_MQTT_ROUTE_STREAM, .name = sk_slice_text(key)}, 1000, .topic = sk_slice_text("t")};
    sk_link_write_make(&write, &one->command);
    return sk_buffer_slice(&one->command);
}

static const char *send_waiting(space *one, uint64_t first, uint64_t last, uint64_t time_ms)
{
    sk_link_entry_begin_waiting(&one->entry, 7);
    for (uint64_t at = first; at <= last; at++)
        sk_link_entry_add_waiting(&one->entry, at, time_ms, append_to(one, "s"));
    return outcomes(one);
}

static void waiting_writes_take_effect_once(void **state)
{
    space one = open_space(0);
    call(&one, "set", "s", "a string");
    assert_string_equal(send_waiting(&one, 10, 12, NOW_MS), "t");
    call(&one, "del", "s", NULL);
    assert_string_equal(send_waiting(&one, 10, 12, NOW_MS), "www");
    assert_string_equal(send_waiting(&one, 11, 14, NOW_MS), "wwww");
    assert_string_equal(send_waiting(&one, 10, 11, NOW_MS), "ww"); // from a deposed leader
    assert_string_equal(call(&one, "xlen", "s", NULL), ":5\r\n");
    // The default space has gone back to a backup.
    send_waiting(&one, 3, 4, NOW_MS + 1000);
    send_waiting(&one, 3, 5, NOW_MS + 1000);
    assert_string_equal(call(&one, "xlen", "s", NULL), ":8\r\n");
    close_space(&one);
}

static void a_full_space_takes_only_what_was_admitted(void **state)
{
    for (int gathered = 0; gathered < 2; gathered++) {
        space one = open_space(1);
        sk_buffer writes = {0};
        for (int i = 0; i < 3; i++) sk_link_entry_add(&writes, i == 1, append_to(&one, "s"));
        sk_link_entry_write(&one.entry, gathered, sk_buffer_slice(&writes));
        assert_int_equal(sk_link_entry_is_gathered(sk_buffer_slice(&one.entry)), gathered);
        assert_string_equal(outcomes(&one), "www"); // it had room when the entry began
        sk_link_entry_write(&one.entry, gathered, sk_buffer_slice(&writes));
        assert_string_equal(outcomes(&one), "fwf");
        assert_string_equal(call(&one, "xlen", "s", NULL), ":4\r\n");
        sk_buffer_deinit(&writes);
        close_space(&one);
    }
}

static const char *mqtt(space *one, size_t argc, const char *const *words)
{
    sk_slice argv[8] = {sk_slice_text("mqtt")};
    for (size_t i = 0; i < argc; i++) argv[i + 1] = sk_slice_text(words[i]);
    sk_command_encode(&one->command, argc + 1, argv);
    return apply(one, &one->command);
}

static void a_large_stuck_write_is_seldom_tried(void **state)
{
    enum { ENTRIES = 1000 };
    static char payload[256 * 1024], filler[4 * 1024 * 1024];
    memset(payload, 'p', sizeof payload - 1);
    memset(filler, 'f', sizeof filler - 1);
    for (int full = 0; full < 2; full++) {
        space one = open_space(sizeof filler);
        sk_keyspace *keyspace = SK_CONTAINER(one.machine, sk_keyspace, machine);
        keyspace->is_default = true;
        assert_int_not_equal(*mqtt(&one, 6, (const char *[]){"link", "t", "stream", "s", "maxlen", "9"}), '-');
        call(&one, "set", "s", "a string");
        assert_int_not_equal(*mqtt(&one, 3, (const char *[]){"publish", "t", payload}), '-');
        if (full) {
            assert_string_equal(call(&one, "set", "filler", filler), "+OK\r\n");
            call(&one, "del", "s", NULL);
        }
        int tries = 0;
        for (int i = 0; i < ENTRIES; i++) {
            keyspace->clock_ms++;
            assert_int_equal(sk_mqtt_next_deadline(keyspace), UINT64_MAX);
            uint64_t before = one.machine->work;
            sk_mqtt_advance(keyspace, 1);
            tries += one.machine->work > before + 1; // one is for the totals
        }
        assert_in_range(tries, full, full * ENTRIES / 20);
        call(&one, "del", full ? "filler" : "s", NULL);
        assert_int_equal(sk_mqtt_next_deadline(keyspace), keyspace->clock_ms);
        sk_mqtt_advance(keyspace, 1);
        assert_string_equal(call(&one, "xlen", "s", NULL), ":1\r\n");
        close_space(&one);
    }
}

static void publish(space *one, const char *topic, const char *payload)
{
    assert_string_equal(mqtt(one, 3, (const char *[]){"publish", topic, payload}), "+OK\r\n");
    sk_mqtt_waiting_check(sk_keyspace_of(one->machine));
}

// Opens a space in which the readings of air/bad meet a key of the wrong type.
static sk_keyspace *open_with_obstacle(space *one, uint8_t level)
{
    *one = open_space(0);
    one->level = level;
    sk_keyspace *keyspace = SK_CONTAINER(one->machine, sk_keyspace, machine);
    keyspace->is_default = true;
    assert_int_not_equal(*mqtt(one, 6, (const char *[]){"link", "air/+", "series", "air", "labels", "id"}), '-');
    call(one, "set", "air{id=bad}", "a string");
    return keyspace;
}

static void expect_series(const sk_keyspace *keyspace, const char *key, uint64_t count, int newest)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    assert_true(sk_series_get(&store, sk_slice_text(key), &series));
    assert_int_equal(series.stored, count);
    assert_int_equal(sk_bits_of(series.newest.value), sk_bits_of(newest));
}

static void come_to_rest(sk_keyspace *keyspace)
{
    for (int i = 0; i < 100 && sk_mqtt_waiting_is_due(keyspace); i++) sk_mqtt_advance(keyspace, 64);
    assert_false(sk_mqtt_waiting_is_due(keyspace));
    sk_mqtt_waiting_check(keyspace);
}

// All arrive in one millisecond, so only their order decides which is the newest.
static void rows_behind_a_stuck_one_go_on_in_order(void **state)
{
    enum { COUNT = 1500 }; // more than one entry writes
    space one;
    sk_keyspace *keyspace = open_with_obstacle(&one, SK_LEVEL_5);
    for (int i = 0; i < COUNT; i++) {
        publish(&one, "air/bad", "1");
        publish(&one, "air/good", "1");
    }
    assert_string_equal(call(&one, "exists", "air{id=good}", NULL), ":0\r\n"); // old logs apply as they did
    one.level = SK_LEVEL_6;
    publish(&one, "air/good", "2");
    come_to_rest(keyspace);
    expect_series(keyspace, "air{id=good}", COUNT + 1, 2);
    call(&one, "del", "air{id=bad}", NULL);
    publish(&one, "air/bad", "3");
    come_to_rest(keyspace);
    expect_series(keyspace, "air{id=bad}", COUNT + 1, 3);
    assert_false(sk_mqtt_waiting_has_own(keyspace));
    close_space(&one);
}

static void a_link_fails_for_as_long_as_a_row_is_stuck(void **state)
{
    space one;
    sk_keyspace *keyspace = open_with_obstacle(&one, SK_LEVEL_6);
    publish(&one, "air/bad", "1");
    sk_mqtt_waiting row;
    assert_true(sk_mqtt_waiting_first(keyspace, 0, &row));
    uint64_t id = sk_link_id(row.write.link);
    keyspace->clock_ms += (uint64_t)3600 * 1000;
    publish(&one, "air/good", "2");
    expect_series(keyspace, "air{id=good}", 1, 2);
    assert_true(sk_link_health_of(keyspace, id).is_failing);
    call(&one, "del", "air{id=bad}", NULL);
    come_to_rest(keyspace);
    assert_false(sk_link_health_of(keyspace, id).is_failing);
    close_space(&one);
}

static void an_entry_that_writes_waiting_rows_needs_disks(void **state)
{
    space one;
    sk_keyspace *keyspace = open_with_obstacle(&one, SK_LEVEL_6);
    assert_int_not_equal(*mqtt(&one, 6, (const char *[]){"link", "t", "stream", "s", "maxlen", "9"}), '-');
    call(&one, "set", "s", "a string");
    publish(&one, "t", "1");
    publish(&one, "air/bad", "1");
    assert_int_equal(sk_reading_weight(keyspace, keyspace->clock_ms, (sk_slice){0}), 1);
    call(&one, "del", "s", NULL);
    assert_true(sk_reading_weight(keyspace, keyspace->clock_ms, (sk_slice){0}) >= SK_GAP_SKIP);
    come_to_rest(keyspace);
    assert_int_equal(sk_reading_weight(keyspace, keyspace->clock_ms, (sk_slice){0}), 1);
    close_space(&one);
}

static void a_stuck_row_fails_the_link_as_it_is_now(void **state)
{
    space one;
    sk_keyspace *keyspace = open_with_obstacle(&one, SK_LEVEL_6);
    publish(&one, "air/bad", "1");
    assert_int_not_equal(*mqtt(&one, 6, (const char *[]){"link", "air/+", "series", "air", "labels", "room"}), '-');
    publish(&one, "air/good", "2");
    sk_value link;
    assert_true(sk_mqtt_at(keyspace, SK_MQTT_KEY(LINK), 0, &link));
    assert_true(sk_link_health_of(keyspace, sk_link_id(sk_mqtt_route_parse(link.bytes))).is_failing);
    assert_string_equal(mqtt(&one, 4, (const char *[]){"unlink", "air/+", "series", "air"}), ":1\r\n");
    come_to_rest(keyspace);
    assert_false(sk_mqtt_waiting_has_own(keyspace));
    assert_int_equal(sk_mqtt_count(keyspace, SK_MQTT_KEY(LINK_HEALTH)), 0);
    close_space(&one);
}

static void above_the_quota_only_a_wrong_type_loses_rows(void **state)
{
    enum { COUNT = 200 };
    static char payload[1000], filler[1024 * 1024];
    memset(filler, 'f', sizeof filler - 1);
    for (int variant = 0; variant < 16; variant++) {
        bool is_new = variant & 1, is_stream = variant & 2, is_wrong = variant & 4, is_full = variant & 8;
        if (!is_wrong && !is_full) continue;
        space one;
        sk_keyspace *keyspace = open_with_obstacle(&one, is_new ? SK_LEVEL_6 : SK_LEVEL_5);
        const char *key = is_stream ? "s" : "air{id=bad}";
        assert_int_not_equal(*mqtt(&one, 6, (const char *[]){"link", "t", "stream", "s", "maxlen", "999"}), '-');
        call(&one, "set", "s", "a string");
        publish(&one, is_stream ? "air/bad" : "t", "1"); // a small backlog is not to blame
        for (int i = 1; i <= COUNT; i++) {
            snprintf(payload, sizeof payload, "%-999d", i);
            publish(&one, is_stream ? "t" : "air/bad", payload);
        }
        if (is_full) call(&one, "set", "filler", filler);
        keyspace->limits.memory_max = sizeof filler;
        if (!is_wrong) call(&one, "del", key, NULL);
        keyspace->limits.memory_max /= 2; // the rows now exceed their quota
        come_to_rest(keyspace);
        sk_mqtt_totals totals = sk_mqtt_totals_of(keyspace);
        uint64_t kept = sk_mqtt_count(keyspace, SK_MQTT_KEY(WAITING)) - 1;
        assert_int_equal(sk_mqtt_waiting_is_full(keyspace, &totals), !(is_new && is_wrong));
        assert_in_range(kept, is_new && is_wrong ? COUNT / 2 : COUNT, COUNT);
        call(&one, "del", "s", "air{id=bad}");
        keyspace->limits.memory_max = 0;
        come_to_rest(keyspace);
        expect_series(keyspace, "air{id=bad}", is_stream ? 1 : kept, is_stream ? 1 : COUNT);
        assert_int_equal(strtoul(call(&one, "xlen", "s", NULL) + 1, NULL, 10), is_stream ? kept : 1);
        close_space(&one);
    }
}

static const char *ingest(space *one, uint8_t step_ms, sk_sample sample)
{
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &(sk_batch_head){.timing.step_ms = step_ms});
    sk_batch_add(&batch, 0, sample);
    sk_buffer_clear(&one->command);
    sk_command_encode(&one->command, 3,
                      (sk_slice[]){sk_slice_text("ts.ingest"), sk_slice_text("k"), sk_buffer_slice(&batch)});
    sk_buffer_deinit(&batch);
    return apply(one, &one->command);
}

// Behind a sample from next year, each gets exactly the first free time.
static void samples_without_a_time_never_replace_another(void **state)
{
    enum { SPAN = 3000, COUNT = 2500 };
    static double wanted[SPAN + COUNT];
    space one = open_space(0);
    sk_prng prng;
    sk_prng_init(&prng, 1);
    ingest(&one, 0, (sk_sample){NOW_MS + (uint64_t)365 * 86400000, -1});
    for (int i = 1; i <= COUNT; i++) {
        uint64_t at = sk_prng_next(&prng) % SPAN;
        assert_string_equal(ingest(&one, 1, (sk_sample){NOW_MS + at, i}), "*1\r\n:1\r\n");
        while (wanted[at] > 0) at++;
        wanted[at] = i;
    }
    sk_series_store store = sk_series_store_of(sk_keyspace_of(one.machine));
    sk_series series;
    sk_series_reader reader;
    assert_true(sk_series_get(&store, sk_slice_text("k"), &series));
    assert_int_equal(series.stored, COUNT + 1);
    sk_series_reader_init(&reader, &series);
    sk_sample found;
    for (uint64_t from = 0; sk_series_first_from(&reader, from, &found) && found.value > 0; from = found.time + 1)
        assert_int_equal(sk_bits_of(found.value), sk_bits_of(wanted[found.time - NOW_MS]));
    one.level = SK_LEVEL_3;
    assert_string_equal(ingest(&one, 1, (sk_sample){NOW_MS, 1}), "-ERR TSDB: malformed batch\r\n");
    close_space(&one);
}

static void a_late_burst_stays_before_newer_readings(void **state)
{
    for (int level = SK_LEVEL_4; level <= SK_LEVEL_5; level++) {
        space one = open_space(0);
        one.level = (uint8_t)level;
        ingest(&one, 1, (sk_sample){NOW_MS, 95});
        for (int i = 0; i < 3; i++) ingest(&one, 1, (sk_sample){NOW_MS - 1500, 20});
        sk_series_store store = sk_series_store_of(sk_keyspace_of(one.machine));
        sk_series series;
        assert_true(sk_series_get(&store, sk_slice_text("k"), &series));
        assert_int_equal(series.stored, 4);
        assert_int_equal(series.newest.time, level == SK_LEVEL_4 ? NOW_MS + 2 : NOW_MS); // old logs apply as they did
        close_space(&one);
    }
}

static uint64_t work_of_ingest(space *one, uint8_t step_ms, size_t count, uint64_t period)
{
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &(sk_batch_head){.timing.step_ms = step_ms});
    for (size_t i = 0; i < count; i++)
        sk_batch_add(&batch, i ? NOW_MS + (i - 1) % period : 0, (sk_sample){NOW_MS + i % period, 1});
    sk_buffer_clear(&one->command);
    sk_command_encode(&one->command, 3,
                      (sk_slice[]){sk_slice_text("ts.ingest"), sk_slice_text("k"), sk_buffer_slice(&batch)});
    sk_buffer_deinit(&batch);
    uint64_t before = one->machine->work;
    assert_memory_equal(apply(one, &one->command), "*1\r\n", 4); // nothing is refused
    return one->machine->work - before;
}

// Each of these samples would search a long run of taken times.
static void the_search_for_free_times_has_a_bound(void **state)
{
    enum { DENSE = SK_FREE_TIME_TRIES + 2 * SK_FREE_TIME_NEAR_MS, FEW = 100, MANY = 2000 };
    space one = open_space(0);
    for (int i = 0; i < 4; i++) work_of_ingest(&one, 1, DENSE / 4, 1);
    uint64_t of_few = work_of_ingest(&one, 1, FEW, 2);
    assert_in_range(work_of_ingest(&one, 1, MANY, 2), 1, 2 * of_few);
    sk_series_store store = sk_series_store_of(sk_keyspace_of(one.machine));
    sk_series series;
    assert_true(sk_series_get(&store, sk_slice_text("k"), &series));
    assert_int_equal(series.stored, DENSE + FEW + MANY);
    close_space(&one);
}

static void a_long_run_outranks_no_later_reading(void **state)
{
    enum { DENSE = SK_FREE_TIME_TRIES + 1000, LATER_MS = 60 * 1000 };
    space one = open_space(0);
    one.level = SK_LEVEL_6;
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &(sk_batch_head){.timing.step_ms = 1});
    sk_batch_add(&batch, 0, (sk_sample){NOW_MS + LATER_MS, 90});
    sk_command_encode(&one.command, 3,
                      (sk_slice[]){sk_slice_text("ts.ingest"), sk_slice_text("k"), sk_buffer_slice(&batch)});
    (void)apply(&one, &one.command);
    sk_buffer_deinit(&batch);
    work_of_ingest(&one, 1, DENSE, 1);
    for (int i = 0; i < 3; i++) work_of_ingest(&one, 1, 1, 1);
    sk_series_store store = sk_series_store_of(sk_keyspace_of(one.machine));
    sk_series series;
    assert_true(sk_series_get(&store, sk_slice_text("k"), &series));
    assert_int_equal(series.newest.time, NOW_MS + LATER_MS);
    assert_int_equal(sk_series_count(&series, NOW_MS, NOW_MS + DENSE + 2), DENSE + 3);
    close_space(&one);
}

static void packing_keeps_the_bytes_and_its_bound(void **state)
{
    sk_buffer bytes = {0}, packed = {0}, again = {0};
    for (int count = 0; count < 200; count++) {
        sk_buffer_printf(&bytes, "air_temperature{device=sensor-%04d}%d", count * 7, count * count);
        sk_buffer_clear(&packed);
        sk_lz77_pack(&packed, sk_buffer_slice(&bytes));
        assert_false(sk_lz77_unpack(&again, sk_buffer_slice(&packed), bytes.size - 1));
        assert_true(sk_lz77_unpack(&again, sk_buffer_slice(&packed), bytes.size));
        assert_true(sk_slice_equal(sk_buffer_slice(&again), sk_buffer_slice(&bytes)));
    }
    assert_true(packed.size < bytes.size / 3);
    assert_false(sk_lz77_unpack(&again, sk_slice_text("\1a\4\2"), 100)); // it reaches back before the beginning
    sk_buffer_deinit(&bytes);
    sk_buffer_deinit(&packed);
    sk_buffer_deinit(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waiting_writes_take_effect_once),
        cmocka_unit_test(a_full_space_takes_only_what_was_admitted),
        cmocka_unit_test(a_large_stuck_write_is_seldom_tried),
        cmocka_unit_test(rows_behind_a_stuck_one_go_on_in_order),
        cmocka_unit_test(a_link_fails_for_as_long_as_a_row_is_stuck),
        cmocka_unit_test(an_entry_that_writes_waiting_rows_needs_disks),
        cmocka_unit_test(a_stuck_row_fails_the_link_as_it_is_now),
        cmocka_unit_test(above_the_quota_only_a_wrong_type_loses_rows),
        cmocka_unit_test(samples_without_a_time_never_replace_another),
        cmocka_unit_test(a_late_burst_stays_before_newer_readings),
        cmocka_unit_test(the_search_for_free_times_has_a_bound),
        cmocka_unit_test(a_long_run_outranks_no_later_reading),
        cmocka_unit_test(packing_keeps_the_bytes_and_its_bound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

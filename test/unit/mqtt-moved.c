// Messages of mergeable spaces in the log: each counts once however it is moved, and a restated one is only queued.
#include <stdlib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/list.h"
#include "base/prng.h"
#include "site/registry/state/twin.h"
#include "site/broker/state/apply.h"
#include "site/broker/state/moved.h"

typedef struct site {
    sk_machine *machine;
    sk_keyspace *keyspace;
    uint8_t level;
    uint64_t attachment, entries;
} site;

static void apply(site *one, const sk_mqtt_record *step)
{
    sk_buffer entry = {0}, reply = {0};
    sk_mqtt_entry_begin(&entry, one->attachment, one->attachment ? ++one->entries : 0);
    sk_mqtt_record_write(&entry, step);
    one->machine->ops->apply(one->machine, &(sk_command_context){.clock_ms = 1, .resp = 2, .level = one->level},
                             sk_buffer_slice(&entry), &reply);
    assert_int_equal(reply.data[0], '+');
    sk_buffer_deinit(&entry);
    sk_buffer_deinit(&reply);
}

// It has one queue, and one group without members, for the topic "a".
static site open_site(uint8_t level)
{
    site one = {.machine = sk_keyspace_open(&(sk_keyspace_limits){0}), .level = level};
    one.keyspace = SK_CONTAINER(one.machine, sk_keyspace, machine);
    sk_keyspace_set_default(one.machine);
    apply(&one, &(sk_mqtt_record){SK_MQTT_STEP_ATTACH, .node = 1, .token = 1});
    one.attachment = sk_mqtt_totals_of(one.keyspace).sequence;
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, one.keyspace);
    sk_mqtt_route_add(&change, &(sk_mqtt_route_name){.kind = SK_MQTT_ROUTE_QUEUE, .filter = sk_slice_text("a")});
    sk_mqtt_route_add(&change, &(sk_mqtt_route_name){SK_MQTT_ROUTE_GROUP, sk_slice_text("a"), sk_slice_text("g")});
    sk_mqtt_change_end(&change);
    return one;
}

// Returns in how many queues that has put it.
static uint64_t take(site *one, enum sk_mqtt_record_kind kind, sk_mqtt_origin origin, uint64_t number)
{
    uint64_t before = sk_mqtt_count(one->keyspace, SK_MQTT_KEY(LISTED));
    sk_buffer name = {0}, message = {0};
    if (kind == SK_MQTT_STEP_AHEAD) sk_write_u8(&name, SK_MQTT_STEP_MERGED);
    sk_mqtt_origin_write(&name, &origin);
    sk_mqtt_message_write(&message,
                          &(sk_mqtt_message){.topic = sk_slice_text("a"), .payload = sk_slice_text("x"), .qos = 1});
    apply(one, &(sk_mqtt_record){kind, .number = number, .name = sk_buffer_slice(&name),
                                 .bytes = sk_buffer_slice(&message)});
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&message);
    return sk_mqtt_count(one->keyspace, SK_MQTT_KEY(LISTED)) - before;
}

static bool counts(site *one, sk_mqtt_origin origin, uint64_t number)
{
    return take(one, SK_MQTT_STEP_MERGED, origin, number) > 0;
}

// So few numbers that their ranges always fit the row.
static void a_message_counts_once_in_any_order(void **state)
{
    enum { NODES = 2, RUNS = 2, NUMBERS = SK_MQTT_MOVED_RANGES - 2 };
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int round = 0; round < 30; round++) {
        site one = open_site(SK_LEVEL_4);
        bool had[NODES][RUNS][NUMBERS + 1] = {0};
        for (int i = 0; i < 300; i++) {
            uint64_t number = 1 + sk_prng_next(&prng) % NUMBERS;
            sk_mqtt_origin origin = {.node = sk_prng_next(&prng) % NODES, .run = sk_prng_next(&prng) % RUNS};
            if (sk_prng_next(&prng) % 8 == 0) origin.skipped = sk_prng_next(&prng) % number;
            bool *of_run = had[origin.node][origin.run], is_new = !of_run[number];
            assert_int_equal(counts(&one, origin, number), is_new);
            for (uint64_t n = number - origin.skipped; is_new && n <= number; n++) of_run[n] = true;
        }
        sk_mqtt_check(one.keyspace);
        one.machine->ops->close(one.machine);
    }
}

static void the_row_is_bounded_and_loses_no_message(void **state)
{
    site one = open_site(SK_LEVEL_4);
    sk_mqtt_origin origin = {.node = 1, .run = 7};
    for (uint64_t number = 2; number <= 400; number += 2) assert_true(counts(&one, origin, number));
    sk_value row;
    assert_true(sk_mqtt_get(one.keyspace, SK_MQTT_KEY1(MOVED, 1), &row));
    assert_int_equal(row.bytes.size, SK_MQTT_MOVED_RANGES * 3 * 8);
    assert_false(counts(&one, origin, 400));
    for (uint64_t number = 1; number < 400; number += 2) assert_true(counts(&one, origin, number));
    assert_true(counts(&one, (sk_mqtt_origin){.node = 1, .run = 7, .skipped = UINT64_MAX}, UINT64_MAX));
    assert_true(counts(&one, origin, 500));
    one.machine->ops->close(one.machine);
}

static void a_restated_message_goes_to_no_group(void **state)
{
    site one = open_site(SK_LEVEL_4);
    assert_int_equal(take(&one, SK_MQTT_STEP_MERGED, (sk_mqtt_origin){0}, 0), 2);
    assert_int_equal(take(&one, SK_MQTT_STEP_RESTATE, (sk_mqtt_origin){0}, 0), 1);
    one.machine->ops->close(one.machine);
}

static void the_registry_hears_each_restated_message(void **state)
{
    static const char *const topics[] = {SK_DEVICE_TOPICS "a/report", SK_DEVICE_TOPICS "b/report"};
    site one = open_site(SK_LEVEL_4);
    sk_command_context context = {.clock_ms = 1, .resp = 2, .level = one.level};
    sk_buffer entry = {0}, bytes = {0}, reply = {0};
    sk_mqtt_entry_begin(&entry, one.attachment, ++one.entries);
    for (size_t i = 0; i < 2; i++) {
        sk_buffer_clear(&bytes);
        sk_command_encode(&bytes, 3,
                          (sk_slice[]){sk_slice_text("device"), sk_slice_text("add"), sk_slice_text(i ? "b" : "a")});
        one.machine->ops->apply(one.machine, &context, sk_buffer_slice(&bytes), &reply);
        sk_buffer_clear(&bytes);
        sk_mqtt_message_write(
            &bytes, &(sk_mqtt_message){.topic = sk_slice_text(topics[i]), .payload = sk_slice_text("{\"on\":1}")});
        sk_mqtt_record_write(&entry, &(sk_mqtt_record){SK_MQTT_STEP_RESTATE, .bytes = sk_buffer_slice(&bytes)});
    }
    one.machine->ops->apply(one.machine, &context, sk_buffer_slice(&entry), &reply);
    assert_int_equal(sk_twin_of(one.keyspace, sk_slice_text("a")).version[SK_TWIN_REPORTED], 1);
    assert_int_equal(sk_twin_of(one.keyspace, sk_slice_text("b")).version[SK_TWIN_REPORTED], 1);
    sk_buffer_deinit(&entry);
    sk_buffer_deinit(&bytes);
    sk_buffer_deinit(&reply);
    one.machine->ops->close(one.machine);
}

// Its origin has written it to the other space already, and below level 4 notes no arrival that would say so.
static void what_was_spooled_at_level_3_is_not_linked_again(void **state)
{
    site one = open_site(SK_LEVEL_4);
    const sk_slice argv[] = {
        sk_slice_text("mqtt"),  sk_slice_text("link"),   sk_slice_text("a"), sk_slice_text("routed-stream"),
        sk_slice_text("far:s"), sk_slice_text("maxlen"), sk_slice_text("5")};
    sk_buffer command = {0}, reply = {0};
    sk_command_encode(&command, sizeof argv / sizeof *argv, argv);
    one.machine->ops->apply(one.machine, &(sk_command_context){.clock_ms = 1, .resp = 2, .level = one.level},
                            sk_buffer_slice(&command), &reply);
    assert_int_equal(reply.data[0], '+');
    assert_true(counts(&one, (sk_mqtt_origin){0}, 0));
    assert_int_equal(sk_mqtt_count(one.keyspace, SK_MQTT_KEY(WAITING)), 0);
    sk_buffer_deinit(&command);
    sk_buffer_deinit(&reply);
    one.machine->ops->close(one.machine);
}

// Returns the reply's number, if it has one.
static uint64_t ask(site *one, const char *line)
{
    sk_slice argv[8];
    size_t argc = 0;
    for (; *line; line += *line == ' ') {
        argv[argc] = sk_slice_make(line, strcspn(line, " "));
        line += argv[argc++].size;
    }
    sk_buffer command = {0}, reply = {0};
    sk_command_encode(&command, argc, argv);
    one->machine->ops->apply(one->machine, &(sk_command_context){.clock_ms = 1, .resp = 2, .level = one->level},
                             sk_buffer_slice(&command), &reply);
    assert_int_not_equal(reply.data[0], '-');
    uint64_t number = strtoull((const char *)reply.data + 1, NULL, 10);
    sk_buffer_deinit(&command);
    sk_buffer_deinit(&reply);
    return number;
}

// The mover is not the origin, and keeps no order.
static void each_half_counts_once_in_any_order(void **state)
{
    enum { NUMBERS = SK_MQTT_MOVED_RANGES };
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int round = 0; round < 30; round++) {
        site one = open_site(SK_LEVEL_6);
        ask(&one, "mqtt link a stream s maxlen 1000");
        bool linked[NUMBERS + 1] = {0}, queued[NUMBERS + 1] = {0};
        for (uint64_t i = 0, length = 0; i < 100; i++) {
            uint64_t number = 1 + sk_prng_below(&prng, NUMBERS);
            bool is_ahead = sk_prng_below(&prng, 3);
            uint64_t queues = take(&one, is_ahead ? SK_MQTT_STEP_AHEAD : SK_MQTT_STEP_MERGED,
                                   (sk_mqtt_origin){.node = 2, .run = 7}, number);
            assert_int_equal(queues, is_ahead || queued[number] ? 0 : 2);
            length += !linked[number];
            assert_int_equal(ask(&one, "xlen s"), length);
            linked[number] = true;
            queued[number] |= !is_ahead;
        }
        one.machine->ops->close(one.machine);
    }
}

static void level_3_knows_neither(void **state)
{
    site one = open_site(SK_LEVEL_3);
    for (int i = 0; i < 2; i++) assert_true(counts(&one, (sk_mqtt_origin){.node = 1, .run = 7}, 1));
    assert_int_equal(sk_mqtt_count(one.keyspace, SK_MQTT_KEY(MOVED)), 0);
    assert_int_equal(take(&one, SK_MQTT_STEP_RESTATE, (sk_mqtt_origin){0}, 0), 0);
    one.machine->ops->close(one.machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_counts_once_in_any_order),
        cmocka_unit_test(the_row_is_bounded_and_loses_no_message),
        cmocka_unit_test(a_restated_message_goes_to_no_group),
        cmocka_unit_test(the_registry_hears_each_restated_message),
        cmocka_unit_test(what_was_spooled_at_level_3_is_not_linked_again),
        cmocka_unit_test(each_half_counts_once_in_any_order),
        cmocka_unit_test(level_3_knows_neither),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

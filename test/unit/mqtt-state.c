// The broker's replicated state: routes against plain matching, takeover and wills, and random entries.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>
#include "base/list.h"
#include "base/prng.h"
#include "mqtt/topic.h"
#include "site/broker/state/apply.h"
#include "site/registry/state/adopt.h"
#include "site/registry/state/availability.h"

#define WILL_TOPIC "a/bridge/state" // as a Zigbee2MQTT has it

typedef struct site {
    sk_machine *machine;
    sk_keyspace *keyspace;
    sk_buffer events, steps;
    uint64_t clock_ms;
    uint8_t level;
} site;

static void open_site(site *one, uint64_t memory_max)
{
    *one = (site){.machine = sk_keyspace_open(&(sk_keyspace_limits){.memory_max = memory_max}), .clock_ms = 1};
    one->level = 3;
    one->keyspace = SK_CONTAINER(one->machine, sk_keyspace, machine);
    sk_keyspace_set_default(one->machine);
    one->keyspace->part_events = &one->events;
}

static void close_site(site *one)
{
    one->machine->ops->close(one->machine);
    sk_buffer_deinit(&one->events);
    sk_buffer_deinit(&one->steps);
}

static void add_step(site *one, enum sk_mqtt_record_kind kind, uint64_t first, uint64_t second, const char *name,
                     sk_buffer *bytes)
{
    sk_mqtt_record_write(&one->steps,
                         &(sk_mqtt_record){kind, .numbers[0] = first, .numbers[1] = second, .name = sk_slice_text(name),
                                           .bytes = bytes ? sk_buffer_slice(bytes) : (sk_slice){0}});
    if (bytes) sk_buffer_deinit(bytes);
}

// Applies the steps as the attachment's next entry, or `skip` later. True: it counted.
static bool apply_steps(site *one, uint64_t attachment, uint64_t skip)
{
    sk_value row = {0};
    sk_mqtt_get(one->keyspace, SK_MQTT_KEY1(ATTACHMENT, attachment), &row);
    sk_buffer entry = {0}, reply = {0};
    sk_mqtt_entry_begin(&entry, attachment, row.meta + 1 + skip);
    sk_buffer_append_slice(&entry, sk_buffer_slice(&one->steps));
    sk_buffer_clear(&one->steps);
    sk_buffer_clear(&one->events);
    one->machine->ops->apply(one->machine,
                             &(sk_command_context){.clock_ms = one->clock_ms, .resp = 2, .level = one->level},
                             sk_buffer_slice(&entry), &reply);
    sk_mqtt_check(one->keyspace);
    bool counted = reply.data[0] == '+';
    sk_buffer_deinit(&entry);
    sk_buffer_deinit(&reply);
    return counted;
}

static size_t told(const site *one, enum sk_mqtt_record_kind kind, uint64_t *attachment)
{
    size_t count = 0;
    sk_reader reader = sk_reader_make(sk_buffer_slice(&one->events));
    for (sk_mqtt_record event; sk_mqtt_record_next(&reader, &event);) {
        if (event.kind == kind && attachment) *attachment = event.attachment;
        count += event.kind == kind;
    }
    return count;
}

static uint64_t attach(site *one, uint64_t node)
{
    uint64_t attachment = 0;
    add_step(one, SK_MQTT_STEP_ATTACH, node, 1, "", NULL);
    apply_steps(one, 0, 0);
    told(one, SK_MQTT_EVENT_ATTACHED, &attachment);
    return attachment;
}

static sk_mqtt_session session_of(const site *one, const char *id)
{
    sk_mqtt_session session;
    sk_mqtt_session_get(one->keyspace, sk_slice_text(id), &session);
    return session;
}

static void add_connect(site *one, const char *id, uint64_t generation, uint64_t flags, uint32_t expiry_s,
                        uint32_t delay_s)
{
    sk_buffer will = {0}, bytes = {0};
    sk_mqtt_message_write(&will, &(sk_mqtt_message){.topic = sk_slice_text(WILL_TOPIC), .qos = 1});
    sk_mqtt_session_write(
        &bytes, &(sk_mqtt_session){.expiry_s = expiry_s, .will_delay_s = delay_s, .will = sk_buffer_slice(&will)});
    sk_buffer_deinit(&will);
    add_step(one, SK_MQTT_STEP_CONNECT, generation, flags, id, &bytes);
}

static void add_message(site *one, const char *topic, const char *payload, uint64_t packet_id)
{
    sk_buffer bytes = {0};
    sk_mqtt_message_write(
        &bytes, &(sk_mqtt_message){.topic = sk_slice_text(topic), .payload = sk_slice_text(payload), .qos = 1});
    add_step(one, SK_MQTT_STEP_PUBLISH, packet_id, 0, "", &bytes);
}

static void add_publish(site *one, const char *topic, uint64_t packet_id)
{
    add_message(one, topic, "payload", packet_id);
}

static void add_progress(site *one, uint64_t floor)
{
    sk_buffer bytes = {0};
    sk_write_varint(&bytes, floor);
    sk_write_varint(&bytes, floor);
    add_step(one, SK_MQTT_STEP_PROGRESS, true, 0, "", &bytes);
}

static void draw_name(sk_prng *prng, bool filter, char out[32])
{
    static const char *const levels[] = {"a", "ab", "", "$x", "!", "+", "#"};
    size_t size;
    do {
        size = 0;
        for (uint64_t left = 1 + sk_prng_next(prng) % 3; left--;)
            size += (size_t)snprintf(out + size, 32 - size, "%s%s", levels[sk_prng_next(prng) % (filter ? 7 : 5)],
                                     left ? "/" : "");
    } while (!sk_mqtt_filter_valid(sk_slice_make(out, size)));
}

static void routes_are_the_filters_that_match(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int round = 0; round < 200; round++) {
        site one;
        open_site(&one, 0);
        sk_mqtt_change change;
        sk_mqtt_change_begin(&change, one.keyspace);
        char filters[20][32], topic[32];
        uint64_t numbers[20];
        for (size_t i = 0; i < 20; i++) {
            draw_name(&prng, true, filters[i]);
            uint8_t group = (uint8_t)('a' + i);
            numbers[i] = sk_mqtt_route_add(
                &change, &(sk_mqtt_route_name){SK_MQTT_ROUTE_GROUP, sk_slice_text(filters[i]), {&group, 1}});
        }
        for (int tries = 0; tries < 50; tries++) {
            draw_name(&prng, false, topic);
            sk_mqtt_routes routes = sk_mqtt_routes_recall(one.keyspace, sk_slice_text(topic), &change.routes);
            for (size_t i = 0; i < 20; i++) {
                size_t found = 0;
                for (size_t j = 0; j < routes.count; j++) found += routes.list[j].number == numbers[i];
                assert_int_equal(found, sk_mqtt_matches(sk_slice_text(filters[i]), sk_slice_text(topic)));
            }
        }
        sk_mqtt_route_name own = {SK_MQTT_ROUTE_QUEUE, .filter = sk_slice_text(topic)};
        size_t before = sk_mqtt_routes_recall(one.keyspace, own.filter, &change.routes).count;
        sk_mqtt_route_add(&change, &own);
        assert_int_equal(sk_mqtt_routes_recall(one.keyspace, own.filter, &change.routes).count, before + 1);
        sk_mqtt_route_remove(&change, &own);
        assert_int_equal(sk_mqtt_routes_recall(one.keyspace, own.filter, &change.routes).count, before);
        sk_mqtt_change_end(&change);
        close_site(&one);
    }
}

static void outdated_steps_are_void_and_wills_come_once(void **state)
{
    site one;
    open_site(&one, 0);
    uint64_t first = attach(&one, 1), second = attach(&one, 2);
    add_connect(&one, "id", 0, 0, 60, 0);
    apply_steps(&one, first, 0);
    uint64_t generation = session_of(&one, "id").generation;
    add_connect(&one, "id", 0, SK_MQTT_CONNECT_FORCE, 60, 0); // abandoned
    add_connect(&one, "id", generation, 0, 60, 0);
    apply_steps(&one, second, 0);
    assert_int_equal(told(&one, SK_MQTT_EVENT_ASKED, NULL), 1);
    assert_int_equal(session_of(&one, "id").attachment, first);
    add_connect(&one, "id", generation, SK_MQTT_CONNECT_FORCE, 60, 5);
    apply_steps(&one, second, 0);
    assert_int_equal(told(&one, SK_MQTT_EVENT_MESSAGE, NULL), 1);
    add_step(&one, SK_MQTT_STEP_AS, generation, 0, "id", NULL);
    add_publish(&one, "t", 0);
    add_step(&one, SK_MQTT_STEP_END, false, 0, "", NULL);
    assert_true(apply_steps(&one, first, 0));
    assert_int_equal(one.events.size, 0);
    assert_false(apply_steps(&one, first, 1));
    attach(&one, 2);
    assert_int_equal(told(&one, SK_MQTT_EVENT_MESSAGE, NULL), 0);
    assert_false(apply_steps(&one, second, 0));
    assert_int_equal(one.machine->ops->next_deadline(one.machine), 5001);
    one.machine->ops->advance(one.machine, 5001);
    one.machine->ops->advance(one.machine, 60001);
    assert_int_equal(told(&one, SK_MQTT_EVENT_MESSAGE, NULL), 1);
    assert_int_equal(session_of(&one, "id").number, 0);
    close_site(&one);
}

static void a_late_connect_does_not_revive_an_ended_session(void **state)
{
    for (uint8_t level = 5; level <= 6; level++) {
        site one;
        open_site(&one, 0);
        one.level = level;
        uint64_t first = attach(&one, 1), late = attach(&one, 2);
        add_connect(&one, "id", 0, 0, 60, 0);
        apply_steps(&one, first, 0);
        uint64_t generation = session_of(&one, "id").generation;
        add_step(&one, SK_MQTT_STEP_AS, generation, 0, "id", NULL);
        add_step(&one, SK_MQTT_STEP_END, true, 0, "", NULL);
        apply_steps(&one, first, 0);
        add_connect(&one, "id", generation, 0, 60, 0);
        apply_steps(&one, late, 0);
        late = attach(&one, 2);
        assert_int_equal(told(&one, SK_MQTT_EVENT_MESSAGE, NULL), level == 5); // its will
        assert_int_equal(sk_mqtt_count(one.keyspace, SK_MQTT_KEY(SESSION)), level == 5);
        add_connect(&one, "id", session_of(&one, "id").generation, 0, 60, 0); // as for a client that still waits
        apply_steps(&one, late, 0);
        assert_int_equal(session_of(&one, "id").attachment, late);
        close_site(&one);
    }
}

// No will comes between its connections, and yet it may have dropped reports.
static void a_gateway_that_changes_nodes_is_early_until_online(void **state)
{
    site one;
    sk_mqtt_change change;
    sk_slice sensor = sk_slice_text("sensor");
    open_site(&one, 0);
    one.level = 6;
    uint64_t first = attach(&one, 1), second = attach(&one, 2);
    sk_mqtt_change_begin(&change, one.keyspace);
    sk_adoption_set(&change, sk_slice_text("homeassistant"), SK_CONVENTION_HOME_ASSISTANT, false);
    sk_mqtt_change_end(&change);
    add_message(&one, "homeassistant/sensor/sensor/x/config",
                "{\"dev\":{\"ids\":\"sensor\"},\"stat_t\":\"a/sensor\",\"avty_t\":\"" WILL_TOPIC "\"}", 0);
    add_message(&one, WILL_TOPIC, "online", 0);
    add_connect(&one, "id", 0, 0, 0, 0);
    apply_steps(&one, first, 0);
    assert_false(sk_availability_is_early(one.keyspace, sensor));
    add_connect(&one, "id", session_of(&one, "id").generation, SK_MQTT_CONNECT_FORCE, 0, 0);
    apply_steps(&one, second, 0);
    assert_int_equal(sk_presence_of(one.keyspace, sensor).state, SK_PRESENCE_ONLINE);
    assert_true(sk_availability_is_early(one.keyspace, sensor));
    add_message(&one, WILL_TOPIC, "online", 0);
    apply_steps(&one, second, 0);
    assert_false(sk_availability_is_early(one.keyspace, sensor));
    close_site(&one);
}

static void a_message_for_many_is_stored_once(void **state)
{
    site one;
    open_site(&one, 0);
    uint64_t attachment = attach(&one, 1);
    char id[16];
    for (int i = 0; i < 100; i++) {
        snprintf(id, sizeof id, "%d", i);
        add_connect(&one, id, 0, 0, 60, 0);
        apply_steps(&one, attachment, 0);
        add_step(&one, SK_MQTT_STEP_AS, session_of(&one, id).generation, 0, id, NULL);
        add_step(&one, SK_MQTT_STEP_SUBSCRIBE, 1, 0, "t", NULL);
        apply_steps(&one, attachment, 0);
    }
    uint64_t rows = sk_mqtt_table(one.keyspace)->count;
    add_publish(&one, "t", 0);
    apply_steps(&one, attachment, 0);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(sk_mqtt_table(one.keyspace)->count, rows + 2);
        snprintf(id, sizeof id, "%d", i);
        add_step(&one, SK_MQTT_STEP_AS, session_of(&one, id).generation, 0, id, NULL);
        add_progress(&one, sk_mqtt_totals_of(one.keyspace).sequence);
        apply_steps(&one, attachment, 0);
    }
    assert_int_equal(sk_mqtt_table(one.keyspace)->count, rows);
    close_site(&one);
}

static void a_delivered_message_goes_although_its_node_has_died(void **state)
{
    for (uint8_t level = 5; level <= 6; level++) {
        site one;
        open_site(&one, 0);
        one.level = level;
        uint64_t attachment = attach(&one, 1);
        add_connect(&one, "id", 0, 0, 60, 0);
        apply_steps(&one, attachment, 0);
        add_step(&one, SK_MQTT_STEP_AS, session_of(&one, "id").generation, 0, "id", NULL);
        add_step(&one, SK_MQTT_STEP_SUBSCRIBE, 1, 0, "t", NULL);
        add_publish(&one, "t", 0);
        apply_steps(&one, attachment, 0);
        sk_buffer progress = {0};
        sk_write_varint(&progress, sk_mqtt_totals_of(one.keyspace).sequence);
        sk_write_varint(&progress, sk_mqtt_totals_of(one.keyspace).sequence);
        add_step(&one, SK_MQTT_STEP_AS, session_of(&one, "id").generation, 0, "id", NULL);
        add_step(&one, SK_MQTT_STEP_PROGRESS, false, 0, "", &progress); // leaves the trimming to a later one
        apply_steps(&one, attachment, 0);
        assert_int_equal(sk_mqtt_count(one.keyspace, SK_MQTT_KEY(MESSAGE)), 1);
        attach(&one, 1);
        one.machine->ops->advance(one.machine, one.clock_ms + 1000);
        assert_int_equal(sk_mqtt_count(one.keyspace, SK_MQTT_KEY(MESSAGE)), level == 5);
        close_site(&one);
    }
}

static void add_random_step(site *one, sk_prng *prng)
{
    static const char *const ids[] = {"x", "y", "z"}, *const texts[] = {"a/#", "a/+", "b", "$share/g/a/+",
                                                                        "$share/h/#"};
    uint64_t r = sk_prng_next(prng);
    const char *id = ids[r % 3], *text = texts[(r >> 8) % 5];
    uint64_t generation = session_of(one, id).generation, some = (r >> 16) % 4;
    add_step(one, SK_MQTT_STEP_AS, generation, 0, id, NULL);
    switch ((r >> 24) % 10) {
    case 0: add_connect(one, id, generation, some, (uint32_t)(r >> 32) % 3, (uint32_t)(r >> 40) % 3); break;
    case 1: add_step(one, SK_MQTT_STEP_END, some & 1, some, "", NULL); break;
    case 2:
    case 3: add_step(one, SK_MQTT_STEP_SUBSCRIBE, some % 3, 0, text, NULL); break;
    case 4: add_step(one, SK_MQTT_STEP_UNSUBSCRIBE, 0, 0, text, NULL); break;
    case 5: add_progress(one, sk_mqtt_totals_of(one->keyspace).sequence - some); break;
    default: add_publish(one, some & 1 ? "a/1" : "b", r >> 32 & 1 ? 0 : some);
    }
}

// Replaces the state by its own image.
static void restore(site *one)
{
    const sk_machine_ops *ops = one->machine->ops;
    uint64_t digest = ops->digest(one->machine);
    sk_buffer bytes = {0};
    sk_machine_image *image = ops->image_open(one->machine);
    while (ops->image_next(image, &bytes, 4096)) continue;
    ops->image_close(image);
    sk_machine_restore *restoring = ops->restore_open(one->machine);
    assert_int_equal(ops->restore_add(restoring, sk_buffer_slice(&bytes)), 0);
    assert_int_equal(ops->restore_finish(restoring), 0);
    assert_int_equal(ops->digest(one->machine), digest);
    sk_buffer_deinit(&bytes);
}

static void random_entries_leave_nothing_behind(void **state)
{
    for (uint64_t seed = 0; seed < 60; seed++) {
        sk_prng prng;
        sk_prng_init(&prng, seed);
        site one;
        open_site(&one, seed % 2 ? 2048 : 0);
        uint64_t attachment = attach(&one, 1);
        for (int i = 0; i < 400; i++) {
            for (uint64_t left = 1 + sk_prng_next(&prng) % 4; left--;) add_random_step(&one, &prng);
            if (i % 50 == 48) one.steps.size -= sk_prng_next(&prng) % one.steps.size; // malformed
            one.clock_ms += sk_prng_next(&prng) % 100;
            assert_true(apply_steps(&one, attachment, 0));
            assert_true(sk_mqtt_totals_of(one.keyspace).queued_bytes <= sk_mqtt_bytes_max(one.keyspace));
            if (i % 100 == 50) restore(&one);
            if (i % 100 == 99) attachment = attach(&one, 1);
        }
        one.machine->ops->advance(one.machine, one.clock_ms + 10000);
        assert_int_equal(sk_mqtt_table(one.keyspace)->count, 2); // the totals and the attachment
        assert_int_equal(sk_mqtt_totals_of(one.keyspace).queued_bytes, 0);
        close_site(&one);
    }
}

static uint32_t writers_of_steps(site *one, uint64_t attachment)
{
    sk_buffer entry = {0};
    sk_mqtt_entry_begin(&entry, attachment, 1);
    sk_buffer_append_slice(&entry, sk_buffer_slice(&one->steps));
    uint32_t writers = sk_mqtt_entry_writers(sk_buffer_slice(&entry));
    sk_buffer_deinit(&entry);
    return writers;
}

static void an_entry_has_a_writer_for_each_message_and_release(void **state)
{
    site one;
    open_site(&one, 0);
    add_step(&one, SK_MQTT_STEP_AS, 1, 0, "a", NULL);
    add_step(&one, SK_MQTT_STEP_PROGRESS, 0, 0, "", NULL);
    assert_int_equal(writers_of_steps(&one, 7), 0);
    add_step(&one, SK_MQTT_STEP_SUBSCRIBE, 1, 0, "t", NULL);
    assert_int_equal(writers_of_steps(&one, 7), 1);
    add_step(&one, SK_MQTT_STEP_PUBLISH, 0, 0, "", NULL);
    add_step(&one, SK_MQTT_STEP_PUBLISH, 2, 0, "", NULL);
    add_step(&one, SK_MQTT_STEP_RELEASE, 1, 0, "", NULL);
    assert_int_equal(writers_of_steps(&one, 7), 3);
    assert_int_equal(writers_of_steps(&one, 0), 1);
    assert_int_equal(sk_mqtt_entry_writers(sk_slice_make("", 1)), 1);
    close_site(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(routes_are_the_filters_that_match),
        cmocka_unit_test(outdated_steps_are_void_and_wills_come_once),
        cmocka_unit_test(a_late_connect_does_not_revive_an_ended_session),
        cmocka_unit_test(a_gateway_that_changes_nodes_is_early_until_online),
        cmocka_unit_test(a_message_for_many_is_stored_once),
        cmocka_unit_test(a_delivered_message_goes_although_its_node_has_died),
        cmocka_unit_test(random_entries_leave_nothing_behind),
        cmocka_unit_test(an_entry_has_a_writer_for_each_message_and_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

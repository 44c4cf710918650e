// Full queues keep what a connected subscriber is about to get, even if its sender counts as a flood.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/list.h"
#include "mqtt/packet.h"
#include "site/broker/state/queue.h"
#include "site/broker/state/session.h"

enum { BOUND = 64 * 1024, READING = 100, LARGE = BOUND / 10, READINGS = 320, CAMERA = 1 };

typedef struct scene {
    unsigned level;
    const char *filter; // of the viewer, who gets the camera's pictures
    bool is_connected, shares_queue_with_absent;
    uint64_t pictures;
} scene;

typedef struct losses {
    uint64_t pictures, readings;
} losses;

static void subscribe(sk_mqtt_change *change, const char *id, bool is_connected, const char *filter)
{
    sk_mqtt_loaded loaded = {.id = sk_slice_text(id),
                             .session = {.attachment = is_connected, .expiry_s = SK_MQTT_NEVER, .has_name = true}};
    sk_mqtt_session_add(change, &loaded);
    sk_mqtt_session_subscribe(change, &loaded, sk_slice_text(filter), 1);
}

static void publish(sk_mqtt_change *change, const char *topic, uint64_t publisher, size_t size)
{
    static const uint8_t payload[LARGE];
    sk_buffer bytes = {0};
    sk_mqtt_message_write(&bytes, &(sk_mqtt_message){.topic = sk_slice_text(topic),
                                                     .payload = sk_slice_make(payload, size),
                                                     .publisher = publisher,
                                                     .qos = 1});
    sk_mqtt_publish_logged(change, sk_buffer_slice(&bytes), false);
    sk_buffer_deinit(&bytes);
}

// Two absent subscribers have nearly filled the queues with the readings of many sensors. Then the pictures come.
static losses overflow(scene given)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){.memory_max = 4 * (uint64_t)BOUND});
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    change.totals.level = given.level;
    subscribe(&change, "north", false, "n");
    subscribe(&change, "south", false, "s");
    if (given.shares_queue_with_absent) subscribe(&change, "archive", false, given.filter);
    subscribe(&change, "viewer", given.is_connected, given.filter);
    for (uint64_t i = 0; i < READINGS; i++) publish(&change, i % 2 ? "n" : "s", CAMERA + 2 + 2 * i, READING);
    assert_true(change.totals.queued_bytes <= BOUND);
    for (uint64_t i = 0; i < given.pictures; i++) publish(&change, "c", CAMERA, LARGE);
    assert_true(change.totals.queued_bytes > BOUND);
    sk_mqtt_make_room(&change);
    assert_true(change.totals.queued_bytes <= BOUND);
    sk_mqtt_change_end(&change);
    losses lost = {given.pictures, READINGS};
    for (sk_mqtt_scan row = sk_mqtt_rows(keyspace, SK_MQTT_KEY(MESSAGE), 0); sk_mqtt_scan_next(&row);) {
        if (row.value.bytes.size > LARGE) lost.pictures--;
        else lost.readings--;
    }
    machine->ops->close(machine);
    return lost;
}

static void a_connected_subscriber_gets_a_lesser_flood(void **state)
{
    assert_int_equal(overflow((scene){SK_LEVEL_6, "c", true, false, 2}).pictures, 0);
    assert_int_equal(overflow((scene){SK_LEVEL_6, "c", true, true, 2}).pictures, 0);
    assert_int_equal(overflow((scene){SK_LEVEL_6, "$share/viewers/c", true, false, 2}).pictures, 0);
}

static void an_absent_one_loses_it_first(void **state)
{
    losses lost = overflow((scene){SK_LEVEL_6, "c", false, false, 2});
    assert_int_equal(lost.pictures, 2);
    assert_int_equal(lost.readings, 0);
}

static void a_stuck_one_keeps_a_quarter_of_the_room(void **state)
{
    losses lost = overflow((scene){SK_LEVEL_6, "c", true, false, 30});
    assert_int_equal(lost.pictures, 28);
    assert_true(lost.readings < READINGS / 4);
}

static void level_5_spares_nothing(void **state)
{
    assert_int_equal(overflow((scene){SK_LEVEL_5, "c", true, false, 30}).pictures, 30);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connected_subscriber_gets_a_lesser_flood),
        cmocka_unit_test(an_absent_one_loses_it_first),
        cmocka_unit_test(a_stuck_one_keeps_a_quarter_of_the_room),
        cmocka_unit_test(level_5_spares_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// Who loses messages when the queues are full, and a flood has less than half of them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/list.h"
#include "site/broker/state/queue.h"

enum { BOUND = 64 * 1024, READING = 100, LARGE = BOUND / 8 };
enum { BYSTANDER = 1, FLOODED = 2 }; // queues
enum { SITE, DEVICE };               // publishers

typedef struct losses {
    uint64_t bystander, flooded, counted;
    bool has_large; // The first large message is still there.
} losses;

static void enqueue(sk_mqtt_change *change, uint64_t queue, uint64_t publisher, size_t size)
{
    static const uint8_t payload[LARGE];
    sk_buffer bytes = {0};
    sk_mqtt_message_write(&bytes, &(sk_mqtt_message){.topic = sk_slice_text("t"),
                                                     .payload = sk_slice_make(payload, size),
                                                     .publisher = publisher,
                                                     .qos = 1});
    sk_mqtt_enqueue_own(change, queue, 1, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

// Each queue gets so many readings, all of different sensors. Then `source` adds two large messages to the second.
static losses overflow(unsigned level, uint64_t source, uint64_t bystander, uint64_t flooded)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){.memory_max = 4 * (uint64_t)BOUND});
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    change.totals.level = level;
    for (uint64_t i = 0; i < bystander + flooded; i++)
        enqueue(&change, i < bystander ? BYSTANDER : FLOODED, 3 + 2 * i, READING);
    for (int i = 0; i < 2; i++) enqueue(&change, FLOODED, source, LARGE);
    assert_true(change.totals.queued_bytes > BOUND);
    sk_mqtt_make_room(&change);
    assert_true(change.totals.queued_bytes <= BOUND);
    sk_mqtt_change_end(&change);
    sk_value stored;
    losses lost = {bystander - sk_mqtt_count(keyspace, SK_MQTT_KEY1(LISTED, BYSTANDER)),
                   flooded + 2 - sk_mqtt_count(keyspace, SK_MQTT_KEY1(LISTED, FLOODED)), change.totals.dropped,
                   sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, bystander + flooded + 1), &stored)};
    machine->ops->close(machine);
    return lost;
}

static void a_flood_among_small_messages_goes_first(void **state)
{
    losses lost = overflow(SK_LEVEL_6, DEVICE, 145, 145);
    assert_int_equal(lost.bystander, 0);
    assert_int_equal(lost.flooded, 1);
}

static void a_backlog_with_most_of_the_room_goes_before_it(void **state)
{
    assert_int_equal(overflow(SK_LEVEL_6, DEVICE, 290, 0).flooded, 0);
}

// A connected subscriber may be about to get them, and alarms are among them.
static void the_sites_own_messages_are_no_lesser_flood(void **state)
{
    assert_true(overflow(SK_LEVEL_6, SITE, 145, 145).has_large);
    assert_false(overflow(SK_LEVEL_6, DEVICE, 145, 145).has_large);
    assert_false(overflow(SK_LEVEL_5, SITE, 145, 145).has_large);
}

static void level_5_cuts_both_queues(void **state)
{
    losses lost = overflow(SK_LEVEL_5, DEVICE, 145, 145);
    assert_int_equal(lost.bystander, 3);
    assert_int_equal(lost.flooded, 1);
}

// A flood's messages and a backlog's oldest are dropped in different places.
static void Q15_every_loss_is_counted(void **state)
{
    losses flood = overflow(SK_LEVEL_6, DEVICE, 145, 145), backlog = overflow(SK_LEVEL_6, DEVICE, 290, 0);
    assert_true(flood.flooded && backlog.bystander);
    assert_int_equal(flood.counted, flood.flooded);
    assert_int_equal(backlog.counted, backlog.bystander);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_among_small_messages_goes_first),
        cmocka_unit_test(a_backlog_with_most_of_the_room_goes_before_it),
        cmocka_unit_test(the_sites_own_messages_are_no_lesser_flood),
        cmocka_unit_test(level_5_cuts_both_queues),
        cmocka_unit_test(Q15_every_loss_is_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

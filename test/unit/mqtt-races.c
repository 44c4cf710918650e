// Orders of events in the broker that the simulator seldom draws.
#include "test/support/mqtt_site.h"

static enum post delay_the_log_to_3(group *g, const letter *l)
{
    return l->to == 3 && l->frame.kind == SK_FRAME_PROTOCOL ? POST_KEEP : POST_DELIVER;
}

static void end_delay(site *s)
{
    s->g.post = NULL;
    group_release(&s->g);
}

static void run_ms(site *s, int ms)
{
    run_site(s, (sk_ns)ms * SK_MS);
}

static void count_message(device *self, const sk_mqtt_publish *message)
{
    self->messages++;
}

static void Q02_a_node_that_lags_honours_a_stored_subscription(void **state)
{
    site *s = open_site(8);
    device *reader = &s->devices[0], *sensor = &s->devices[1];
    join(s, sensor, 3, false, 0);
    join(s, reader, 1, true, 0);
    s->g.post = delay_the_log_to_3;
    subscribe(s, reader, "t", 1, 0);
    drop(s, reader);
    publish_number(sensor, "t", 1, 1, false);
    run_ms(s, 30);
    end_delay(s);
    UNTIL(s, sensor->pubacks);
    reader->hear = count_message;
    join(s, reader, 1, true, 0);
    UNTIL(s, reader->messages);
    close_site(s);
}

static void Q12_a_connect_that_won_and_lost_is_not_repeated(void **state)
{
    site *s = open_site(8);
    device *first = &s->devices[0], *second = &s->devices[1];
    memcpy(second->id, first->id, sizeof first->id);
    s->g.post = delay_the_log_to_3;
    dial(s, first, 3, (sk_mqtt_connect){.session_expiry_s = 3600, .has_will = true, .will.topic = sk_slice_text("w")});
    run_ms(s, 30);
    join(s, second, 1, true, 0);
    assert_true(second->present);
    run_ms(s, 100); // so that node 3 hears of both commits at once
    end_delay(s);
    run_ms(s, 2000);
    assert_false(first->accepted);
    assert_false(second->closed);
    close_site(s);
}

static void Q13_retained_messages_end_with_their_subscription(void **state)
{
    static const char *const topics[] = {"t/a", "t/b", "t/c", "t/d"};
    site *s = open_site(8);
    device *reader = &s->devices[0], *sensor = &s->devices[1];
    join(s, sensor, 1, false, 0);
    for (uint32_t i = 0; i < 4; i++) publish_number(sensor, topics[i], i, 1, true);
    UNTIL(s, sensor->pubacks == 4);
    join(s, reader, 1, false, 1); // Its window holds one message.
    reader->hear = count_message;
    change(reader, SK_MQTT_SUBSCRIBE, sk_slice_text("t/#"), 1, 0);
    UNTIL(s, reader->messages);
    change(reader, SK_MQTT_UNSUBSCRIBE, sk_slice_text("t/#"), 0, 0);
    UNTIL(s, reader->unsubacks);
    uint32_t before = reader->messages;
    assert_true(before < 4);
    run_ms(s, 200);
    assert_int_equal(reader->messages, before);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(Q02_a_node_that_lags_honours_a_stored_subscription),
        cmocka_unit_test(Q12_a_connect_that_won_and_lost_is_not_repeated),
        cmocka_unit_test(Q13_retained_messages_end_with_their_subscription),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

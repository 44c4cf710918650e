// A node that moves a spool does so at the pace of the connected subscribers, and of those that its attaching has closed.
#include "test/support/mqtt_site.h"

enum { READING = 4 * KB, BACKLOG = 2 * QUOTA / READING };

static enum post keep_3_from_the_log(group *g, const letter *l)
{
    return l->from == 3 && l->frame.space == SK_SPACE_DEFAULT ? POST_LOSE : POST_DELIVER;
}

static void hear_in_order(device *self, const sk_mqtt_publish *message)
{
    assert_int_equal(message->payload.data[0], self->messages++);
}

static site *open_with_edge(void)
{
    site *s = open_site(8);
    connection owner = {0};
    group_connect(&s->g, 1, &owner);
    assert_string_equal(group_ask(&s->g, 1, &owner, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes"),
                        "+OK\r\n");
    group_disconnect(&s->g, 1, &owner);
    for (sk_node_id id = 1; id <= NODES; id++) UNTIL(s, node_of(s, id)->broker.merged.spaces.size);
    return s;
}

static void send_reading(site *s, device *sensor, uint32_t number)
{
    uint8_t payload[READING] = {(uint8_t)number};
    publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/far"), sk_slice_make(payload, READING), .qos = 1});
    UNTIL(s, sensor->pubacks > number);
}

// Node 3 gets twice as much in its spool as the queues hold.
static void spool_backlog(site *s, device *sensor)
{
    join(s, sensor, 3, false, 0);
    s->g.post = keep_3_from_the_log;
    for (uint32_t i = 0; i < BACKLOG; i++) send_reading(s, sensor, i);
    UNTIL(s, node_of(s, 1)->broker.spool.messages.count == BACKLOG);
    drop(s, sensor);
    sensor->node = 0;
}

static void move_backlog(bool among_own)
{
    site *s = open_with_edge();
    device *slow = &s->devices[0], *near = &s->devices[1];
    const sk_broker *mover = &node_of(s, 1)->broker;
    join(s, slow, 2, true, 1);
    subscribe(s, slow, "edge/far", 1, 0);
    slow->hear = hear_in_order;
    join(s, near, 1, true, 0);
    subscribe(s, near, "edge/near", 1, 0);
    publish_number(near, "edge/near", 0, 1, false);
    UNTIL(s, !mover->spool.backlog);
    spool_backlog(s, &s->devices[2]);
    group_stop(&s->g, 3);
    UNTIL(s, mover->spool.moving.size);

    // The subscriber reads nothing for a while, which is less than the mover's patience.
    for (uint32_t ms = 0; ms < 600; ms++) {
        if (among_own && ms % 30 == 0) publish_number(near, "edge/near", ms, 1, false);
        serve(s, near);
        group_turn(&s->g);
    }
    assert_int_equal(mover->totals.dropped, 0);
    UNTIL(s, slow->messages == BACKLOG);
    close_site(s);
}

static void the_first_round_is_paced(void **state)
{
    move_backlog(false);
}

static void own_messages_do_not_end_the_pace(void **state)
{
    move_backlog(true);
}

static void a_subscriber_has_time_to_return_after_a_cut(void **state)
{
    site *s = open_with_edge();
    device *reader = &s->devices[0];
    sk_broker *mover = &node_of(s, 3)->broker;
    join(s, reader, 2, true, 0);
    subscribe(s, reader, "edge/far", 1, 0);
    reader->hear = hear_in_order;
    drop(s, reader);
    spool_backlog(s, &s->devices[1]);
    sk_mqtt_detach(mover, NULL);
    s->g.post = NULL;
    UNTIL(s, mover->attachment.id);
    group_run(&s->g, 600 * SK_MS); // less than the mover's patience
    join(s, reader, 2, true, 0);
    UNTIL(s, reader->messages == BACKLOG);
    close_site(s);
}

static enum post keep_writes_of_3(group *g, const letter *l)
{
    return l->frame.kind == SK_FRAME_PROTOCOL ? POST_DELIVER : keep_3_from_the_log(g, l);
}

static void move_after_stall(bool is_away)
{
    site *s = open_with_edge();
    device *slow = &s->devices[0], *sensor = &s->devices[1];
    const sk_broker *mover = &node_of(s, 3)->broker;
    join(s, slow, 2, true, 1);
    subscribe(s, slow, "edge/far", 1, 0);
    slow->hear = hear_in_order;
    join(s, sensor, 3, false, 0);
    send_reading(s, sensor, 0);
    UNTIL(s, slow->messages && !mover->spool.backlog && !mover->totals.queued_bytes);
    uint64_t attachment = mover->attachment.id;
    group_run(&s->g, 15 * SK_S);
    if (is_away) drop(s, slow);
    s->g.post = keep_writes_of_3;
    for (uint32_t i = 1; i < BACKLOG; i++) send_reading(s, sensor, i);
    group_run(&s->g, mover->env->config.request_timeout);
    s->g.post = NULL;
    UNTIL(s, mover->totals.queued_bytes);
    group_run(&s->g, 600 * SK_MS); // less than the mover's patience
    assert_int_equal(mover->attachment.id, attachment);
    assert_int_equal(mover->totals.dropped, 0);
    if (is_away) join(s, slow, 2, true, 1);
    UNTIL(s, slow->messages == BACKLOG);
    close_site(s);
}

static void a_backlog_is_paced_though_its_node_stayed_attached(void **state)
{
    move_after_stall(false);
}

static void a_subscriber_has_time_to_return_after_a_stall(void **state)
{
    move_after_stall(true);
}

static void a_session_that_is_slower_than_its_topics_is_not_waited_for(void **state)
{
    site *s = open_with_edge();
    device *slow = &s->devices[0], *sensor = &s->devices[1];
    sk_broker *mover = &node_of(s, 3)->broker;
    join(s, slow, 2, true, 1);
    subscribe(s, slow, "edge/far", 1, 0);
    join(s, sensor, 3, false, 0);
    uint8_t payload[READING] = {0};
    for (uint32_t i = 0; i < 2 * BACKLOG; i++) {
        s->g.post = i >= BACKLOG / 2 && i < BACKLOG / 2 + 30 ? keep_writes_of_3 : NULL;
        publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/far"), sk_slice_make(payload, READING), .qos = 1});
        serve(s, sensor);
        if (i % 8 == 0) serve(s, slow);
        group_run(&s->g, 100 * SK_MS);
    }
    assert_true(mover->totals.dropped > 0);
    assert_in_range(mover->spool.messages.count, 0, 1);
    close_site(s);
}

static void a_session_that_catches_up_is_waited_for(void **state)
{
    site *s = open_with_edge();
    device *slow = &s->devices[0], *sensor = &s->devices[1];
    const sk_broker *mover = &node_of(s, 3)->broker;
    join(s, slow, 2, true, 1);
    subscribe(s, slow, "edge/far", 1, 0);
    slow->hear = hear_in_order;
    join(s, sensor, 3, false, 0);
    uint8_t payload[READING] = {0};
    sk_mqtt_publish reading = {sk_slice_text("edge/far"), sk_slice_make(payload, READING), .qos = 1};
    for (uint32_t i = 0; i < BACKLOG; i++) {
        if (mover->totals.queued_bytes > QUOTA * 15 / 16) s->g.post = keep_writes_of_3;
        publish(sensor, reading);
        payload[0]++;
        serve(s, sensor);
        group_run(&s->g, 100 * SK_MS);
    }
    s->g.post = NULL;
    for (uint32_t i = 0; i < 2 * BACKLOG; i++) {
        if (i % 3 == 0) {
            publish(sensor, reading);
            payload[0]++;
        }
        serve(s, sensor);
        serve(s, slow);
        group_run(&s->g, SK_S);
    }
    assert_int_equal(mover->totals.dropped, 0);
    assert_true(slow->messages > BACKLOG);
    close_site(s);
}

// Messages wait for a reader that is away, and leave the queues less room than a round takes. With `after_another`, the
// mover still remembers the pace of an earlier backlog.
static void move_into_full_queues(bool after_another)
{
    enum { SMALL_BACKLOG = QUOTA / 8 / READING };
    site *s = open_with_edge();
    device *reader = &s->devices[0], *sensor = &s->devices[1];
    sk_broker *mover = &node_of(s, 3)->broker;
    uint32_t sent = 0;
    join(s, reader, 2, true, 0);
    subscribe(s, reader, "edge/far", 1, 0);
    reader->hear = hear_in_order;
    drop(s, reader);
    join(s, sensor, 3, false, 0);
    for (; mover->totals.queued_bytes < QUOTA - 4 * READING; sent++) {
        if (after_another && sent == QUOTA * 5 / 8 / READING) mover->spool.backlog = true;
        send_reading(s, sensor, sent);
        UNTIL(s, !mover->spool.messages.count && !mover->spool.moving.size);
    }
    s->g.post = keep_3_from_the_log;
    for (uint32_t end = sent + SMALL_BACKLOG; sent < end; sent++) send_reading(s, sensor, sent);
    drop(s, sensor);
    sk_mqtt_detach(mover, NULL);
    s->g.post = NULL;
    UNTIL(s, mover->attachment.id);
    group_run(&s->g, 600 * SK_MS); // less than the mover's patience
    assert_int_equal(mover->totals.dropped, 0);
    join(s, reader, 2, true, 0);
    UNTIL(s, reader->messages == sent);
    close_site(s);
}

static void the_first_round_takes_only_room_that_is_free(void **state)
{
    move_into_full_queues(false);
}

static void a_round_that_an_earlier_backlog_has_left_does_not_count(void **state)
{
    move_into_full_queues(true);
}

// After a cut between all nodes, each begins a round before it sees the others'. A group has copies of its own.
static void rounds_of_all_nodes_fit_together(void **state)
{
    site *s = open_with_edge();
    device *reader = &s->devices[0];
    join(s, reader, 1, true, 0);
    subscribe(s, reader, "edge/far", 1, 0);
    subscribe(s, reader, "$share/g/edge/far", 1, 0);
    drop(s, reader);
    device *early = &s->devices[NODES + 1];
    join(s, early, 1, false, 0);
    for (uint32_t i = 0; i < QUOTA / 6 / READING; i++) send_reading(s, early, i);
    UNTIL(s, !node_of(s, 1)->broker.spool.messages.count);
    for (sk_node_id id = 1; id <= NODES; id++) group_unlink(&s->g, id, id % NODES + 1);
    for (sk_node_id id = 1; id <= NODES; id++) {
        UNTIL(s, !node_of(s, id)->broker.attachment.id);
        join(s, &s->devices[id], id, false, 0);
        for (uint32_t i = 0; i < QUOTA / 6 / READING; i++) send_reading(s, &s->devices[id], i);
    }
    for (sk_node_id id = 1; id <= NODES; id++) group_link(&s->g, id, id % NODES + 1);
    for (sk_node_id id = 1; id <= NODES; id++) UNTIL(s, node_of(s, id)->broker.attachment.id);
    group_run(&s->g, 300 * SK_MS); // less than the movers' patience
    assert_true(node_of(s, 1)->broker.totals.queued_bytes > QUOTA / 2);
    assert_int_equal(node_of(s, 1)->broker.totals.dropped, 0);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_round_is_paced),
        cmocka_unit_test(own_messages_do_not_end_the_pace),
        cmocka_unit_test(a_subscriber_has_time_to_return_after_a_cut),
        cmocka_unit_test(a_backlog_is_paced_though_its_node_stayed_attached),
        cmocka_unit_test(a_session_that_is_slower_than_its_topics_is_not_waited_for),
        cmocka_unit_test(a_session_that_catches_up_is_waited_for),
        cmocka_unit_test(a_subscriber_has_time_to_return_after_a_stall),
        cmocka_unit_test(the_first_round_takes_only_room_that_is_free),
        cmocka_unit_test(a_round_that_an_earlier_backlog_has_left_does_not_count),
        cmocka_unit_test(rounds_of_all_nodes_fit_together),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

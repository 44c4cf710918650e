// A node that moves a spool does so at the pace of the connected subscribers, and of those that its attaching has closed.
#include <stdlib.h>
#include "base/level.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/spool.h"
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

static site *open_with_edge_at(uint16_t level)
{
    site *s = open_site_at(8, level);
    connection owner = {0};
    group_connect(&s->g, 1, &owner);
    assert_string_equal(group_ask(&s->g, 1, &owner, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes"),
                        "+OK\r\n");
    group_disconnect(&s->g, 1, &owner);
    for (sk_node_id id = 1; id <= NODES; id++) UNTIL(s, node_of(s, id)->broker.merged.spaces.size);
    return s;
}

static site *open_with_edge(void)
{
    return open_with_edge_at(0);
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

// ---- Links and the registry do not wait ----

enum { SLOW, SENSOR, OTHER };
enum { NUMBERS = 1100 }; // more than one move takes

// The reply lasts until the next one.
static const char *call(site *s, const char *line)
{
    static char reply[128 * KB];
    connection owner = {0};
    group_connect(&s->g, 2, &owner);
    snprintf(reply, sizeof reply, "%s", group_ask(&s->g, 2, &owner, line));
    group_disconnect(&s->g, 2, &owner);
    if (reply[0] == '-') fail_msg("%s: %s", line, reply);
    return reply;
}

static void say(site *s, device *one, const char *topic, const char *text, bool retain)
{
    uint32_t before = one->pubacks;
    publish(one, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(text), .qos = 1, .retain = retain});
    UNTIL(s, one->pubacks > before);
}

static void say_number(site *s, uint32_t number)
{
    char text[16];
    snprintf(text, sizeof text, "#%u", number);
    say(s, &s->devices[SENSOR], "edge/n", text, false);
}

static void expect_numbers(site *s, uint32_t expected)
{
    uint32_t count = 0;
    for (const char *at = call(s, "XRANGE numbers - +"); (at = strchr(at, '#')); count++)
        assert_int_equal(strtoul(++at, NULL, 10), count);
    assert_int_equal(count, expected);
}

// The subscriber takes two messages a second.
static void crawl(site *s, uint32_t seconds)
{
    for (uint32_t i = 0; i < 2 * seconds; i++) {
        serve(s, &s->devices[SLOW]);
        group_run(&s->g, 500 * SK_MS);
    }
}

static site *open_with_slow_subscriber(uint16_t level)
{
    site *s = open_with_edge_at(level);
    call(s, "SPACE ALTER edge OPTION memory-max 8mb");
    call(s, "MQTT LINK edge/n STREAM numbers MAXLEN 10000");
    join(s, &s->devices[SLOW], 2, true, 1);
    subscribe(s, &s->devices[SLOW], "edge/far", 1, 0);
    s->devices[SLOW].hear = hear_in_order;
    return s;
}

static void cut(site *s)
{
    crawl(s, 1); // so that node 3 knows the routes
    for (sk_node_id id = 1; id < 3; id++) group_unlink(&s->g, id, 3);
    UNTIL(s, !node_of(s, 3)->broker.attachment.id);
    join(s, &s->devices[SENSOR], 3, false, 0);
}

static void cut_and_spool(site *s)
{
    cut(s);
    for (uint32_t i = 0; i < BACKLOG; i++) send_reading(s, &s->devices[SENSOR], i);
}

static void heal(site *s)
{
    drop(s, &s->devices[SENSOR]);
    s->devices[SENSOR].node = 0;
    for (sk_node_id id = 1; id < 3; id++) group_link(&s->g, id, 3);
}

static void drain(site *s)
{
    assert_true(node_of(s, 3)->broker.spool.messages.count > BACKLOG / 8);
    UNTIL(s, s->devices[SLOW].messages == BACKLOG && !node_of(s, 3)->broker.spool.messages.count);
    crawl(s, 3);
    assert_int_equal(node_of(s, 2)->broker.totals.dropped, 0);
    assert_int_equal(sk_mqtt_count(node_of(s, 2)->broker.keyspace, SK_MQTT_KEY(AHEAD)), 0);
}

static site *spool_numbers(uint16_t level)
{
    site *s = open_with_slow_subscriber(level);
    cut_and_spool(s);
    for (uint32_t i = 0; i < NUMBERS; i++) say_number(s, i);
    heal(s);
    return s;
}

static void finish_numbers(site *s, uint32_t count)
{
    drain(s);
    expect_numbers(s, count);
    close_site(s);
}

static void links_do_not_wait_for_a_slow_subscriber(void **state)
{
    site *s = spool_numbers(0);
    const sk_broker *mover = &node_of(s, 3)->broker;
    crawl(s, 3);
    expect_numbers(s, NUMBERS);
    assert_true(sk_mqtt_spool_deadline(mover) > s->g.now);
    join(s, &s->devices[SENSOR], 3, false, 0);
    say_number(s, NUMBERS);
    group_run(&s->g, 50 * SK_MS);
    expect_numbers(s, NUMBERS + 1);
    assert_int_equal(sk_mqtt_count(mover->keyspace, SK_MQTT_KEY(AHEAD)), 1);
    finish_numbers(s, NUMBERS + 1);
}

static void nothing_goes_ahead_at_level_5(void **state)
{
    site *s = spool_numbers(SK_LEVEL_5);
    crawl(s, 3);
    expect_numbers(s, 0);
    finish_numbers(s, NUMBERS);
}

static void lost_steps_go_ahead_again(void **state)
{
    site *s = spool_numbers(0);
    sk_broker *mover = &node_of(s, 3)->broker;
    GROUP_UNTIL(&s->g, mover->spool.ahead.batch);
    s->g.post = keep_3_from_the_log;
    GROUP_UNTIL(&s->g, !mover->spool.ahead.has_more);
    sk_mqtt_log_add(&node_of(s, 1)->broker, SK_MQTT_RECORD(STEP_EXPEL, .attachment = mover->attachment.id));
    GROUP_UNTIL(&s->g, !mover->attachment.id);
    s->g.post = NULL;
    crawl(s, 4);
    expect_numbers(s, NUMBERS);
    finish_numbers(s, NUMBERS);
}

static void another_node_goes_on_where_the_origin_has_died(void **state)
{
    site *s = spool_numbers(0);
    GROUP_UNTIL(&s->g, node_of(s, 3)->broker.spool.ahead.batch);
    s->g.post = keep_3_from_the_log;
    crawl(s, 2);
    assert_in_range(strtoul(call(s, "XLEN numbers") + 1, NULL, 10), 1, NUMBERS - 1);
    group_stop(&s->g, 3);
    s->g.post = NULL;
    crawl(s, 6);
    expect_numbers(s, NUMBERS);
    group_start(&s->g, 3);
    heal(s);
    crawl(s, 3);
    finish_numbers(s, NUMBERS);
}

static void gaps_in_the_numbers_repeat_nothing(void **state)
{
    site *s = open_with_slow_subscriber(0);
    cut_and_spool(s);
    for (uint32_t i = 0; i < 100; i++) {
        node_of(s, 3)->broker.spool.last++; // as a write that the space refuses does
        say_number(s, i);
    }
    heal(s);
    crawl(s, 3);
    expect_numbers(s, 100);
    finish_numbers(s, 100);
}

static void waiting_rows_hold_back_what_goes_ahead(void **state)
{
    site *s = open_with_slow_subscriber(0);
    call(s, "MQTT LINK edge/far STREAM blocked MAXLEN 1");
    cut_and_spool(s);
    call(s, "SPACE ALTER default OPTION memory-max 4mb");
    crawl(s, 1);
    call(s, "SETRANGE filler 1200000 x");
    call(s, "SPACE ALTER default OPTION memory-max 1mb"); // so it is full
    heal(s);
    crawl(s, 3);
    const sk_broker *mover = &node_of(s, 3)->broker;
    assert_in_range(mover->totals.waiting_bytes, QUOTA, QUOTA * 3 / 2);
    assert_true(sk_mqtt_spool_deadline(mover) > s->g.now);
    call(s, "DEL filler");
    finish_numbers(s, 0);
}

static site *open_with_device(void)
{
    site *s = open_with_slow_subscriber(0);
    device *other = &s->devices[OTHER];
    call(s, "DEVICE ADOPT HOMEASSISTANT");
    join(s, other, 2, false, 0);
    say(s, other, "homeassistant/sensor/a/t/config",
        "{\"dev\":{\"ids\":[\"a\"]},\"stat_t\":\"edge/a\",\"avty_t\":\"edge/state\"}", true);
    return s;
}

// The backlog ends with a retained state. With `loses`, the other side of the cut has retained a later one.
static void tell_registry(bool loses)
{
    site *s = open_with_device();
    device *other = &s->devices[OTHER];
    call(s, loses ? "MQTT PUBLISH edge/state offline" : "MQTT PUBLISH edge/state offline RETAIN");
    crawl(s, 1);
    assert_non_null(strstr(call(s, "DEVICE GET a"), "\nlost\r"));
    cut_and_spool(s);
    say(s, &s->devices[SENSOR], "edge/state", loses ? "offline" : "online", true);
    crawl(s, 1);
    if (loses) say(s, other, "edge/state", "online", true);
    heal(s);
    crawl(s, 5);
    assert_non_null(strstr(call(s, "DEVICE GET a"), "\nonline\r"));
    drain(s);
    assert_non_null(strstr(call(s, "DEVICE GET a"), "\nonline\r"));
    close_site(s);
}

static void the_registry_does_not_wait(void **state)
{
    tell_registry(false);
}

static void the_registry_does_not_stay_on_a_state_that_has_lost(void **state)
{
    tell_registry(true);
}

static void expect_online(site *s)
{
    assert_non_null(strstr(call(s, "DEVICE GET a"), "\nonline\r"));
}

// MQTT PUBLISH takes the way of a will. Another node restates, since the origin dies between the two halves.
static void a_will_that_was_replaced_does_not_come_back(void **state)
{
    site *s = open_with_device();
    device *sensor = &s->devices[SENSOR];
    cut(s);
    for (uint32_t i = 0; i < BACKLOG; i++) {
        sensor->pubacks = i;
        send_reading(s, sensor, i);
        if (i < BACKLOG / 2) say(s, sensor, "edge/state", "online", true);
    }
    heal(s);
    crawl(s, 3);
    call(s, "MQTT PUBLISH edge/state offline RETAIN");
    crawl(s, 1);
    join(s, sensor, 3, false, 0);
    say(s, sensor, "edge/state", "online", true);
    drop(s, sensor);
    sensor->node = 0;
    crawl(s, 1);
    expect_online(s);
    group_stop(&s->g, 3);
    crawl(s, 20);
    UNTIL(s, s->devices[SLOW].messages == BACKLOG);
    crawl(s, 3);
    expect_online(s);
    close_site(s);
}

static void hear_state(device *self, const sk_mqtt_publish *message)
{
    self->messages = message->payload.data[0];
}

static void a_clean_session_ends_on_the_last_retained_message(void **state)
{
    for (int is_paced = 0; is_paced < 2; is_paced++) {
        site *s = open_with_slow_subscriber(is_paced ? 0 : SK_LEVEL_5);
        device *valve = &s->devices[OTHER];
        call(s, "MQTT PUBLISH edge/valve a RETAIN");
        join(s, valve, 2, false, 0);
        valve->hear = hear_state;
        subscribe(s, valve, "edge/valve", 0, 0);
        if (is_paced) cut_and_spool(s);
        else cut(s);
        say(s, &s->devices[SENSOR], "edge/valve", "b", true);
        say(s, &s->devices[SENSOR], "edge/valve", "c", true);
        heal(s);
        crawl(s, 3);
        serve(s, valve);
        assert_int_equal(valve->messages, 'c');
        subscribe(s, valve, "edge/valve/#", 0, 0);
        crawl(s, 1);
        serve(s, valve);
        assert_int_equal(valve->messages, 'c');
        if (is_paced) drain(s);
        serve(s, valve);
        assert_int_equal(valve->messages, 'c');
        close_site(s);
    }
}

static void a_state_that_loses_in_the_first_round_is_put_right_at_once(void **state)
{
    site *s = open_with_device();
    cut(s);
    say(s, &s->devices[SENSOR], "edge/state", "offline", true);
    s->devices[SENSOR].pubacks = 0;
    for (uint32_t i = 0; i < BACKLOG; i++) send_reading(s, &s->devices[SENSOR], i);
    crawl(s, 1);
    say(s, &s->devices[OTHER], "edge/state", "online", true);
    heal(s);
    crawl(s, 5);
    expect_online(s);
    uint64_t batch = node_of(s, 3)->broker.restate_ahead.batch;
    crawl(s, 3);
    drain(s);
    assert_int_equal(node_of(s, 3)->broker.restate_ahead.batch, batch);
    expect_online(s);
    close_site(s);
}

// Nobody would move the node's spool if its attachment stayed and were the oldest.
static void a_stalled_node_is_expelled_though_it_awaits_an_entry(void **state)
{
    site *s = open_with_edge();
    sk_broker *stalled = &node_of(s, 3)->broker;
    stalled->attachment.controlling = true; // as after it has led, and expelled another
    sk_engine_of(stalled->home)->backlog.halted = true;
    join(s, &s->devices[0], 1, true, 0);
    UNTIL(s, stalled->stall.stalled);
    UNTIL(s, node_of(s, 1)->broker.peers.count == 1);
    close_site(s);
}

static enum post lose_proposals_of_3(group *g, const letter *l)
{
    return l->from == 3 && l->frame.kind == SK_FRAME_FORWARD ? POST_LOSE : POST_DELIVER;
}

// Node 3 loses its attachment, and neither its proposals nor the log grow afterwards. It serves again once it applies.
static void expel_and_heal(site *s)
{
    sk_broker *sound = &node_of(s, 2)->broker, *stalled = &node_of(s, 3)->broker;
    sk_engine *engine = sk_engine_of(stalled->home);
    UNTIL(s, sound->peers.count == 1);
    group_run(&s->g, 10 * SK_S);
    uint64_t applied = sound->home->applied, proposals = engine->pending.proposals.sent.count;
    group_run(&s->g, 60 * SK_S);
    assert_int_equal(sound->peers.count, 1);
    assert_int_equal(sound->home->applied, applied);
    assert_int_equal(engine->pending.proposals.sent.count, proposals);

    engine->backlog.halted = s->g.nodes[3].disk_stopped = stalled->attachment.controlling = false;
    UNTIL(s, sound->peers.count == 2 && sk_mqtt_is_ready(stalled));
    join(s, &s->devices[1], 3, true, 0);
    close_site(s);
}

static void an_expulsion_outlasts_its_loss(void **state)
{
    site *s = open_with_edge();
    sk_broker *stalled = &node_of(s, 3)->broker;
    stalled->attachment.controlling = sk_engine_of(stalled->home)->backlog.halted = true;
    s->g.post = lose_proposals_of_3;
    join(s, &s->devices[0], 1, true, 0);
    UNTIL(s, stalled->stall.stalled);
    group_run(&s->g, 3 * stalled->env->config.request_timeout);
    s->g.post = NULL;
    expel_and_heal(s);
}

static void a_detached_node_is_expelled_though_it_awaits_an_entry(void **state)
{
    site *s = open_with_edge();
    sk_broker *stalled = &node_of(s, 3)->broker;
    stalled->attachment.controlling = sk_engine_of(stalled->home)->backlog.halted = true;
    sk_mqtt_detach(stalled, NULL); // as for lack of a leader
    expel_and_heal(s);
}

static void an_attachment_that_its_node_cannot_apply_ends(void **state)
{
    site *s = open_with_edge();
    sk_broker *stalled = &node_of(s, 3)->broker;
    s->g.nodes[3].disk_stopped = sk_engine_of(stalled->home)->backlog.halted = true;
    sk_mqtt_detach(stalled, NULL);
    UNTIL(s, stalled->stall.stalled);
    expel_and_heal(s);
}

// Its disk works, so it takes messages as if it were cut off. Its attachment is the oldest once the others have new ones.
static void an_unapplied_attachment_holds_up_no_spool(void **state)
{
    site *s = open_with_slow_subscriber(0);
    sk_broker *behind = &node_of(s, 3)->broker;
    crawl(s, 1);
    sk_engine_of(behind->home)->backlog.halted = true;
    for (sk_node_id id = 3; id; id--) {
        sk_mqtt_detach(&node_of(s, id)->broker, NULL);
        group_run(&s->g, SK_S);
    }
    join(s, &s->devices[SENSOR], 3, false, 0);
    say_number(s, 0);
    group_run(&s->g, 60 * SK_S);
    assert_false(behind->stall.stalled);
    expect_numbers(s, 1);
    expel_and_heal(s);
}

static void start_3_alone(site *s, int wall_error_ms)
{
    sk_engine_of(group_space(&s->g, 3))->snapshot_wanted = true; // so that it still knows what was logged
    group_run(&s->g, 3 * SK_S);
    group_stop(&s->g, 3);
    group_run(&s->g, 60 * SK_S);
    s->g.nodes[3].wall_error_ms = wall_error_ms;
    group_start(&s->g, 3);
    for (sk_node_id id = 1; id < 3; id++) group_unlink(&s->g, id, 3);
    group_run(&s->g, 5 * SK_S);
    join(s, &s->devices[SENSOR], 3, false, 0);
}

// Node 3 starts alone with an old date. The log gets its messages with their true times, but the space keeps the old ones.
static void a_clean_session_ends_on_the_last_message_of_a_lone_start(void **state)
{
    site *s = open_with_edge();
    device *valve = &s->devices[OTHER];
    call(s, "MQTT PUBLISH edge/valve a RETAIN");
    join(s, valve, 2, false, 0);
    valve->hear = hear_state;
    subscribe(s, valve, "edge/valve", 0, 0);
    group_run(&s->g, SK_S);
    start_3_alone(s, -3600 * 1000);
    say(s, &s->devices[SENSOR], "edge/valve", "b", true);
    say(s, &s->devices[SENSOR], "edge/valve", "c", true);
    heal(s);
    crawl(s, 20);
    serve(s, valve);
    assert_non_null(strstr(call(s, "MQTT GET edge/valve"), "\nc\r"));
    assert_int_equal(valve->messages, 'c');
    close_site(s);
}

static enum post keep_edge_from_2(group *g, const letter *l)
{
    bool is_edge = l->frame.kind == SK_FRAME_PROTOCOL && l->frame.space != SK_SPACE_DEFAULT;
    return l->to == 2 && is_edge ? POST_LOSE : POST_DELIVER;
}

static void a_lagging_replica_brings_back_no_message_of_an_earlier_lone_start(void **state)
{
    site *s = open_with_edge();
    device *valve = &s->devices[OTHER];
    join(s, valve, 2, false, 0);
    valve->hear = hear_state;
    subscribe(s, valve, "edge/valve", 0, 0);
    start_3_alone(s, 0);
    say(s, &s->devices[SENSOR], "edge/valve", "a", true);
    heal(s);
    crawl(s, 20);
    call(s, "MQTT PUBLISH edge/valve b RETAIN");
    crawl(s, 2);
    start_3_alone(s, 0);
    say(s, &s->devices[SENSOR], "edge/valve", "c", true);
    heal(s);
    s->g.post = keep_edge_from_2;
    crawl(s, 20);
    serve(s, valve);
    assert_int_equal(valve->messages, 'c');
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
        cmocka_unit_test(links_do_not_wait_for_a_slow_subscriber),
        cmocka_unit_test(nothing_goes_ahead_at_level_5),
        cmocka_unit_test(lost_steps_go_ahead_again),
        cmocka_unit_test(another_node_goes_on_where_the_origin_has_died),
        cmocka_unit_test(gaps_in_the_numbers_repeat_nothing),
        cmocka_unit_test(waiting_rows_hold_back_what_goes_ahead),
        cmocka_unit_test(the_registry_does_not_wait),
        cmocka_unit_test(the_registry_does_not_stay_on_a_state_that_has_lost),
        cmocka_unit_test(a_will_that_was_replaced_does_not_come_back),
        cmocka_unit_test(a_clean_session_ends_on_the_last_retained_message),
        cmocka_unit_test(a_state_that_loses_in_the_first_round_is_put_right_at_once),
        cmocka_unit_test(a_stalled_node_is_expelled_though_it_awaits_an_entry),
        cmocka_unit_test(an_expulsion_outlasts_its_loss),
        cmocka_unit_test(a_detached_node_is_expelled_though_it_awaits_an_entry),
        cmocka_unit_test(an_attachment_that_its_node_cannot_apply_ends),
        cmocka_unit_test(an_unapplied_attachment_holds_up_no_spool),
        cmocka_unit_test(a_clean_session_ends_on_the_last_message_of_a_lone_start),
        cmocka_unit_test(a_lagging_replica_brings_back_no_message_of_an_earlier_lone_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

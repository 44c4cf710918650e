// A node that attaches again must not deliver the batches that were sent to its former attachment, and the others
// must deliver what that attachment has sent. One that stays behind must not keep a new client waiting.
#include "protocol/raft/message.h"
#include "test/support/mqtt_site.h"

// Node 2 cannot attach, and misses the batch that the next one has to wait for.
static enum post hinder_2(group *g, const letter *l)
{
    if (l->to == 2 && l->frame.kind == SK_FRAME_MQTT_BATCH && !g->seen[2]++) return POST_LOSE;
    return l->from == 2 && l->frame.space == SK_SPACE_DEFAULT ? POST_KEEP : POST_DELIVER;
}

static void hear_ascending(device *self, const sk_mqtt_publish *message)
{
    assert_true(number_in(message) > self->heard[0]);
    self->heard[0] = number_in(message);
}

static void an_old_batch_does_not_follow_newer_messages(void **state)
{
    site *s = open_site(8);
    device *sensor = &s->devices[0], *reader = &s->devices[1];
    sk_broker *second = &node_of(s, 2)->broker;
    join(s, sensor, 1, false, 0);
    s->g.post = hinder_2;
    sk_mqtt_detach(second, NULL);
    publish_number(sensor, "t", 1, 1, false);
    UNTIL(s, s->g.seen[2]);
    publish_number(sensor, "t", 2, 1, false);
    UNTIL(s, sensor->pubacks == 2);
    assert_false(sk_list_empty(&second->peers.frames));

    s->g.post = NULL;
    group_release(&s->g);
    UNTIL(s, sk_mqtt_is_ready(second));
    join(s, reader, 2, false, 0);
    subscribe(s, reader, "t", 1, 0);
    reader->hear = hear_ascending;
    for (uint32_t number = 3; number <= 4; number++) {
        join(s, sensor, number == 3 ? 3 : 1, false, 0);
        publish_number(sensor, "t", number, 1, false);
        UNTIL(s, reader->heard[0] == number);
    }
    close_site(s);
}

static sk_node_id laggard;

static enum post hinder_laggard(group *g, const letter *l)
{
    if (l->to != laggard || l->frame.space != SK_SPACE_DEFAULT) return POST_DELIVER;
    return l->frame.kind == SK_FRAME_MQTT_BATCH ? POST_LOSE : POST_KEEP;
}

static void attach_again(site *s, sk_node_id node)
{
    sk_mqtt_detach(&node_of(s, node)->broker, NULL);
    UNTIL(s, sk_mqtt_is_ready(&node_of(s, node)->broker));
}

static void a_node_that_catches_up_delivers_for_an_attachment_that_has_ended(void **state)
{
    site *s = open_site(8);
    device *sensor = &s->devices[0], *reader = &s->devices[1];
    laggard = group_leader(&s->g) % NODES + 1;
    sk_node_id origin = laggard % NODES + 1;
    join(s, reader, laggard, false, 0);
    subscribe(s, reader, "t", 1, 0);
    reader->hear = hear_ascending;
    s->g.post = hinder_laggard;
    attach_again(s, origin);
    join(s, sensor, origin, false, 0);
    publish_number(sensor, "t", 1, 1, false);
    UNTIL(s, sensor->pubacks == 1);
    attach_again(s, origin);

    s->g.post = NULL;
    group_release(&s->g);
    UNTIL(s, reader->heard[0] == 1);
    assert_int_equal(node_of(s, laggard)->broker.peers.count, NODES - 1);
    close_site(s);
}

static enum post fail_reads(group *g, const letter *l)
{
    bool is_protocol = l->frame.space == SK_SPACE_DEFAULT && l->frame.kind == SK_FRAME_PROTOCOL;
    return is_protocol && l->frame.payload.data[0] == SK_RAFT_READ_ANSWER ? POST_LOSE : POST_DELIVER;
}

static void a_node_whose_reads_keep_failing_refuses_a_client(void **state)
{
    site *s = open_site(8);
    device *sensor = &s->devices[0];
    sk_node_id follower = group_leader(&s->g) % NODES + 1;
    s->g.post = fail_reads;
    dial(s, sensor, follower, (sk_mqtt_connect){.clean_start = true});
    UNTIL(s, node_of(s, follower)->broker.counts.refused);
    assert_false(sensor->accepted);

    s->g.post = NULL;
    join(s, sensor, follower, false, 0);
    close_site(s);
}

static sk_node_id laggard;

static enum post delay_the_log(group *g, const letter *l)
{
    bool is_protocol = l->frame.space == SK_SPACE_DEFAULT && l->frame.kind == SK_FRAME_PROTOCOL;
    return is_protocol && l->to == laggard ? POST_KEEP : POST_DELIVER;
}

// The laggard gets one frame of the log every 100 ms, while the others write faster.
static void lag(site *s, connection *writer, sk_ns time)
{
    sk_node_id leader = laggard % NODES + 1;
    for (sk_ns ms = 0; ms < time / SK_MS; ms++) {
        if (ms % 10 == 0) group_send(&s->g, leader, writer, "INCR n");
        if (ms % 100 == 0 && s->g.kept.count) {
            letter *first = sk_ring_at(&s->g.kept, 0);
            group_receive(&s->g, first);
            sk_buffer_deinit(&first->bytes);
            sk_ring_pop_front(&s->g.kept, 1);
        }
        step(s);
    }
}

static void a_node_that_stays_behind_refuses_every_client(void **state)
{
    site *s = open_site(8);
    connection writer = {0};
    sk_node_id leader = group_leader(&s->g);
    laggard = (leader + 1) % NODES + 1;
    const sk_broker *broker = &node_of(s, laggard)->broker;
    group_connect(&s->g, leader, &writer);
    s->g.post = delay_the_log;
    lag(s, &writer, 3 * SK_S);
    dial(s, &s->devices[0], laggard, (sk_mqtt_connect){.session_expiry_s = 3600});
    dial(s, &s->devices[1], laggard,
         (sk_mqtt_connect){.clean_start = true, .has_will = true, .will.topic = sk_slice_text("will")});
    // The login of an unknown device waits for a read.
    dial(s, &s->devices[2], laggard,
         (sk_mqtt_connect){.clean_start = true,
                           .has_user = true,
                           .has_password = true,
                           .user = sk_slice_text("newcomer"),
                           .password = sk_slice_text("0123456789abcdef0123456789abcdef")});
    lag(s, &writer, 9 * SK_S);
    assert_int_equal(broker->counts.refused, 0);
    lag(s, &writer, 3 * SK_S);
    assert_int_equal(broker->counts.detachments, 0);
    assert_int_equal(broker->counts.connections, 0);
    assert_int_equal(broker->counts.refused, 3);

    join(s, &s->devices[0], leader, true, 0);
    s->g.post = NULL;
    group_release(&s->g);
    join(s, &s->devices[1], laggard, true, 0);
    assert_int_equal(s->devices[0].closed, 0);
    group_disconnect(&s->g, leader, &writer);
    close_site(s);
}

static void a_leader_with_slow_disks_refuses_nobody(void **state)
{
    site *s = open_site(8);
    sk_node_id leader = group_leader(&s->g);
    const sk_broker *broker = &node_of(s, leader)->broker;
    for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].disk_stopped = true;
    dial(s, &s->devices[0], leader, (sk_mqtt_connect){.session_expiry_s = 3600});
    run_site(s, 12 * SK_S);
    assert_true(sk_space_leads(broker->home));
    assert_int_equal(broker->counts.refused + broker->counts.connections, 0);
    for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].disk_stopped = false;
    UNTIL(s, broker->counts.connections == 1);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_old_batch_does_not_follow_newer_messages),
        cmocka_unit_test(a_node_that_catches_up_delivers_for_an_attachment_that_has_ended),
        cmocka_unit_test(a_node_whose_reads_keep_failing_refuses_a_client),
        cmocka_unit_test(a_node_that_stays_behind_refuses_every_client),
        cmocka_unit_test(a_leader_with_slow_disks_refuses_nobody)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

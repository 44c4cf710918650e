// Publish and subscribe on three nodes.
#include "test/support/talk.h"

static void subscribe_everywhere(talk *t, const char *line)
{
    for (int who = ALSO1; who <= ALSO3; who++) talk_ask(t, who, line);
    talk_run(t, 5);
}

static void messages_need_no_disk_and_have_one_order(void **state)
{
    talk *t = *state;
    subscribe_everywhere(t, "SUBSCRIBE c");
    for (sk_node_id id = 1; id <= 3; id++) t->g.nodes[id].disk_stopped = true;
    talk_send(t, AT3, "PUBLISH c x\r\nPUBLISH c y");
    talk_send(t, AT1, "PUBLISH c w");
    HEARS(AT3, "3 3");
    for (int who = ALSO1; who <= ALSO3; who++) HEARS(who, "message c w message c x message c y");
}

static void messages_keep_their_place_among_entries(void **state)
{
    talk *t = *state;
    subscribe_everywhere(t, "SUBSCRIBE c");
    talk_send(t, AT2, "SET k v\r\nPUBLISH c 1");
    talk_turn(t);
    talk_send(t, AT1, "PUBLISH c 2\r\nMULTI\r\nPUBLISH c 3\r\nEXEC");
    HEARS(AT2, "OK 3");
    HEARS(AT1, "3 OK QUEUED 3");
    for (int who = ALSO1; who <= ALSO3; who++) HEARS(who, "message c 1 message c 2 message c 3");
}

static void counts_are_of_all_linked_nodes(void **state)
{
    talk *t = *state;
    subscribe_everywhere(t, "SUBSCRIBE c\r\nPSUBSCRIBE c*\r\nSSUBSCRIBE s");
    ASK(AT1, "PUBSUB NUMSUB c s\r\nPUBSUB NUMPAT\r\nPUBSUB CHANNELS\r\nPUBSUB SHARDCHANNELS", "c 3 s 0 1 c s");
    group_unlink(&t->g, 1, 3);
    ASK(AT1, "PUBLISH c lost\r\nSPUBLISH s lost", "4 2");
    group_link(&t->g, 1, 3);
    talk_hang_up(t, ALSO2);
    talk_run(t, 5);
    ASK(AT1, "SPUBLISH s x", "2");
    HEARS(ALSO3, "smessage s x");
    COUNTS(AT3, "pubsub_missed_messages:2");
}

static void an_entry_that_is_rolled_back_sends_nothing(void **state)
{
    talk *t = *state;
    ASK(AT1, "CONFIG SET notify-keyspace-events KA", "OK");
    talk_ask(t, ALSO1, "PSUBSCRIBE *");
    talk_send(t, AT1, "SET lost v\r\nPUBLISH c lost");
    group_unlink(&t->g, 1, 2);
    group_unlink(&t->g, 1, 3);
    talk_run(t, 4000);
    ASK(AT2, "SET kept v", "OK");
    group_link(&t->g, 1, 2);
    group_link(&t->g, 1, 3);
    talk_run(t, 2000);
    HEARS(ALSO1, "pmessage * __keyspace@0__:kept set");
}

static void a_restart_does_not_repeat_messages(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET k v\r\nPUBLISH c old", "OK 0");
    talk_run(t, 200);
    talk_stop(t, 3);
    group_start(&t->g, 3);
    talk_connect(t, 3);
    ASK(AT3, "SUBSCRIBE c", "subscribe c 1");
    talk_run(t, 2000);
    ASK(AT1, "SET k v\r\nPUBLISH c new", "OK 1");
    HEARS(AT3, "message c new");
}

static void a_key_expires_once_for_each_subscriber(void **state)
{
    talk *t = *state;
    subscribe_everywhere(t, "CONFIG SET notify-keyspace-events Ex\r\nSUBSCRIBE __keyevent@0__:expired");
    ASK(AT2, "SET k v PX 100", "OK");
    HEARS(ALSO3, "");
    talk_run(t, 1500);
    for (int who = ALSO1; who <= ALSO3; who++) HEARS(who, "message __keyevent@0__:expired k");
}

static void a_slow_subscriber_is_cut_off_with_the_reason(void **state)
{
    talk *t = *state;
    subscribe_everywhere(t, "SUBSCRIBE c");
    t->list[ALSO2].deaf = true;
    char line[20000] = "PUBLISH c ";
    memset(line + 10, 'x', sizeof line - 11);
    for (int i = 0; i < 3; i++) ASK(AT1, line, "3");
    talk_run(t, 5);
    assert_null(t->list[ALSO2].client);
    assert_non_null(strstr(talk_heard(t, ALSO2), "xx -ERR this subscriber reads too slowly"));
    assert_true(strlen(talk_heard(t, ALSO3)) > 3 * (sizeof line - 11));
    COUNTS(AT2, "pubsub_slow_subscribers:1\r\npubsub_dropped_messages:1");
}

static void a_costly_pattern_is_cut_off_and_plain_ones_are_not(void **state)
{
    talk *t = *state;
    talk_ask(t, ALSO2, "PSUBSCRIBE *aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa1");
    talk_ask(t, AT2, "PSUBSCRIBE a* *z *aa1");
    talk_run(t, 50);
    char line[5000] = "PUBLISH ";
    memset(line + 8, 'a', sizeof line - 8);
    strcpy(line + sizeof line - 4, "z m");
    ASK(AT1, line, "2");
    talk_run(t, 5);
    talk_begins(talk_heard(t, ALSO2), "-ERR this subscriber has a pattern that takes too long");
    assert_null(t->list[ALSO2].client);
    assert_non_null(strstr(talk_heard(t, AT2), "az m pmessage a* aa"));
    assert_non_null(t->list[AT2].client);
}

// Names like "*0012x", each of which takes some steps for each byte of a channel.
static void subscribe_many(talk *t, int who, const char *command, const char *before, int count)
{
    sk_buffer line = {0};
    for (int i = 0; i < count; i++) {
        sk_buffer_clear(&line);
        sk_buffer_printf(&line, "%s %s%04dx%c", command, before, i, 0);
        talk_ask(t, who, (const char *)line.data);
    }
    sk_buffer_deinit(&line);
    talk_run(t, 20);
}

static sk_subscribers *subscribers_at(talk *t, sk_node_id id)
{
    return &t->g.nodes[id].w.node->notifier.subscribers;
}

#define FIFTY_MESSAGES "EVAL \"for i = 1, 50 do redis.call('PUBLISH', 'c0299x', i) end\" 0"

static void patterns_delay_messages_and_nothing_else(void **state)
{
    talk *t = *state;
    subscribe_many(t, ALSO2, "PSUBSCRIBE", "*", 300);
    talk_ask(t, AT2, "SUBSCRIBE c0299x");
    t->g.nodes[2].w.node->env.config.turn_work_max = 10; // less than one message takes
    ASK(AT1, FIFTY_MESSAGES, "nil");
    ASK(AT1, "INCR n", "1");
    talk_run(t, 10);
    assert_int_equal(group_facts(&t->g, 2).keys, 1);
    assert_true(subscribers_at(t, 2)->late.size > 0);
    for (int ms = 0; ms < 1000; ms++) {
        talk_turn(t);
        assert_in_range(subscribers_at(t, 2)->steps, 0, 4 * 10 * SK_AUDIENCE_STEPS_OF_UNIT + 100);
    }
    sk_buffer wanted = {0};
    for (int who = AT2; who <= ALSO2; who += 3) {
        sk_buffer_clear(&wanted);
        for (int i = 1; i <= 50; i++)
            sk_buffer_printf(&wanted, " %s c0299x %d", who == AT2 ? "message" : "pmessage *0299x", i);
        sk_buffer_append_byte(&wanted, 0);
        assert_string_equal(talk_heard(t, who), (const char *)wanted.data + 1);
    }
    sk_buffer_deinit(&wanted);
    assert_null(subscribers_at(t, 2)->late.data);
    // Counting the receivers is the script's work.
    talk_begins(talk_ask(t, AT1, "EVAL \"for i = 1, 200 do redis.call('PUBLISH', ('c'):rep(400), i) end\" 0"),
                "-ERR too much work");
}

static void whoever_makes_messages_pile_up_is_cut_off(void **state)
{
    talk *t = *state;
    subscribe_many(t, ALSO2, "PSUBSCRIBE", "*", 300);
    talk_ask(t, AT2, "PSUBSCRIBE c*");
    t->g.nodes[2].w.node->env.config.turn_work_max = 10;
    t->g.nodes[2].w.node->env.config.clients_memory_max = 400 * 1000;
    t->g.nodes[2].w.node->env.config.client_output_max = 400 * 1000;
    ASK(AT1, "EVAL \"for i = 1, 60 do redis.call('PUBLISH', 'c', ('m'):rep(1000) .. i) end\" 0", "nil");
    bool last = false;
    for (int ms = 0; ms < 500; ms++) {
        talk_turn(t);
        last |= strstr(talk_heard(t, AT2), "m60") != NULL;
    }
    talk_begins(talk_heard(t, ALSO2), "-ERR this subscriber has most of the patterns");
    assert_true(last);
    assert_non_null(t->list[AT2].client);
}

static void a_list_of_channels_has_a_bound(void **state)
{
    talk *t = *state;
    char name[2001] = "", line[1100] = "PUBSUB CHANNELS *";
    memset(name, 'a', sizeof name - 1);
    subscribe_many(t, ALSO1, "SUBSCRIBE", name, 40);
    memset(line + strlen(line), 'a', 1000);
    line[strlen(line)] = 'b';
    talk_begins(talk_ask(t, AT1, line), "-ERR matching this pattern takes more than 33554432 steps");
    assert_int_equal(strlen(talk_ask(t, AT1, "PUBSUB CHANNELS *0007x")), 2005);
    talk_begins(talk_ask(t, AT1, "EVAL \"for i = 1, 1e5 do redis.call('PUBSUB', 'CHANNELS', '*aaaab') end\" 0"),
                "-ERR too much work");
}

static enum post keep_from_1_to_3(group *g, const letter *l)
{
    return l->from == 1 && l->to == 3 ? POST_KEEP : POST_DELIVER;
}

static void delay_node_1(talk *t, const char *create)
{
    ASK(AT1, create, "OK");
    talk_run(t, 1000);
    subscribe_everywhere(t, "SUBSCRIBE m/c");
    t->g.post = keep_from_1_to_3;
}

static void ask_and_reply(talk *t)
{
    ASK(AT1, "PUBLISH m/c question", "3");
    HEARS(ALSO2, "message m/c question");
    ASK(AT2, "PUBLISH m/c reply", "3");
    HEARS(ALSO2, "message m/c reply");
}

static void crdt_messages_come_as_they_arrive(void **state)
{
    talk *t = *state;
    delay_node_1(t, "SPACE CREATE m PREFIX m/ PROTOCOL crdt");
    ask_and_reply(t);
    HEARS(ALSO3, "message m/c reply");
    group_release(&t->g);
    HEARS(ALSO3, "message m/c question");
}

static void causal_messages_wait_for_earlier_ones_but_not_for_ever(void **state)
{
    talk *t = *state;
    delay_node_1(t, "SPACE CREATE m PREFIX m/ PROTOCOL causal");
    ask_and_reply(t);
    HEARS(ALSO3, "");
    group_release(&t->g);
    HEARS(ALSO3, "message m/c question message m/c reply");
    ask_and_reply(t);
    talk_run(t, 600);
    group_release(&t->g);
    HEARS(ALSO3, "message m/c reply");
    COUNTS(AT3, "pubsub_missed_messages:1");
}

static void causal_messages_wait_for_writes(void **state)
{
    talk *t = *state;
    delay_node_1(t, "SPACE CREATE m PREFIX m/ PROTOCOL causal");
    ASK(AT1, "SET m/k v", "OK");
    talk_run(t, 20);
    ASK(AT2, "GET m/k\r\nPUBLISH m/c look", "v 3");
    HEARS(ALSO3, "");
    group_release(&t->g);
    HEARS(ALSO3, "message m/c look");
    ASK(AT3, "GET m/k", "v");
}

static void malformed_frames_do_no_harm(void **state)
{
    talk *t = *state;
    subscribe_everywhere(t, "PSUBSCRIBE *");
    sk_prng prng;
    sk_prng_init(&prng, 1);
    sk_buffer bytes = {0};
    for (int i = 0; i < 6000; i++) {
        sk_buffer_clear(&bytes);
        for (uint64_t left = sk_prng_below(&prng, 14); left; left--)
            sk_buffer_append_byte(&bytes, (uint8_t)sk_prng_below(&prng, i % 5 ? 4 : 256));
        group_inject(&t->g, 3, 1 + (sk_node_id)i % 2, (enum sk_frame_kind)(SK_FRAME_PUBLISH + i % 3), &bytes);
    }
    sk_buffer_deinit(&bytes);
    talk_ask(t, AT2, "PUBSUB CHANNELS\r\nPUBLISH c x");
    ASK(AT2, "INCR n", "1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(messages_need_no_disk_and_have_one_order),
        TALK_TEST(messages_keep_their_place_among_entries),
        TALK_TEST(counts_are_of_all_linked_nodes),
        TALK_TEST(an_entry_that_is_rolled_back_sends_nothing),
        TALK_TEST(a_restart_does_not_repeat_messages),
        TALK_TEST(a_key_expires_once_for_each_subscriber),
        TALK_TEST(a_slow_subscriber_is_cut_off_with_the_reason),
        TALK_TEST(a_costly_pattern_is_cut_off_and_plain_ones_are_not),
        TALK_TEST(patterns_delay_messages_and_nothing_else),
        TALK_TEST(whoever_makes_messages_pile_up_is_cut_off),
        TALK_TEST(a_list_of_channels_has_a_bound),
        TALK_TEST(crdt_messages_come_as_they_arrive),
        TALK_TEST(causal_messages_wait_for_earlier_ones_but_not_for_ever),
        TALK_TEST(causal_messages_wait_for_writes),
        TALK_TEST(malformed_frames_do_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

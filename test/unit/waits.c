// The seam of node/client/wait.h, with toys: a wait for a key, one that hands its slot on, one that replies in slices,
// and pushes.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "node/client/wait.h"
#include "server/command/command.h"
#include "test/support/one_node.h"

typedef struct toy {
    sk_wait wait;
    sk_node *node;
    int polls, closed;
    int wanted; // polls until it is there; 0: never
    bool hands_on;
    const char *slices[4];
} toy;

static enum sk_wait_result poll_toy(sk_wait *wait, sk_reply *reply, bool late)
{
    toy *one = SK_CONTAINER(wait, toy, wait);
    one->polls++;
    if (wait->when == SK_WAIT_SLICES) {
        sk_buffer_append_text(reply->out, one->slices[one->polls - 1]);
        return one->slices[one->polls] ? SK_WAIT_ON : SK_WAIT_DONE;
    }
    if (late) {
        sk_reply_null(reply);
    } else if (one->polls != one->wanted) {
        return SK_WAIT_ON;
    } else if (one->hands_on) {
        sk_slice argv[] = {sk_slice_text("GET"), sk_slice_text("k")};
        sk_engine_submit(sk_engine_of(one->node->spaces.list[SK_SPACE_DEFAULT]), wait->client, wait->slot, 2, true, 2,
                         argv);
        return SK_WAIT_HANDED;
    } else {
        sk_reply_text(reply, "there");
    }
    return SK_WAIT_DONE;
}

static void close_toy(sk_wait *wait)
{
    SK_CONTAINER(wait, toy, wait)->closed++;
}

static const sk_wait_ops toy_ops = {.poll = poll_toy, .close = close_toy};

static void open_two(world *w, connection *a, connection *b)
{
    sk_node_config config;
    world_prepare(&config);
    config.client_output_max = 4096;
    world_open(w, &config);
    connect_client(w, a, "10.0.0.9:50000");
    connect_client(w, b, "10.0.0.9:50001");
    assert_string_equal(ask(w, b, "SET k 1"), "+OK\r\n");
}

// As a command would: in the slot of one that waits.
static void begin(world *w, connection *c, toy *one, enum sk_wait_when when, sk_ns length)
{
    sk_buffer_clear(&c->output);
    sk_buffer_append_text(&c->input, "WAIT 9 0\r\n");
    feed(w, c);
    uint64_t slot = c->client->wait->slot;
    sk_wait_end(c->client);
    one->node = w->node;
    sk_wait_init(&one->wait, &toy_ops, when, length == SK_NEVER ? SK_NEVER : w->now + length);
    sk_wait_begin(&one->wait, c->client, slot);
}

static void interested(world *w, toy *one, enum sk_topic_kind kind, const char *key)
{
    sk_topic topic = {.kind = kind, .space = SK_SPACE_DEFAULT, .name = sk_slice_text(key)};
    sk_interests_add_wait(&w->node->clients.interests, &one->wait, &topic);
}

static void output_is(connection *c, const char *text)
{
    sk_buffer_append_byte(&c->output, 0);
    assert_string_equal((const char *)c->output.data, text);
    sk_buffer_clear(&c->output);
}

static void close_two(world *w, connection *a, connection *b)
{
    disconnect(w, a);
    disconnect(w, b);
    assert_int_equal(w->node->clients.interests.count, 0);
    world_close(w);
}

static void asked_when_its_key_has_changed_and_not_else(void **state)
{
    world w;
    connection c, other;
    toy one = {.wanted = 3};
    open_two(&w, &c, &other);
    begin(&w, &c, &one, SK_WAIT_TOLD, SK_NEVER);
    interested(&w, &one, SK_TOPIC_KEY, "list");
    interested(&w, &one, SK_TOPIC_KEY, "other-list");
    turn(&w, SK_MS);
    assert_int_equal(one.polls, 1);
    for (int i = 0; i < 10; i++) ask(&w, &other, "SET k 2");
    assert_string_equal(ask(&w, &other, "GET list"), "$-1\r\n");
    turn(&w, 10 * SK_S);
    assert_int_equal(one.polls, 1);
    ask(&w, &other, "SET list 1");
    assert_int_equal(one.polls, 2);
    assert_int_equal(c.output.size, 0);
    ask(&w, &other, "MSET k 3 other-list 1");
    assert_int_equal(one.polls, 3);
    assert_int_equal(one.closed, 1);
    output_is(&c, "$5\r\nthere\r\n");
    assert_string_equal(ask(&w, &c, "PING"), "+PONG\r\n");
    close_two(&w, &c, &other);
}

static void asked_when_the_whole_space_has_changed(void **state)
{
    world w;
    connection c, other;
    toy one = {.wanted = 2};
    open_two(&w, &c, &other);
    begin(&w, &c, &one, SK_WAIT_TOLD, SK_NEVER);
    interested(&w, &one, SK_TOPIC_SPACE, "");
    turn(&w, SK_MS);
    ask(&w, &other, "FLUSHDB");
    output_is(&c, "$5\r\nthere\r\n");
    close_two(&w, &c, &other);
}

static void late_at_its_deadline(void **state)
{
    world w;
    connection c, other;
    toy one = {0}, two = {0};
    open_two(&w, &c, &other);
    begin(&w, &c, &one, SK_WAIT_TOLD, 300 * SK_MS);
    begin(&w, &other, &two, SK_WAIT_TOLD, 200 * SK_MS);
    turn(&w, SK_MS);
    sk_ns wanted = sk_node_turn(w.node);
    assert_true(wanted <= w.now + 199 * SK_MS); // nobody else stirs the node
    turn(&w, 199 * SK_MS);
    output_is(&other, "$-1\r\n");
    assert_int_equal(one.polls, 1);
    turn(&w, 100 * SK_MS);
    output_is(&c, "$-1\r\n");
    assert_int_equal(one.polls, 2);
    close_two(&w, &c, &other);
}

static void nothing_runs_beside_it_and_all_comes_in_order(void **state)
{
    world w;
    connection c, other;
    toy one = {.wanted = 2, .hands_on = true};
    open_two(&w, &c, &other);
    begin(&w, &c, &one, SK_WAIT_TOLD, SK_NEVER);
    interested(&w, &one, SK_TOPIC_KEY, "list");
    sk_buffer_append_text(&c.input, "PING\r\nSET k 5\r\n");
    feed(&w, &c);
    turn(&w, SK_MS);
    assert_int_equal(c.output.size, 0);
    ask(&w, &other, "SET list 1");
    settle(&w, &c);
    output_is(&c, "$1\r\n1\r\n+PONG\r\n+OK\r\n");
    assert_int_equal(one.closed, 1);
    close_two(&w, &c, &other);
}

// The connection ends, in each of the three ways: it is closed once, and nothing asks it again.
static void closed_with_its_connection(void **state)
{
    for (int way = 0; way < 3; way++) {
        world w;
        connection c, other;
        toy one = {.wanted = 2};
        open_two(&w, &c, &other);
        begin(&w, &c, &one, SK_WAIT_TOLD, SK_NEVER);
        interested(&w, &one, SK_TOPIC_KEY, "list");
        turn(&w, SK_MS);
        if (way == 0) disconnect(&w, &c);
        if (way == 1) ask(&w, &other, "CLIENT KILL 10.0.0.9:50000");
        if (way == 2) disconnect(&w, &other);
        if (way < 2) assert_int_equal(one.closed, 1);
        if (way < 2) ask(&w, &other, "SET list 1");
        if (way == 0) disconnect(&w, &other);
        if (way == 1) close_two(&w, &c, &other);
        else world_close(&w); // the node itself ends
        assert_int_equal(one.closed, 1);
        assert_int_equal(one.polls, 1);
        if (way == 2) sk_buffer_deinit(&c.input), sk_buffer_deinit(&c.output);
    }
}

// ---- Pushes ----

static void push(connection *c, const char *text)
{
    sk_buffer message = {0};
    sk_reply reply = {.out = &message, .resp = c->client->resp};
    sk_reply_push(&reply, 1);
    sk_reply_text(&reply, text);
    sk_client_push(c->client, sk_buffer_slice(&message));
    sk_buffer_deinit(&message);
}

static void a_push_lands_between_replies(void **state)
{
    world w;
    connection c, other;
    toy one = {.slices = {"*3\r\n:1\r\n", ":2\r\n", ":3\r\n"}};
    open_two(&w, &c, &other);
    ask(&w, &c, "HELLO 3");
    begin(&w, &c, &one, SK_WAIT_SLICES, SK_NEVER);
    push(&c, "a"); // nothing of the reply is there yet
    sk_wait_poll(c.client);
    push(&c, "b");
    sk_wait_poll(c.client);
    push(&c, "c");
    turn(&w, SK_MS);
    output_is(&c, ">1\r\n$1\r\na\r\n*3\r\n:1\r\n:2\r\n:3\r\n>1\r\n$1\r\nb\r\n>1\r\n$1\r\nc\r\n");
    close_two(&w, &c, &other);
}

// A reply that others make comes behind it, though its request came before.
static void a_push_waits_for_no_reply_that_has_not_begun(void **state)
{
    world w;
    connection c, other;
    open_two(&w, &c, &other);
    sk_buffer_append_text(&c.input, "SET k 1\r\nSET k 2\r\n");
    feed(&w, &c);
    push(&c, "a");
    settle(&w, &c);
    output_is(&c, "*1\r\n$1\r\na\r\n+OK\r\n+OK\r\n");
    close_two(&w, &c, &other);
}

static void who_does_not_read_its_pushes_is_closed(void **state)
{
    world w;
    connection c, other;
    open_two(&w, &c, &other);
    c.deaf = true;
    for (int i = 0; i < 1000 && c.client; i++) {
        push(&c, "0123456789");
        if (c.client) assert_true(c.client->out.size + c.client->pushes.size <= 4096);
        if (i % 10 == 0) turn(&w, SK_MS);
    }
    assert_null(c.client);
    assert_string_equal(ask(&w, &other, "GET k"), "$1\r\n1\r\n");
    close_two(&w, &c, &other);
}

// Who subscribes is found by its topic, once, until it is interested no longer.
static void subscribers_are_found_by_topic(void **state)
{
    world w;
    connection c, other;
    open_two(&w, &c, &other);
    sk_interests *interests = &w.node->clients.interests;
    sk_list own, others;
    sk_list_init(&own);
    sk_list_init(&others);
    char name[16];
    for (int i = 0; i < 500; i++) {
        snprintf(name, sizeof name, "news-%d", i);
        sk_topic topic = {.kind = SK_TOPIC_CHANNEL, .name = sk_slice_text(name)};
        assert_true(sk_interests_add(interests, c.client, &own, &topic));
        assert_false(sk_interests_add(interests, c.client, &own, &topic));
        if (i % 2) assert_true(sk_interests_add(interests, other.client, &others, &topic));
    }
    for (int i = 0; i < 500; i++) {
        snprintf(name, sizeof name, "news-%d", i);
        int found = 0;
        for (sk_interest *one = NULL;
             (one = sk_interests_next(interests, &(sk_topic){.kind = SK_TOPIC_CHANNEL, .name = sk_slice_text(name)},
                                      one));)
            found += one->client == c.client ? 1 : 10;
        assert_int_equal(found, i % 2 ? 11 : 1);
    }
    sk_interests_drop(interests, &own);
    assert_int_equal(interests->count, 250);
    sk_interests_drop(interests, &others);
    close_two(&w, &c, &other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(asked_when_its_key_has_changed_and_not_else),
        cmocka_unit_test(asked_when_the_whole_space_has_changed),
        cmocka_unit_test(late_at_its_deadline),
        cmocka_unit_test(nothing_runs_beside_it_and_all_comes_in_order),
        cmocka_unit_test(closed_with_its_connection),
        cmocka_unit_test(a_push_lands_between_replies),
        cmocka_unit_test(a_push_waits_for_no_reply_that_has_not_begun),
        cmocka_unit_test(who_does_not_read_its_pushes_is_closed),
        cmocka_unit_test(subscribers_are_found_by_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

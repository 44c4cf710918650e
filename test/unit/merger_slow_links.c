// Catch-up over links on which an answer takes longer than the first timeout. Each test runs for crdt and for causal.
#include "test/support/merger_runs.h"

// The last node has missed about six parts.
static void open_with_a_backlog(crdt_cluster *c, const sk_protocol *protocol, size_t nodes)
{
    enum { KEYS = 120, SIZE = 500 };
    char value[SIZE + 1] = {0};
    memset(value, 'v', SIZE);
    crdt_open_with(c, protocol, nodes, 1);
    for (size_t i = 0; i < nodes; i++) merger_of(c, i)->limits.message_bytes_max = 10000;
    crdt_run(c, SK_S);
    cut_off(c, nodes - 1, true);
    for (int i = 0; i < KEYS; i++) submit(c, 0, "set k%d %s", i, value);
    for (int i = 0; i < 3; i++) crdt_run(c, SK_S);
}

static void catch_up(crdt_cluster *c)
{
    size_t last = c->count - 1;
    cut_off(c, last, false);
    for (int s = 0; s < 3 * 3600 && !sk_vector_covers(seen_of(c, last), seen_of(c, 0)); s++) crdt_run(c, SK_S);
    show_the_same(c);
}

static void a_long_round_trip_ends_in_agreement(void **state)
{
    for (size_t nodes = 2; nodes <= 3; nodes++) {
        for (sk_ns delay = 6 * SK_S; delay < 100 * SK_S; delay *= 3) {
            crdt_cluster c;
            open_with_a_backlog(&c, *state, nodes);
            c.latency_min = delay;
            catch_up(&c);
            crdt_close(&c);
        }
    }
}

// The parts of abandoned answers are still in the link's queue, ahead of the next answer.
static void a_narrow_link_ends_in_agreement(void **state)
{
    for (size_t nodes = 2; nodes <= 3; nodes++) {
        for (uint64_t speed = 800; speed >= 100; speed /= 2) {
            crdt_cluster c;
            open_with_a_backlog(&c, *state, nodes);
            c.bytes_a_second = speed;
            catch_up(&c);
            crdt_close(&c);
        }
    }
}

static void miss_a_write(crdt_cluster *c)
{
    cut_all(c, true);
    submit(c, 0, "incr n");
    crdt_run(c, SK_S);
}

static void a_link_that_is_fast_again_gets_the_short_timeout(void **state)
{
    crdt_cluster c;
    open_with_a_backlog(&c, *state, 2);
    c.latency_min = 20 * SK_S;
    catch_up(&c);
    c.latency_min = 0;
    miss_a_write(&c);
    catch_up(&c);

    miss_a_write(&c);
    cut_all(&c, false);
    while (!merger_of(&c, 1)->ask.peer) assert_true(crdt_next(&c, c.now + SK_S));
    drop_link(&c, 1, 0);
    for (int s = 0; s < 12; s++) crdt_run(&c, SK_S);
    show_the_same(&c);
    crdt_close(&c);
}

// The last node misses a write and asks for it. Returns once that request is on its way.
static void ask_for_a_write(crdt_cluster *c)
{
    miss_a_write(c);
    crdt_cut(c, 0, c->count - 1, false);
    while (!merger_of(c, c->count - 1)->ask.peer) assert_true(crdt_next(c, c->now + SK_S));
}

static void run_for(crdt_cluster *c, int seconds)
{
    for (int s = 0; s < seconds; s++) crdt_run(c, SK_S);
}

// Node 1 stalls for five minutes with a request, and node 2 answers in its place.
static void open_after_a_stall(crdt_cluster *c, const sk_protocol *protocol)
{
    crdt_open_with(c, protocol, 3, 1);
    crdt_run(c, SK_S);
    ask_for_a_write(c);
    ((flight *)sk_ring_at(&c->links[2][0], 0))->at += 300 * SK_S;
    cut_all(c, false);
    run_for(c, 310);
    show_the_same(c);
}

static void a_stall_long_ago_does_not_delay_asking_another_peer(void **state)
{
    crdt_cluster c;
    open_after_a_stall(&c, *state);
    run_for(&c, 1800);
    ask_for_a_write(&c);
    drop_link(&c, 2, 0);
    cut_all(&c, false);
    run_for(&c, 12);
    show_the_same(&c);
    crdt_close(&c);
}

// Meanwhile the sender has given up, so nothing follows the parts that were waiting.
static void a_node_that_was_suspended_during_an_answer_soon_asks_again(void **state)
{
    crdt_cluster c;
    open_while_much_is_brought(&c, *state);
    c.nodes[1].up = false;
    run_for(&c, 300);
    c.nodes[1].up = true;
    assert_true(c.links[0][1].count);
    arrive(&c, 0, 1);
    run_for(&c, 12);
    show_the_same(&c);
    crdt_close(&c);
}

// It sleeps from before or after its timeout, and sees first the time or the old answer. Its next request is lost.
static void a_sleep_is_not_taken_for_a_slow_link(void **state)
{
    for (int way = 0; way < 4; way++) {
        crdt_cluster c;
        crdt_open_with(&c, *state, 2, 1);
        crdt_run(&c, SK_S);
        ask_for_a_write(&c);
        arrive(&c, 1, 0);
        crdt_sync_disk(&c, &c.nodes[0]);
        assert_true(c.links[0][1].count);
        c.now += (way & 1 ? 11 : 1) * SK_S;
        crdt_tick(&c, &c.nodes[1]);
        c.now += 300 * SK_S;
        if (way & 2) crdt_tick(&c, &c.nodes[1]);
        arrive(&c, 0, 1);
        drop_link(&c, 1, 0);
        run_for(&c, 45);
        show_the_same(&c);
        crdt_close(&c);
    }
}

// Each sleep ends a request, and each of those is lost but the last one. Its answer comes after a further sleep.
static void several_sleeps_do_not_add_up_to_a_slow_link(void **state)
{
    crdt_cluster c;
    crdt_open_with(&c, *state, 2, 1);
    crdt_run(&c, SK_S);
    ask_for_a_write(&c);
    for (int sleeps = 6; sleeps > 0; sleeps--) {
        if (sleeps > 1) drop_link(&c, 1, 0);
        arrive(&c, 1, 0);
        crdt_sync_disk(&c, &c.nodes[0]);
        c.now += 300 * SK_S;
        crdt_tick(&c, &c.nodes[1]);
    }
    assert_true(c.links[0][1].count);
    arrive(&c, 0, 1);
    drop_link(&c, 1, 0);
    run_for(&c, 12);
    show_the_same(&c);
    crdt_close(&c);
}

#define FOR(protocol, test) \
    {.name = #test " " #protocol, .test_func = (test), .initial_state = (void *)(uintptr_t)&(protocol)}
#define BOTH(test) FOR(sk_crdt, test), FOR(sk_causal, test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(a_long_round_trip_ends_in_agreement),
        BOTH(a_narrow_link_ends_in_agreement),
        BOTH(a_link_that_is_fast_again_gets_the_short_timeout),
        BOTH(a_stall_long_ago_does_not_delay_asking_another_peer),
        BOTH(a_node_that_was_suspended_during_an_answer_soon_asks_again),
        BOTH(a_sleep_is_not_taken_for_a_slow_link),
        BOTH(several_sleeps_do_not_add_up_to_a_slow_link),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

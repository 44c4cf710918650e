// A FLUSHDB that takes many steps (merger.h, Long commands), and what can happen between them. Each test runs for crdt
// and for causal.
#include "test/support/merger_runs.h"

enum { KEYS = 3 * SK_MERGER_SLICE / 2 }; // sets of one member, which takes five units of work to clear

static uint64_t keys_at(crdt_cluster *c, size_t node)
{
    return sk_mergespace_facts_of(c->nodes[node].machine).keys;
}

static void open_filled(crdt_cluster *c, const sk_protocol *protocol, uint64_t seed)
{
    crdt_open_with(c, protocol, 3, seed);
    for (int i = 0; i < KEYS; i++) submit(c, 0, "sadd k%d old", i);
    crdt_run(c, SK_S);
    crdt_run(c, SK_S);
    for (size_t i = 0; i < 3; i++) assert_int_equal(keys_at(c, i), KEYS);
}

static void begin_flush(crdt_cluster *c, size_t node)
{
    submit(c, node, "flushdb");
    assert_non_null(merger_of(c, node)->job);
}

static bool was_answered(const computer *n, const char *beginning)
{
    return n->reply.size >= strlen(beginning) && !memcmp(n->reply.data, beginning, strlen(beginning));
}

static void it_goes_at_the_pace_of_the_disk(void **state)
{
    crdt_cluster c;
    open_filled(&c, *state, 1);
    computer *n = &c.nodes[0];
    begin_flush(&c, 0);
    uint64_t left = keys_at(&c, 0), answered = n->answered;
    n->disk_behind = true;
    crdt_run(&c, SK_S);
    assert_true(keys_at(&c, 0) == left && n->answered == answered);
    n->disk_behind = false;
    crdt_run(&c, 20 * SK_MS);
    assert_true(n->answered == answered + 1 && was_answered(n, "+OK"));
    crdt_heal(&c);
    agree(&c);
    reads(&c, "dbsize", ":0\r\n");
    crdt_close(&c);
}

// For long enough that reports show them to be missing.
static void writes_of_peers_are_fetched_afterwards(void **state)
{
    crdt_cluster c;
    open_filled(&c, *state, 2);
    begin_flush(&c, 0);
    c.nodes[0].disk_behind = true;
    uint64_t asks = merger_of(&c, 0)->counts.asks;
    for (int i = 0; i < 100; i++) submit(&c, 1, "set k%d new", i);
    for (int i = 0; i < 10; i++) crdt_run(&c, SK_S);
    assert_int_equal(merger_of(&c, 0)->counts.asks, asks);
    c.nodes[0].disk_behind = false;
    crdt_heal(&c);
    agree(&c);
    reads(&c, "dbsize", ":100\r\n");
    crdt_close(&c);
}

// A causal peer answers from its log, or with its state if the log is short.
static void so_are_those_that_were_asked_for_before(void **state)
{
    for (int short_log = 0; short_log < 2; short_log++) {
        crdt_cluster c;
        open_filled(&c, *state, 4);
        if (short_log) merger_of(&c, 1)->limits.window_bytes_max = 1;
        cut_all(&c, true);
        for (int i = 0; i < 100; i++) submit(&c, 1, "set k%d new", i);
        crdt_sync_disk(&c, &c.nodes[1]);
        crdt_cut(&c, 0, 1, false);
        while (!merger_of(&c, 0)->ask.peer) crdt_next(&c, SK_NEVER);
        begin_flush(&c, 0);
        c.nodes[0].disk_behind = true;
        for (int i = 0; i < 10; i++) crdt_run(&c, SK_S);
        assert_null(merger_of(&c, 0)->ask.peer);
        c.nodes[0].disk_behind = false;
        crdt_heal(&c);
        agree(&c);
        reads(&c, "dbsize", ":100\r\n");
        crdt_close(&c);
    }
}

static void a_leaving_node_gives_it_up(void **state)
{
    static const sk_member members[] = {{.id = 1, .role = SK_MEMBER_LEAVING}, {.id = 2}, {.id = 3}};
    crdt_cluster c;
    open_filled(&c, *state, 3);
    begin_flush(&c, 0);
    uint64_t left = keys_at(&c, 0);
    crdt_step(&c, &c.nodes[0],
              (sk_event){.kind = SK_EVENT_MEMBERS, .members = {.version = 1, .list = members, .count = 3}});
    crdt_run(&c, SK_S);
    assert_true(was_answered(&c.nodes[0], "-UNKNOWN"));
    for (size_t i = 0; i < 3; i++) assert_int_equal(keys_at(&c, i), left);
    crdt_close(&c);
}

// A disk that is behind keeps a flush open while time passes.
static void flushes_among_faults_converge(void **state)
{
    for (uint64_t seed = 1; seed <= 10 / SLOW; seed++) {
        crdt_cluster c;
        sk_prng prng;
        sk_prng_init(&prng, seed);
        open_filled(&c, *state, seed);
        c.limits.window_bytes_max = 4096; // restarted causal nodes send their state
        int open_steps = 0;
        for (int step = 0; step < 150; step++) {
            size_t node = sk_prng_below(&prng, 3);
            computer *n = &c.nodes[node];
            if (n->up && !merger_of(&c, node)->job) {
                n->disk_behind = false;
                if (step % 10 == 0) submit(&c, node, "flushdb");
                else if (step % 25 == 1)
                    for (int i = 0; i < KEYS && !merger_of(&c, node)->loading; i++)
                        submit(&c, node, "hincrby h%d f 1", i);
                else submit(&c, node, "sadd k%d m%d", (int)sk_prng_below(&prng, KEYS), step);
            }
            bool open = n->up && merger_of(&c, node)->job;
            n->disk_behind = open && sk_prng_chance(&prng, 3, 4);
            open_steps += open;
            if (sk_prng_chance(&prng, 1, 4)) disturb(&c, &prng, 100);
            crdt_run(&c, sk_prng_below(&prng, 100) * SK_MS);
        }
        assert_true(open_steps > 0);
        for (size_t i = 0; i < 3; i++) c.nodes[i].disk_behind = false;
        crdt_heal(&c);
        agree(&c);
        crdt_close(&c);
    }
}

#define FOR(protocol, test) \
    {.name = #test " " #protocol, .test_func = (test), .initial_state = (void *)(uintptr_t)&(protocol)}
#define BOTH(test) FOR(sk_crdt, test), FOR(sk_causal, test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(it_goes_at_the_pace_of_the_disk),         BOTH(writes_of_peers_are_fetched_afterwards),
        BOTH(so_are_those_that_were_asked_for_before), BOTH(a_leaving_node_gives_it_up),
        BOTH(flushes_among_faults_converge),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

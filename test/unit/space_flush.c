// FLUSHDB of a large crdt or causal space, as its clients see it, and what it costs a turn on each node.
#include "redis/mergespace/data.h"
#include "test/support/talk.h"

// Each key is a set of one member, which takes five units of work to clear.
enum { KEYS = 4000, TOGETHER = 500, CLEARED_A_TURN_MAX = 1200 };

static sk_machine *machine_at(talk *t, sk_node_id id)
{
    const sk_spaces *spaces = &t->g.nodes[id].w.node->spaces;
    return spaces->list[spaces->count - 1]->machine;
}

static uint64_t keys_at(talk *t, sk_node_id id)
{
    return sk_mergespace_facts_of(machine_at(t, id)).keys;
}

// Sends "`command`N `rest`" for TOGETHER numbers.
static void add_keys(talk *t, const char *command, int first, const char *rest)
{
    sk_buffer lines = {0};
    for (int i = 0; i < TOGETHER; i++) sk_buffer_printf(&lines, "%s%s%d %s", i ? "\r\n" : "", command, first + i, rest);
    sk_buffer_append_byte(&lines, 0);
    talk_ask(t, AT1, (const char *)lines.data);
    sk_buffer_deinit(&lines);
}

static void fill(talk *t, const char *protocol)
{
    sk_buffer lines = {0};
    sk_buffer_printf(&lines, "SPACE CREATE made PREFIX m/ PROTOCOL %s%c", protocol, 0);
    ASK(AT1, (const char *)lines.data, "OK");
    talk_run(t, 500);
    for (int who = 0; who < TALKERS; who++) ASK(who, "SELECT made", "OK");
    for (int key = 0; key < KEYS; key += TOGETHER) add_keys(t, "SADD k", key, "old");
    sk_buffer_deinit(&lines);
    GROUP_UNTIL(&t->g, keys_at(t, 1) == KEYS && keys_at(t, 2) == KEYS && keys_at(t, 3) == KEYS);
}

static void no_turn_clears_many_keys(talk *t)
{
    uint64_t left[] = {0, KEYS, KEYS, KEYS};
    talk_send(t, AT1, "FLUSHDB");
    for (int turns = 0; left[1] || left[2] || left[3]; turns++) {
        assert_true(turns < 1000);
        if (left[1]) assert_string_equal(talk_heard(t, AT1), "");
        talk_turn(t);
        for (sk_node_id id = 1; id <= 3; id++) {
            assert_in_range(left[id] - keys_at(t, id), 0, CLEARED_A_TURN_MAX);
            left[id] = keys_at(t, id);
        }
    }
    assert_string_equal(talk_answer(t, AT1), "OK");
}

static void later_commands_come_after_it(talk *t)
{
    ASK(AT1, "FLUSHDB\r\nDBSIZE\r\nSET k1 new\r\nDBSIZE\r\nFLUSHDB\r\nSET k2 new\r\nKEYS *", "OK 0 OK 1 OK OK k2");
}

static void the_reply_waits_for_the_disk(talk *t)
{
    t->g.nodes[1].disk_stopped = true;
    BLOCKS(AT1, "FLUSHDB");
    assert_int_equal(keys_at(t, 1), 0);
    t->g.nodes[1].disk_stopped = false;
    assert_string_equal(talk_answer(t, AT1), "OK");
}

static void nothing_times_out_while_it_advances(talk *t)
{
    t->g.nodes[1].w.node->env.config.request_timeout = 30 * SK_MS;
    talk_send(t, AT1, "FLUSHDB\r\nSET k1 a");
    talk_turn(t);
    talk_send(t, ALSO1, "SET k2 b\r\nDBSIZE");
    for (int i = 0; i < 2; i++) {
        t->g.now += 20 * SK_MS;
        talk_turn(t);
    }
    assert_in_range(keys_at(t, 1), 10, KEYS - 1);
    assert_string_equal(talk_answer(t, AT1), "OK OK");
    assert_string_equal(talk_answer(t, ALSO1), "OK 2");
}

// Tombstones stay while a member is away. Passing them logs nothing.
static void nor_while_it_passes_tombstones(talk *t)
{
    t->g.nodes[3].disk_stopped = true;
    for (int round = 0; round < 4; round++) {
        for (int key = 0; key < KEYS; key += TOGETHER) add_keys(t, "SET gone", round * KEYS + key, "1");
        ASK(AT1, "FLUSHDB", "OK");
    }
    t->g.nodes[1].w.node->env.config.request_timeout = 30 * SK_MS;
    talk_send(t, AT1, "FLUSHDB\r\nSET k1 a");
    for (int i = 0; i < 4; i++) {
        talk_turn(t);
        t->g.now += 20 * SK_MS;
    }
    assert_int_equal(keys_at(t, 1), 0);
    assert_string_equal(talk_answer(t, AT1), "OK OK");
    t->g.nodes[3].disk_stopped = false;
}

static void nor_a_write_that_finds_no_room(talk *t)
{
    t->g.nodes[1].w.node->env.config.origin_pending_max = 1;
    nothing_times_out_while_it_advances(t);
}

// Samples that outlived their series would reappear in the next one of that name.
static void a_series_goes_after_its_samples(talk *t)
{
    add_keys(t, "TS.ADD series", 0, "1 1");
    const sk_mergeable *state = &sk_mergespace_of(machine_at(t, 1))->state;
    assert_int_equal(state->hidden, TOGETHER);
    talk_send(t, AT1, "FLUSHDB");
    for (int turns = 0; state->live; turns++) {
        assert_true(turns < 1000);
        talk_turn(t);
        if (state->hidden) assert_int_equal(keys_at(t, 1), KEYS + TOGETHER);
    }
    assert_string_equal(talk_answer(t, AT1), "OK");
}

static void a_dead_disk_ends_the_wait(talk *t)
{
    t->g.nodes[1].disk_stopped = true;
    talk_begins(talk_ask(t, AT1, "FLUSHDB"), "-UNKNOWN");
    t->g.nodes[1].disk_stopped = false;
}

// Keys are cleared in the order of their hashes, so nearly all of these are written before the flush reaches them.
static void what_is_written_meanwhile_survives(talk *t)
{
    talk_send(t, AT1, "FLUSHDB");
    talk_turn(t);
    assert_in_range(keys_at(t, 1), KEYS / 2, KEYS - 1);
    talk_send(t, ALSO1, "SET k1 a\r\nSET k2 b\r\nSET k3 c");
    talk_send(t, AT2, "SET k4 d\r\nSET k5 e\r\nSET k6 f");
    assert_string_equal(talk_answer(t, AT1), "OK");
    assert_string_equal(talk_answer(t, ALSO1), "OK OK OK");
    assert_string_equal(talk_answer(t, AT2), "OK OK OK");
    talk_run(t, 1000);
    for (int who = AT1; who <= AT3; who++) ASK(who, "MGET k1 k2 k3 k4 k5 k6\r\nDBSIZE", "a b c d e f 6");
}

#define FOR(protocol, test)                     \
    static void test##_##protocol(void **state) \
    {                                           \
        fill(*state, #protocol);                \
        test(*state);                           \
    }
#define BOTH(test)       FOR(crdt, test) FOR(causal, test)
#define BOTH_TESTS(test) TALK_TEST(test##_crdt), TALK_TEST(test##_causal)

BOTH(no_turn_clears_many_keys)
BOTH(later_commands_come_after_it)
BOTH(the_reply_waits_for_the_disk)
BOTH(nothing_times_out_while_it_advances)
BOTH(nor_while_it_passes_tombstones)
BOTH(nor_a_write_that_finds_no_room)
BOTH(a_series_goes_after_its_samples)
BOTH(a_dead_disk_ends_the_wait)
BOTH(what_is_written_meanwhile_survives)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH_TESTS(no_turn_clears_many_keys),           BOTH_TESTS(later_commands_come_after_it),
        BOTH_TESTS(the_reply_waits_for_the_disk),       BOTH_TESTS(nothing_times_out_while_it_advances),
        BOTH_TESTS(nor_while_it_passes_tombstones),     BOTH_TESTS(nor_a_write_that_finds_no_room),
        BOTH_TESTS(a_series_goes_after_its_samples),    BOTH_TESTS(a_dead_disk_ends_the_wait),
        BOTH_TESTS(what_is_written_meanwhile_survives),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// Long commands and scripts (redis/keyspace/long_run.h) on three nodes, with a turn each simulated millisecond.
#include "redis/keyspace/data.h"
#include "test/support/talk.h"

static void fill(talk *t)
{
    for (int part = 0; part < 40; part++) {
        char line[160];
        (void)snprintf(line, sizeof line, "EVAL \"for i = 1, 1000 do redis.call('SADD', 's', %d + i) end\" 0",
                       part * 1000);
        ASK(AT1, line, "nil");
    }
    talk_run(t, 200);
}

static void turn_until(talk *t, bool (*reached)(const sk_space *space), sk_node_id id)
{
    for (int ms = 0; ms < 1000 && !reached(group_space(&t->g, id)); ms++) talk_turn(t);
    assert_true(reached(group_space(&t->g, id)));
}

static bool rehearses(const sk_space *space)
{
    return space->rehearsal != NULL;
}

static bool runs_a_script(const sk_space *space)
{
    return space->scripts.running != NULL;
}

static void assert_alike(talk *t)
{
    talk_run(t, 1000);
    for (sk_node_id id = 2; id <= 3; id++)
        assert_int_equal(sk_space_digest(group_space(&t->g, id)), sk_space_digest(group_space(&t->g, 1)));
}

static void a_write_takes_many_turns_and_shows_at_once(void **state)
{
    talk *t = *state;
    fill(t);
    ASK(ALSO1, "READMODE local", "OK");
    talk_send(t, AT1, "ZUNIONSTORE z 1 s\r\nSADD s last");
    turn_until(t, rehearses, 1);
    ASK(ALSO1, "ZCARD z", "0");
    assert_true(rehearses(group_space(&t->g, 1)));
    assert_string_equal(talk_answer(t, AT1), "40000 1");
    ASK(ALSO1, "ZCARD z", "40000");
    ASK(AT2, "ZSCORE z last", "nil");
    assert_alike(t);
}

static void rehearsing_changes_no_result(void **state)
{
    talk *t = *state;
    fill(t);
    sk_machine *machine = group_space(&t->g, 1)->machine;
    sk_machine *direct = machine->ops->fork(machine), *sliced = machine->ops->fork(machine);
    sk_command_context context = {.clock_ms = 1u << 30, .seed = 7, .resp = 2, .level = SK_LEVEL, .may_be_long = true};
    sk_buffer command = {0}, wanted = {0}, reply = {0};
    sk_command_encode(&command, 3, (sk_slice[]){sk_slice_text("SPOP"), sk_slice_text("s"), sk_slice_text("30000")});
    direct->ops->apply(direct, &context, sk_buffer_slice(&command), &wanted);
    sk_rehearsal *rehearsal = sk_rehearsal_begin(sliced, &context, sk_buffer_slice(&command), false);
    int slices = 0;
    while (sk_rehearsal_slice(rehearsal, 1000)) slices++;
    assert_in_range(slices, 29, 31);
    sk_rehearsal_take(rehearsal, &context, &reply);
    sk_rehearsal_end(rehearsal);
    assert_true(sliced->work >= direct->work);
    assert_true(sk_slice_equal(sk_buffer_slice(&reply), sk_buffer_slice(&wanted)));
    assert_int_equal(sliced->ops->digest(sliced), direct->ops->digest(direct));
    direct->ops->close(direct);
    sliced->ops->close(sliced);

    // An entry of an older level is refused as it was then.
    sk_machine *old = machine->ops->fork(machine);
    context.may_be_long = false;
    sk_buffer_clear(&reply);
    old->ops->apply(old, &context, sk_buffer_slice(&command), &reply);
    assert_int_equal(reply.data[0], '-');
    old->ops->close(old);
    sk_buffer_deinit(&command);
    sk_buffer_deinit(&wanted);
    sk_buffer_deinit(&reply);
}

#define COUNT_ALL "EVAL \"return redis.call('INCRBY', 'n', #redis.call('SUNION', 's'))\" 0"

static void a_script_keeps_its_place(void **state)
{
    talk *t = *state;
    fill(t);
    ASK(AT2, "INCR n\r\n" COUNT_ALL "\r\nINCR n", "1 40001 40002");
    assert_alike(t);
}

static void a_script_runs_once_over_a_change_of_leader(void **state)
{
    talk *t = *state;
    fill(t);
    talk_send(t, AT2, COUNT_ALL);
    turn_until(t, runs_a_script, 1);
    talk_stop(t, 1);
    assert_string_equal(talk_answer(t, AT2), "40000");
    ASK(AT3, "GET n", "40000");
}

static void long_reads_take_turns(void **state)
{
    talk *t = *state;
    fill(t);
    talk_send(t, AT1, "ZINTERCARD 1 s");
    talk_send(t, ALSO1, "SINTERCARD 2 s s");
    talk_run(t, 3);
    assert_non_null(sk_keyspace_of(group_space(&t->g, 1)->machine)->reading);
    talk_hang_up(t, AT1);
    assert_string_equal(talk_answer(t, ALSO1), "40000");
}

static void what_nobody_waits_for_is_freed(void **state)
{
    talk *t = *state;
    fill(t);
    talk_send(t, AT1, "ZUNION 1 s");
    talk_run(t, 3);
    talk_hang_up(t, AT1);
    assert_non_null(sk_keyspace_of(group_space(&t->g, 1)->machine)->abandoned);
    talk_run(t, 200);
    assert_null(sk_keyspace_of(group_space(&t->g, 1)->machine)->abandoned);
    talk_send(t, AT2, "SORT s STORE l");
    turn_until(t, rehearses, 3); // and the nodes close
}

static void a_long_read_counts_as_its_clients_memory(void **state)
{
    static const char *const reads[] = {"SORT_RO s LIMIT 0 1", "ZINTERCARD 1 s", "SUNION s", "SMEMBERS s"};
    talk *t = *state;
    fill(t);
    sk_node *node = t->g.nodes[1].w.node;
    node->env.config.clients_memory_max = 200 * 1000;
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        talk_send(t, AT1, reads[i]);
        talk_run(t, 1000);
        talk_begins(talk_heard(t, AT1), "-ERR clients of this node hold more than clients-memory-max");
        talk_hang_up(t, AT1);
        group_connect(&t->g, 1, &t->list[AT1]);
    }
    ASK(ALSO1, "SINTERCARD 1 s", "40000"); // it needs none
}

// The sanitizer does not see what LuaJIT reads, so freed memory must be spoilt.
const char *__asan_default_options(void) // NOLINT(bugprone-reserved-identifier): the sanitizer's name
{
    return "max_free_fill_size=1048576";
}

// The library is the default space's, and is dropped while the long run pauses in the compiler.
static void a_long_script_outlives_its_borrowed_text(void **state)
{
    talk *t = *state;
    sk_buffer text = {0};
    sk_buffer_append_text(&text, "#!lua name=l\n");
    for (int i = 0; i < 40000; i++) sk_buffer_append_text(&text, "-- filling\n");
    sk_buffer_append_text(&text, "redis.register_function('f', function() return #redis.call('SUNION', 's') end)");
    sk_reply request = {.out = &t->list[ALSO1].input, .resp = 2};
    sk_reply_array(&request, 3);
    sk_reply_text(&request, "FUNCTION");
    sk_reply_text(&request, "LOAD");
    sk_reply_bulk(&request, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    ASK(ALSO1, "PING", "l PONG");
    ASK(AT1, "SELECT 1", "OK");
    fill(t);
    const sk_spaces *spaces = &t->g.nodes[1].w.node->spaces;
    const sk_space *database = spaces->list[spaces->count - 1];
    talk_send(t, AT1, "FCALL f 0");
    for (int ms = 0; ms < 1000 && !runs_a_script(database); ms++) talk_turn(t);
    ASK(ALSO1, "FUNCTION FLUSH", "OK");
    assert_true(runs_a_script(database));
    assert_string_equal(talk_answer(t, AT1), "40000");
}

static void a_string_that_is_too_long_is_told_the_limit(void **state)
{
    talk *t = *state;
    assert_non_null(strstr(talk_ask(t, AT2, "SETBIT b 1000000000 1"), "setbit makes at most 67108864 bytes"));
    ASK(AT2, "SETRANGE b 536870912 x", "-ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(a_write_takes_many_turns_and_shows_at_once),
        TALK_TEST(rehearsing_changes_no_result),
        TALK_TEST(a_script_keeps_its_place),
        TALK_TEST(a_script_runs_once_over_a_change_of_leader),
        TALK_TEST(long_reads_take_turns),
        TALK_TEST(what_nobody_waits_for_is_freed),
        TALK_TEST(a_long_read_counts_as_its_clients_memory),
        TALK_TEST(a_long_script_outlives_its_borrowed_text),
        TALK_TEST(a_string_that_is_too_long_is_told_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

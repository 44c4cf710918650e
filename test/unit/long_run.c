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

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(a_write_takes_many_turns_and_shows_at_once),
        TALK_TEST(rehearsing_changes_no_result),
        TALK_TEST(a_script_keeps_its_place),
        TALK_TEST(a_script_runs_once_over_a_change_of_leader),
        TALK_TEST(long_reads_take_turns),
        TALK_TEST(what_nobody_waits_for_is_freed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

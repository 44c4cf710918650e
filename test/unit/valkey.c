// What Valkey has beyond Redis 7.2, and what scripts can ask of their node.
#include "test/support/talk.h"

static void arguments_of_valkey(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET b foobar\r\nBITCOUNT b 1\r\nBITCOUNT b -1", "OK 22 4");
    ASK(AT1, "ZADD z 5 m\r\nZSCAN z 0 NOSCORES", "1 0 m");
    ASK(AT1, "HSET h f v\r\nHSCAN h 0 NOSCORES", "1 -ERR NOSCORES option can only be used in ZSCAN");
}

static void xread_plus_gives_the_last_entry(void **state)
{
    talk *t = *state;
    BLOCKS(AT2, "XREAD BLOCK 0 STREAMS s +");
    ASK(AT1, "XADD s 1-0 a 1", "1-0");
    HEARS(AT2, "s 1-0 a 1");
    ASK(AT1, "XADD s 2-0 b 2\r\nXADD s 3-0 c 3\r\nXDEL s 3-0", "2-0 3-0 1");
    ASK(AT2, "XREAD COUNT 9 STREAMS s none + +", "s 2-0 b 2");
    ASK(AT2, "XREAD BLOCK 0 STREAMS s +", "s 2-0 b 2");
}

static void scripts(void **state)
{
    talk *t = *state;
    ASK(AT2, "EVAL \"return server.call('INCR', 'n') + (server == redis and 10 or 0)\" 0", "11");
    ASK(AT2, "EVAL \"local from = os.clock() while os.clock() - from < 0.001 do end return 1\" 0", "1");
    ASK(AT2, "FUNCTION LOAD \"#!lua name=l\\nserver.register_function('f', function() return 1 end)\"", "l");
    ASK(AT2, "SCRIPT LOAD \"return 1\"", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
    ASK(AT3, "SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "return 1");
    ASK(AT2, "EVAL \"return redis.call('SELECT', 0)\" 0", "OK");
    talk_begins(talk_ask(t, AT2, "EVAL \"return redis.call('SELECT', 1)\" 0"), "-ERR a script stays in its database");
    ASK(ALSO3, "SUBSCRIBE c", "subscribe c 1");
    talk_run(t, 20);
    ASK(AT2, "EVAL \"return redis.call('PUBSUB', 'NUMSUB', 'c')\" 0", "c 1");
}

// An older leader would not understand it.
static void a_script_is_routed_only_from_level_6(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE app PREFIX app: PROTOCOL raft", "OK");
    talk_run(t, 3000);
    ASK(AT2, "EVAL \"return KEYS[1]\" 1 app:a", "app:a");
    t->g.nodes[talk_node(AT2)].w.node->env.level = SK_LEVEL_5;
    talk_begins(talk_ask(t, AT2, "EVAL \"return KEYS[1]\" 1 app:a"), "-ERR a script names keys by itself");
}

static void the_leaders_monitors_see_what_a_script_calls(void **state)
{
    talk *t = *state;
    int seen = 0;
    for (int who = ALSO1; who <= ALSO3; who++) ASK(who, "MONITOR", "OK");
    ASK(AT2, "EVAL \"return redis.call('incr', 'n')\" 0", "1");
    for (int who = ALSO1; who <= ALSO3; who++) seen += strstr(talk_heard(t, who), "[0 lua] \"incr\" \"n\"") != NULL;
    assert_int_equal(seen, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(arguments_of_valkey),
        TALK_TEST(xread_plus_gives_the_last_entry),
        TALK_TEST(scripts),
        TALK_TEST(a_script_is_routed_only_from_level_6),
        TALK_TEST(the_leaders_monitors_see_what_a_script_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

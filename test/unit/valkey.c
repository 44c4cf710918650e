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

#define RELEASE   "EVALSHA c3f8721cbb97f72bc19e972846bd7aaf91901658 1 "
#define REACQUIRE "EVALSHA 1cac51482acf5858da00f6d685d68f886cd6b6b2 1 "
#define EXTEND    "EVALSHA a4e8783852e6b949f9ef3a97212805108459a890 1 "

static void the_lock_of_redis_py_works_where_no_script_runs(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE dev PREFIX dev: PROTOCOL paxos NUMBER 20", "OK");
    talk_run(t, 3000);
    ASK(AT2, "SET dev:l me NX PX 600000", "OK");
    ASK(AT3, RELEASE "dev:l you\r\n" REACQUIRE "dev:l you 1\r\n" EXTEND "dev:l you 1 1\r\nTTL dev:l", "0 0 0 600");
    ASK(AT3, EXTEND "dev:l me 100000 0\r\nTTL dev:l", "1 700");
    ASK(AT3, EXTEND "dev:l me 200000 1\r\nTTL dev:l", "1 200");
    ASK(AT3, "PERSIST dev:l\r\n" EXTEND "dev:l me 1 0\r\n" EXTEND "dev:l me 1 1\r\nTTL dev:l", "1 0 0 -1");
    ASK(AT3, "MULTI\r\n" REACQUIRE "dev:l me 50000\r\nTTL dev:l\r\nEXEC", "OK QUEUED QUEUED 1 50");
    ASK(AT1, "ACL SETUSER narrow on nopass ~* +@all -delifeq", "OK");
    ASK(ALSO1, "AUTH narrow any", "OK");
    talk_begins(talk_ask(t, ALSO1, RELEASE "dev:l me"), "-NOPERM");
    ASK(ALSO2, "SELECT 20\r\n" RELEASE "l me\r\n" RELEASE "l me", "OK 1 0");
    talk_begins(talk_ask(t, AT2, "EVAL \"return 1\" 1 dev:l me"),
                "-ERR a script names keys by itself, and space 'dev' (paxos) runs no scripts");
    talk_begins(talk_ask(t, AT2, RELEASE "elsewhere me"), "-NOSCRIPT");
}

static void a_deadline_is_renewed_only_from_level_6(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET l me EX 100\r\nEXPIRE l 50 IFEQ me ADD\r\nEXPIRE l -20 ADD\r\nTTL l", "OK 1 1 130");
    ASK(AT1, "EXPIRE none 1 IFEQ \"\"\r\nEXPIRE l 1 IFEQ", "0 -ERR Unsupported option IFEQ");
    ASK(AT1, "EXPIREAT l 1 ADD", "-ERR Unsupported option ADD");
    ASK(AT1, "PEXPIRE l 9223372036854775807 ADD", "-ERR invalid expire time in 'pexpire' command");
    talk_begins(talk_ask(t, AT1, "SADD s a\r\nEXPIRE s 1 IFEQ a"), "1 -WRONGTYPE");
    t->g.nodes[talk_node(AT1)].w.node->env.level = SK_LEVEL_5;
    ASK(AT1, "EXPIRE l 1 IFEQ me", "-ERR Unsupported option IFEQ");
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
        TALK_TEST(the_lock_of_redis_py_works_where_no_script_runs),
        TALK_TEST(a_deadline_is_renewed_only_from_level_6),
        TALK_TEST(the_leaders_monitors_see_what_a_script_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

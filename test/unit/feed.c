// The change feed. The first tests are named after the nine properties that etcd's robustness tests check of a watch.
#include "test/support/talk.h"

#define CREATED(id, key, value) " " id " event set key " key " change created type string value " value

static void ordered_and_unique(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET before 0\r\nFEED START", "OK 0-0");
    ASK(AT2, "SET a 1", "OK");
    talk_send(t, AT3, "SET b 2");
    talk_run(t, 2);
    talk_stop(t, 1); // the write is sent again to the next leader
    assert_string_equal(talk_answer(t, AT3), "OK");
    for (int who = AT2; who <= AT3; who++)
        ASK(who, "XREAD STREAMS __feed__ 0", "__feed__" CREATED("1-0", "a", "1") CREATED("2-0", "b", "2"));
}

static void is_create_and_previous_value(void **state)
{
    talk *t = *state;
    ASK(AT1, "FEED START\r\nSET a 1\r\nINCR a\r\nGETDEL a\r\nSET a 3", "0-0 OK 2 2 OK");
    ASK(AT2, "XREAD STREAMS __feed__ 1",
        "__feed__ 2-0 event incrby key a change updated type string value 2 previous 1"
        " 3-0 event del key a change deleted type string previous 2" CREATED("4-0", "a", "3"));
}

static void atomic(void **state)
{
    talk *t = *state;
    ASK(AT1, "FEED START", "0-0");
    BLOCKS(AT2, "XREAD COUNT 1 BLOCK 0 STREAMS __feed__ $");
    talk_ask(t, AT1, "MULTI\r\nSET a 1\r\nGET a\r\nSET b 2\r\nEXEC\r\nSET c 3");
    HEARS(AT2, "__feed__" CREATED("1-0", "a", "1") CREATED("1-1", "b", "2"));
}

static void reliable(void **state)
{
    talk *t = *state;
    talk_ask(t, AT1, "FEED START\r\nSADD s a\r\nSADD s a\r\nLPOP s\r\nDEL none\r\nRENAME s r\r\nPEXPIRE r 50");
    talk_run(t, 1500);
    talk_ask(t, AT1, "RPUSH q a\r\nBRPOP q 0\r\nFLUSHDB");
    ASK(AT3, "XREAD COUNT 1 STREAMS __feed__ 0", "__feed__ 1-0 event sadd key s change created type set");
    ASK(AT3, "XREAD STREAMS __feed__:s 1",
        "__feed__:s 2-1 event rename_from key s change deleted type set 7-0 event flushdb");
    ASK(AT3, "XREAD STREAMS __feed__ 2-1",
        "__feed__ 3-0 event expire key r change updated type set"
        " 4-0 event expired key r change deleted type set"
        " 5-0 event rpush key q change created type list"
        " 6-0 event rpop key q change deleted type list 7-0 event flushdb");
}

static void filtered_and_bookmarkable(void **state)
{
    talk *t = *state;
    ASK(AT1, "FEED START MAXBYTES 1024", "0-0");
    BLOCKS(AT2, "XREAD BLOCK 0 STREAMS __feed__:user/ 0");
    ASK(AT1, "SET a 1", "OK");
    HEARS(AT2, "");
    ASK(AT1, "SET b 1", "OK");
    HEARS(AT2, "__feed__:user/ 2-0 event progress");
    ASK(AT1, "MSET c 1 d 1 user/1 x e 1 f 1", "OK");
    ASK(AT2, "XREAD STREAMS __feed__:user/ 2-0", "__feed__:user/" CREATED("3-2", "user/1", "x"));
}

static void resumable(void **state)
{
    talk *t = *state;
    ASK(AT1, "FEED START\r\nSET a 1", "0-0 OK");
    talk_stop(t, 3);
    ASK(AT1, "SET b 2", "OK");
    for (int i = 0; i < 400; i++) ASK(AT1, "SET k v", "OK");
    group_start(&t->g, 3);
    talk_connect(t, 3);
    GROUP_UNTIL(&t->g, group_facts(&t->g, 3).snapshots_installed);
    ASK(AT3, "XREAD COUNT 1 BLOCK 0 STREAMS __feed__ 1-0", "__feed__" CREATED("2-0", "b", "2"));
}

static void positions_that_cannot_be_served_are_errors(void **state)
{
    talk *t = *state;
    talk_begins(talk_ask(t, AT2, "XREAD BLOCK 0 STREAMS __feed__ $"), "-NOFEED");
    ASK(AT1, "FEED START MAXBYTES 1024", "0-0");
    for (int i = 0; i < 30; i++) ASK(AT1, "SET k v", "OK");
    talk_begins(talk_ask(t, AT2, "XREAD BLOCK 0 STREAMS __feed__ 18-0"), "-FEEDGONE 19-0 ");
    talk_begins(talk_ask(t, AT2, "XREAD BLOCK 0 STREAMS __feed__ 19-0"), "__feed__ 20-0 ");
    talk_begins(talk_ask(t, AT2, "XREAD BLOCK 0 STREAMS __feed__ 31-0"), "-FEEDAHEAD 30-0 ");
    BLOCKS(AT2, "XREAD BLOCK 0 STREAMS __feed__ 30-0");
    ASK(AT1, "FEED STOP", "OK");
    talk_begins(talk_answer(t, AT2), "-NOFEED");
    ASK(AT1, "FEED START", "31-0");
    talk_begins(talk_ask(t, AT2, "XREAD STREAMS __feed__ 30-0"), "-FEEDGONE 31-0 ");
}

static void a_transaction_reads_keys_with_their_position(void **state)
{
    talk *t = *state;
    ASK(AT1, "FEED START", "0-0");
    talk_send(t, ALSO1, "MULTI\r\nGET a\r\nSET a 1\r\nEXEC"); // both run at the leader, in one turn
    talk_begins(talk_ask(t, AT1, "MULTI\r\nGET a\r\nFEED INFO\r\nEXEC"), "OK QUEUED QUEUED 1 oldest 0-0 newest 1-0 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(ordered_and_unique),
        TALK_TEST(is_create_and_previous_value),
        TALK_TEST(atomic),
        TALK_TEST(reliable),
        TALK_TEST(filtered_and_bookmarkable),
        TALK_TEST(resumable),
        TALK_TEST(positions_that_cannot_be_served_are_errors),
        TALK_TEST(a_transaction_reads_keys_with_their_position),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

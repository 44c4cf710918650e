// Blocking commands on three nodes.
#include <stdlib.h>

#include "test/support/talk.h"

static void a_follower_is_woken_before_the_next_heartbeat(void **state)
{
    talk *t = *state;
    for (int i = 0; i < 5; i++) {
        BLOCKS(AT2, "BLPOP other q 0");
        ASK(AT3, "MULTI\r\nRPUSH q a\r\nEXEC", "OK QUEUED 1");
        HEARS(AT2, "q a");
    }
}

static void waiting_writes_nothing(void **state)
{
    talk *t = *state;
    uint64_t last = group_facts(&t->g, 1).status.last;
    ASK(AT2, "BLPOP q 0.05\r\nBZMPOP 0.05 1 z MIN\r\nXREAD BLOCK 50 STREAMS s $", "nil nil nil");
    ASK(AT2, "BLMOVE q r UP DOWN 0", "-ERR syntax error");
    assert_int_equal(group_facts(&t->g, 1).status.last, last);
    ASK(AT2, "MULTI\r\nBLPOP q 0\r\nEXEC", "OK QUEUED nil");
}

static void the_longest_waiting_is_served_first_on_any_node(void **state)
{
    talk *t = *state;
    static const int order[] = {AT3, AT1, ALSO2, AT2, ALSO3};
    for (sk_node_id id = 1; id <= 3; id++) { // equal disks, so that chance does not decide who commits first
        sim_disk_config *disk = sim_disk_knobs(t->g.nodes[id].w.disk);
        disk->sync_min = disk->sync_max = 500 * SK_US;
    }
    for (size_t i = 0; i < 5; i++) BLOCKS(order[i], "BRPOP q 0");
    uint64_t last = group_facts(&t->g, 1).status.last;
    for (size_t i = 0; i < 15; i++) {
        ASK(ALSO1, "LPUSH q a", "1");
        HEARS(order[i % 5], "q a");
        BLOCKS(order[i % 5], "BRPOP q 0");
    }
    // A pop comes up empty only if an advert overtakes the news of a commit: here in the three turns that pass from one
    // follower to the other. A race of all nodes would take 60 entries.
    assert_in_range(group_facts(&t->g, 1).status.last - last, 30, 33);
}

static void W11_a_wait_ends_when_the_copy_moves(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE p PREFIX p: PROTOCOL primary OPTION nodes 1,2\r\nSET p:k 1", "OK OK");
    BLOCKS(AT2, "BLPOP p:q 0");
    BLOCKS(ALSO2, "XREAD BLOCK 0 STREAMS p:s $");
    ASK(AT1, "SPACE ALTER p OPTION nodes 1,3", "OK");
    talk_begins(talk_answer(t, AT2), "-TRYAGAIN this node's copy");
    talk_begins(talk_answer(t, ALSO2), "-TRYAGAIN this node's copy");
}

// Even a synchronous space loses writes if its operator says so.
static void K11_wait_confirms_nothing_across_a_forced_failover(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE p PREFIX p: PROTOCOL primary OPTION nodes 1,2 min-copies 1 failover manual", "OK");
    ASK(AT3, "SET p:k 1\r\nWAIT 1 0", "OK 1");
    ASK(AT3, "SET p:k 2", "OK");
    ASK(AT1, "SPACE ALTER p OPTION primary 2", "OK"); // a hand-over loses nothing
    talk_run(t, 1000);
    ASK(AT3, "WAIT 1 0\r\nSET p:k 3", "1 OK");
    ASK(AT1, "SPACE ALTER p OPTION primary 0 force-primary 1", "OK");
    talk_run(t, 1000);
    ASK(AT3, "SET p:other 1\r\nWAIT 1 50\r\nWAIT 1 50", "OK 0 0");
    ASK(AT3, "SET p:k 3\r\nWAIT 1 0", "OK 1");
}

static enum post lose_to_3(group *g, const letter *l)
{
    return l->to == 3 ? POST_LOSE : POST_DELIVER;
}

static void a_stuck_node_does_not_keep_its_place(void **state)
{
    talk *t = *state;
    BLOCKS(AT3, "BLPOP q 0");
    BLOCKS(AT2, "BLPOP q 0");
    t->g.post = lose_to_3;
    ASK(AT1, "RPUSH q a", "1");
    talk_run(t, 60);
    HEARS(AT2, "q a");
}

static void waits_outlive_the_leader(void **state)
{
    talk *t = *state;
    ASK(AT1, "XGROUP CREATE s g $ MKSTREAM", "OK");
    BLOCKS(AT2, "BLMOVE q r LEFT LEFT 0");
    BLOCKS(AT3, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    BLOCKS(ALSO3, "XREAD BLOCK 0 STREAMS s $");
    talk_stop(t, 1);
    talk_run(t, 3000);
    ASK(ALSO2, "RPUSH q a\r\nXADD s 1-1 f v", "1 1-1");
    HEARS(AT2, "a");
    HEARS(AT3, "s 1-1 f v");
    HEARS(ALSO3, "s 1-1 f v");
}

static void what_was_popped_for_a_client_that_left_is_put_back(void **state)
{
    talk *t = *state;
    ASK(AT1, "RPUSH q a b c\r\nZADD z 0.1 a -inf b 3 c", "3 3");
    talk_ask(t, AT3, "HELLO 3");
    talk_run(t, 200);
    talk_send(t, AT2, "BLMPOP 0 1 q RIGHT COUNT 2");
    talk_send(t, AT3, "BZMPOP 0 1 z MIN COUNT 2");
    talk_hang_up(t, AT2);
    talk_hang_up(t, AT3);
    talk_run(t, 300);
    ASK(AT1, "LRANGE q 0 -1\r\nZRANGEBYSCORE z -inf 0.1", "a b c b a");
    COUNTS(ALSO2, "blocking_pops_returned:1");
    COUNTS(ALSO3, "blocking_pops_returned:1");
}

static void a_pop_that_is_put_back_keeps_the_time_to_live(void **state)
{
    talk *t = *state;
    ASK(AT3, "RPUSH q a\r\nEXPIRE q 30\r\nRPUSH r b\r\nEXPIRE r 30\r\nLLEN r", "1 1 1 1 1");
    t->g.post = lose_to_3;
    talk_begins(talk_ask(t, AT3, "BLPOP none q 0.1"), "-UNKNOWN");
    t->g.post = NULL;
    talk_run(t, 3000);
    t->g.post = lose_to_3;
    talk_begins(talk_ask(t, AT3, "BLPOP r 0.1"), "-UNKNOWN");
    ASK(AT1, "RPUSH r c", "1"); // a new key, which must not get the old one's deadline
    t->g.post = NULL;
    talk_run(t, 3000);
    ASK(AT1, "LRANGE q 0 -1\r\nLRANGE r 0 -1\r\nTTL r", "a b c -1");
    assert_in_range(atoi(talk_ask(t, AT1, "TTL q")), 1, 25);
    COUNTS(ALSO3, "blocking_pops_returned:2");
}

static void a_pop_that_was_answered_unknown_is_put_back(void **state)
{
    talk *t = *state;
    ASK(AT3, "RPUSH q a\r\nLLEN q", "1 1");
    t->g.post = lose_to_3;
    talk_begins(talk_ask(t, AT3, "BLPOP q 0.1"), "-UNKNOWN");
    ASK(AT1, "LLEN q", "0");
    t->g.post = NULL;
    ASK(AT1, "BLPOP q 0", "q a");
}

static void a_snapshot_wakes_waiters(void **state)
{
    talk *t = *state;
    BLOCKS(AT3, "BLPOP q 0");
    group_unlink(&t->g, 1, 3);
    ASK(AT1, "RPUSH q a", "1");
    for (int i = 0; i < 400; i++) ASK(AT1, "SET k v", "OK");
    group_link(&t->g, 1, 3);
    assert_string_equal(talk_answer(t, AT3), "q a");
    assert_true(group_facts(&t->g, 3).snapshots_installed > 0);
}

static void spaces_come_and_go(void **state)
{
    talk *t = *state;
    BLOCKS(AT2, "BLPOP j/q 0");
    ASK(AT1, "SPACE CREATE jobs PREFIX j/ PROTOCOL raft", "OK");
    talk_begins(talk_answer(t, AT2), "-TRYAGAIN");
    talk_run(t, 1000);
    BLOCKS(AT2, "BLPOP j/q 0");
    BLOCKS(AT3, "XREAD BLOCK 0 STREAMS j/s j/t $ $");
    ASK(AT1, "MULTI\r\nRPUSH j/q a\r\nXADD j/s 1 f v\r\nXADD j/t 2 f v\r\nEXEC", "OK QUEUED QUEUED QUEUED 1 1-0 2-0");
    HEARS(AT2, "j/q a");
    HEARS(AT3, "j/s 1-0 f v j/t 2-0 f v");
    BLOCKS(AT2, "BLPOP j/q 0");
    ASK(AT1, "SPACE DROP jobs FORCE", "OK");
    talk_begins(talk_answer(t, AT2), "-TRYAGAIN");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(a_follower_is_woken_before_the_next_heartbeat),
        TALK_TEST(waiting_writes_nothing),
        TALK_TEST(the_longest_waiting_is_served_first_on_any_node),
        TALK_TEST(W11_a_wait_ends_when_the_copy_moves),
        TALK_TEST(K11_wait_confirms_nothing_across_a_forced_failover),
        TALK_TEST(a_stuck_node_does_not_keep_its_place),
        TALK_TEST(waits_outlive_the_leader),
        TALK_TEST(what_was_popped_for_a_client_that_left_is_put_back),
        TALK_TEST(a_pop_that_was_answered_unknown_is_put_back),
        TALK_TEST(a_pop_that_is_put_back_keeps_the_time_to_live),
        TALK_TEST(a_snapshot_wakes_waiters),
        TALK_TEST(spaces_come_and_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// The reply to a new bound, on three nodes. Node 1 leads all spaces.
#include "redis/keyspace/data.h"
#include "test/support/talk.h"

static const sk_space *space_at(talk *t, int who, uint32_t id)
{
    return sk_spaces_find(&t->g.nodes[talk_node(who)].w.node->spaces, id);
}

// Stops in the very turn of the reply.
static void alter(talk *t, int who, const char *line)
{
    talk_send(t, who, line);
    for (int ms = 0; ms < 60000 && !t->list[who].output.size; ms++) talk_turn(t);
    assert_string_equal(talk_heard(t, who), "OK");
}

static void a_bound_holds_when_it_is_acknowledged(void **state)
{
    talk *t = *state;
    ASK(AT1, "SPACE CREATE a PREFIX a: PROTOCOL raft", "OK");
    talk_run(t, 50);
    alter(t, AT1, "SPACE ALTER default OPTION memory-max 4mb");
    assert_int_equal(space_at(t, AT1, SK_SPACE_DEFAULT)->controls.memory_max, 4 << 20);
    alter(t, AT2, "CONFIG SET maxmemory 5mb");
    assert_int_equal(space_at(t, AT2, SK_SPACE_DEFAULT)->controls.memory_max, 5 << 20);
    alter(t, AT3, "SPACE ALTER a OPTION memory-max 6mb");
    assert_int_equal(space_at(t, AT3, SK_SPACE_FIRST_ID)->controls.memory_max, 6 << 20);
}

static enum post lose_default(group *g, const letter *l)
{
    return l->frame.space == SK_SPACE_DEFAULT ? POST_LOSE : POST_DELIVER;
}

static void a_space_without_a_leader_gets_its_bound_later(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET k 1", "OK");
    t->g.post = lose_default;
    alter(t, AT2, "SPACE ALTER default OPTION memory-max 4mb");
    assert_int_not_equal(space_at(t, AT2, SK_SPACE_DEFAULT)->controls.memory_max, 4 << 20);
    t->g.post = NULL;
    talk_run(t, 10000);
    assert_int_equal(space_at(t, AT2, SK_SPACE_DEFAULT)->controls.memory_max, 4 << 20);
}

static void protection_is_awaited_in_a_space_without_a_bound(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET k 1", "OK");
    t->g.post = lose_default;
    talk_send(t, AT2, "SPACE ALTER default OPTION protect-site yes");
    talk_run(t, 100);
    assert_string_equal(talk_heard(t, AT2), "");
    t->g.post = NULL;
    assert_string_equal(talk_answer(t, AT2), "OK");
    assert_true(sk_keyspace_is_protected(sk_keyspace_of(space_at(t, AT2, SK_SPACE_DEFAULT)->machine)));
}

static void a_client_may_leave_before_the_reply(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET k 1", "OK");
    talk_send(t, AT2, "SPACE ALTER default OPTION memory-max 4mb");
    talk_hang_up(t, AT2);
    talk_run(t, 1000);
    assert_int_equal(space_at(t, AT1, SK_SPACE_DEFAULT)->controls.memory_max, 4 << 20);
}

// It has no log of the space, so the bound never reaches it.
static void a_witness_does_not_wait_for_the_bound(void **state)
{
    talk *t = *state = sk_alloc_zeroed(sizeof *t);
    group_prepare(&t->g, 3);
    t->g.nodes[3].identity.witness = true;
    group_open(&t->g);
    GROUP_UNTIL(&t->g, group_leader(&t->g) == 1);
    for (sk_node_id id = 1; id <= 3; id++) talk_connect(t, id);
    ASK(AT1, "SET k 1", "OK");
    talk_run(t, 500);
    talk_send(t, AT3, "SPACE ALTER default OPTION memory-max 4mb");
    HEARS(AT3, "OK");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(a_bound_holds_when_it_is_acknowledged),
        TALK_TEST(a_space_without_a_leader_gets_its_bound_later),
        TALK_TEST(protection_is_awaited_in_a_space_without_a_bound),
        TALK_TEST(a_client_may_leave_before_the_reply),
        cmocka_unit_test_teardown(a_witness_does_not_wait_for_the_bound, talk_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

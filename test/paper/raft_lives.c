// Every number that a leader keeps of a peer belongs to one life of it (pitfalls, line O22): a peer that died and came
// back is asked anew, whatever its earlier lives had said, done or been promised. Three nodes; the disk of node 3 loses
// its newest records.
#include "test/support/raft_cluster.h"

// Dies and comes back without the records above `kept`; the loss is found.
static void come_back_without(cluster *c, sk_node_id id, uint64_t kept)
{
    cluster_kill(c, id);
    member *m = &c->nodes[id];
    while (m->disk_count && m->disk[m->disk_count - 1].record.number > kept)
        slice_drop(m->disk[--m->disk_count].record.payload);
    cluster_start(c, id, true);
    assert_true(status_of(c, id).recovering);
}

static void reconnect(cluster *c, sk_node_id a, sk_node_id b)
{
    c->cut[a][b] = c->cut[b][a] = false;
    cluster_link(c, a, b, false);
    cluster_link(c, a, b, true);
    cluster_link(c, b, a, true);
}

static void pass(cluster *c, int turns)
{
    for (int i = 0; i < turns; i++) {
        c->now += 20 * SK_MS;
        cluster_settle(c);
    }
}

// Node 3 was refilled by leader 1, and its answers from then on are lost.
static void heal_unheard(cluster *c)
{
    cluster_kill(c, 3);
    cluster_start(c, 3, true);
    for (int i = 0; i < 100 && status_of(c, 3).recovering; i++) {
        pass(c, 1);
        uint64_t heal = raft_of(c, 1)->peers[2].heal_index;
        if (heal && raft_of(c, 1)->commit >= heal && raft_of(c, 3)->verified >= heal) c->cut[3][1] = true;
    }
    assert_false(status_of(c, 3).recovering);
    assert_true(raft_of(c, 1)->peers[2].recovering);
}

// Node 3 acknowledged the write while it was not counted. No further append will come to count it.
static void a_healed_peer_counts_for_what_it_already_has(void **state)
{
    cluster *c = lab_new(3);
    cluster_make_leader(c, 1);
    cluster_kill(c, 3);
    cluster_start(c, 3, true);
    for (int i = 0; i < 100 && !sk_raft_heal_of(raft_of(c, 1), &raft_of(c, 1)->peers[2]); i++) pass(c, 1);
    cluster_kill(c, 2);
    uint64_t write = cluster_submit(c, 1, "x");
    cluster_settle(c);
    assert_int_equal(c->ends[write].kind, END_NONE);
    pass(c, 100);
    assert_false(status_of(c, 3).recovering);
    assert_int_equal(c->ends[write].kind, END_APPLIED);
    cluster_close(c);
}

// Node 1, cut off, goes on leading its term; 2 and 3 elect 2, which answers a write.
static uint64_t write_behind_its_back(cluster *c)
{
    uint64_t term = status_of(c, 1).epoch;
    cluster_isolate(c, 1, true);
    cluster_link(c, 2, 1, false);
    cluster_link(c, 3, 1, false);
    raft_inside(c, 3)->election_at = c->now + 1000 * SK_S;
    c->now += SK_MS;
    cluster_campaign(c, 2);
    cluster_settle(c);
    assert_int_equal(status_of(c, 2).role, SK_ROLE_LEADER);
    uint64_t write = cluster_submit(c, 2, "answered");
    cluster_settle(c);
    assert_int_equal(c->ends[write].kind, END_APPLIED);
    assert_int_equal(status_of(c, 1).role, SK_ROLE_LEADER);
    assert_int_equal(status_of(c, 1).epoch, term);
    return c->ends[write].position;
}

// The entry that heals must come after the replica stopped voting: one of its earlier recovery does not, since it voted
// in between.
static void O22_a_second_loss_is_not_healed_by_the_first_ones_entry(void **state)
{
    (void)state;
    cluster *c = lab_new(3);
    cluster_make_leader(c, 1);
    cluster_submit(c, 1, "x");
    cluster_settle(c);
    heal_unheard(c);
    uint64_t kept = c->nodes[3].durable_number;
    write_behind_its_back(c);

    come_back_without(c, 3, kept); // with the vote for 2, and what was answered
    cluster_isolate(c, 2, true);
    reconnect(c, 1, 3);
    pass(c, 20);
    assert_true(status_of(c, 3).recovering);
    uint64_t other = cluster_submit(c, 1, "instead of it"); // the cluster checks that no position gets two entries
    pass(c, 20);
    assert_int_not_equal(c->ends[other].kind, END_APPLIED);

    reconnect(c, 1, 2);
    reconnect(c, 2, 3);
    c->latency = SK_MS;
    cluster_run(c, 10 * SK_S);
    assert_false(status_of(c, 3).recovering);
    assert_int_equal(status_of(c, 3).applied, status_of(c, 2).applied);
    cluster_close(c);
}

// A question is the first that the leader hears of node 3's new life: it cannot know yet whether that one counts.
static void O22_a_question_of_an_unknown_life_confirms_nothing(void **state)
{
    (void)state;
    cluster *c = lab_new(3);
    cluster_make_leader(c, 1);
    cluster_submit(c, 1, "x");
    cluster_settle(c);
    uint64_t kept = c->nodes[3].durable_number;
    uint64_t written = write_behind_its_back(c);

    come_back_without(c, 3, kept);
    cluster_isolate(c, 2, true);
    lab_freeze(c);
    reconnect(c, 1, 3);
    cluster_durable(c, 3);
    assert_true(cluster_deliver_kind(c, 1, 3, SK_RAFT_HEARTBEAT));
    cluster_durable(c, 3);
    cluster_drop(c, 3, 1); // its answer, which says that it is recovering, is lost with the link
    cluster_link(c, 3, 1, false);
    cluster_link(c, 3, 1, true);
    uint64_t read = cluster_read(c, 3);
    cluster_turn(c, 3);
    assert_true(cluster_deliver_kind(c, 3, 1, SK_RAFT_READ));
    assert_int_equal(status_of(c, 1).role, SK_ROLE_LEADER);
    for (sk_node_id id = 1; id <= 3; id++) c->nodes[id].disk_auto = true;
    pass(c, 20);
    assert_false(c->ends[read].kind == END_QUERIED && c->ends[read].position < written);
    cluster_close(c);
}

// ... and what held of an earlier life does not hold this one back: it says itself that it is whole.
static void O22_healed_in_an_earlier_life_is_healed(void **state)
{
    (void)state;
    cluster *c = lab_new(3);
    cluster_make_leader(c, 1);
    cluster_submit(c, 1, "x");
    cluster_settle(c);
    uint64_t term = status_of(c, 1).epoch;
    heal_unheard(c);
    cluster_kill(c, 3);
    cluster_start(c, 3, false);
    assert_false(status_of(c, 3).recovering);
    cluster_isolate(c, 2, true);
    reconnect(c, 1, 3);
    uint64_t write = cluster_submit(c, 1, "of the two");
    pass(c, 10);
    assert_int_equal(c->ends[write].kind, END_APPLIED);
    assert_int_equal(status_of(c, 1).epoch, term);
    cluster_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O22_a_second_loss_is_not_healed_by_the_first_ones_entry),
        cmocka_unit_test(O22_a_question_of_an_unknown_life_confirms_nothing),
        cmocka_unit_test(O22_healed_in_an_earlier_life_is_healed),
        cmocka_unit_test(a_healed_peer_counts_for_what_it_already_has),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// One round trip through a follower: pitfalls R34 and R35 (src/protocol/raft/announce.c). Node 1 leads.
#include "test/support/raft_members.h"

static cluster *three(void)
{
    return members_found(members_new(3, 3, 1));
}

static bool has_applied(cluster *c, sk_node_id id, uint64_t index)
{
    return c->nodes[id].machine.position >= index;
}

// A write of `origin`'s client is on the leader's disk, and no message has been delivered. Returns its index.
static uint64_t write_for(cluster *c, sk_node_id origin)
{
    cluster_drop_all(c);
    cluster_submit_for(c, 1, origin, "w");
    cluster_turn(c, 1);
    cluster_durable(c, 1);
    return status_of(c, 1).last;
}

static bool announces_to(cluster *c, sk_node_id origin)
{
    write_for(c, origin);
    return cluster_find(c, 1, 0, SK_RAFT_DURABLE) != NULL;
}

static void store_at(cluster *c, sk_node_id id)
{
    assert_true(cluster_deliver_kind(c, 1, id, SK_RAFT_APPEND));
    cluster_durable(c, id);
}

// Node 2 has answered a write, and the leader does not know that it is committed.
static uint64_t answered_by_follower(cluster *c)
{
    uint64_t index = write_for(c, 2);
    store_at(c, 2);
    assert_true(cluster_deliver_kind(c, 1, 2, SK_RAFT_DURABLE));
    assert_true(has_applied(c, 2, index) && status_of(c, 1).committed < index);
    return index;
}

static uint64_t read_through(cluster *c, sk_node_id id)
{
    uint64_t read = cluster_read(c, id);
    cluster_turn(c, id);
    assert_true(cluster_deliver_kind(c, id, 1, SK_RAFT_READ));
    assert_true(cluster_deliver_kind(c, 1, id, SK_RAFT_READ_ANSWER));
    return read;
}

static void what_a_follower_answered_survives_it(void **state)
{
    cluster *c = three();
    uint64_t index = answered_by_follower(c);
    members_stop(c, 1);
    members_stop(c, 2);
    cluster_start(c, 1, false);
    assert_true(commits(c, cluster_elect(c), SK_S) && has_applied(c, 3, index)); // the cluster compares the entries
    cluster_close(c);
}

static void only_a_waiting_follower_is_told(void **state)
{
    cluster *c = three();
    assert_false(announces_to(c, 0) || announces_to(c, 1));
    assert_true(announces_to(c, 2));
    assert_null(cluster_find(c, 1, 3, SK_RAFT_DURABLE));
    assert_false(announces_to(c, 1));
    cluster_close(c);
}

static void R34_the_follower_waits_for_its_own_disk(void **state)
{
    cluster *c = three();
    uint64_t index = write_for(c, 2);
    assert_true(cluster_deliver_kind(c, 1, 2, SK_RAFT_APPEND) && cluster_deliver_kind(c, 1, 2, SK_RAFT_DURABLE));
    assert_false(has_applied(c, 2, index));
    cluster_durable(c, 2);
    assert_true(has_applied(c, 2, index));
    cluster_close(c);
}

static void R34_the_leader_announces_only_what_its_disk_has(void **state)
{
    cluster *c = three();
    cluster_submit_for(c, 1, 2, "a");
    cluster_submit_for(c, 1, 2, "b");
    cluster_turn(c, 1);
    store_at(c, 2);
    for (uint64_t missing = 2; missing-- > 0;) {
        cluster_durable_upto(c, 1, raft_of(c, 1)->record_last - missing);
        assert_true(cluster_deliver_kind(c, 1, 2, SK_RAFT_DURABLE));
        assert_int_equal(status_of(c, 2).committed, status_of(c, 1).last - missing);
    }
    cluster_close(c);
}

static void R34_an_announcement_ends_with_its_term(void **state)
{
    cluster *c = three();
    uint64_t index = write_for(c, 2);
    assert_true(cluster_deliver_kind(c, 1, 2, SK_RAFT_DURABLE));
    members_stop(c, 1);
    cluster_campaign(c, 3);
    while (cluster_leader(c) != 3) {
        cluster_turn(c, 3);
        cluster_durable(c, 2);
        cluster_durable(c, 3);
        assert_true(c->packet_count);
        cluster_deliver(c, 0);
    }
    c->nodes[3].disk_auto = false;
    cluster_run(c, 10 * SK_MS);
    assert_int_equal(raft_of(c, 2)->log.durable, index); // another entry, and on no other disk
    assert_false(has_applied(c, 2, index));
    cluster_close(c);
}

static void R34_an_announcement_is_for_one_life(void **state)
{
    cluster *c = three();
    uint64_t index = write_for(c, 2);
    cluster_kill(c, 2);
    cluster_start(c, 2, false);
    store_at(c, 2);
    assert_true(cluster_deliver_kind(c, 1, 2, SK_RAFT_DURABLE));
    assert_false(has_applied(c, 2, index));
    cluster_close(c);
}

static void R34_a_restarted_follower_must_acknowledge_first(void **state)
{
    cluster *c = three();
    members_stop(c, 2);
    cluster_start(c, 2, false);
    assert_true(cluster_deliver_kind(c, 1, 2, SK_RAFT_HEARTBEAT));
    assert_true(cluster_deliver_kind(c, 2, 1, SK_RAFT_HEARTBEAT_ANSWER));
    assert_false(announces_to(c, 2));
    cluster_run(c, 3 * SK_S);
    assert_true(announces_to(c, 2));
    cluster_close(c);
}

static void R34_a_recovering_follower_is_not_told(void **state)
{
    cluster *c = three();
    c->nodes[3].disk_auto = false; // so the entry that would heal it does not commit
    members_stop(c, 2);
    cluster_start(c, 2, true);
    cluster_run(c, 100 * SK_MS);
    assert_true(status_of(c, 2).recovering);
    assert_false(announces_to(c, 2));
    cluster_close(c);
}

static void R34_the_two_must_be_a_majority_of_a_committed_configuration(void **state)
{
    cluster *c = members_found(members_new(3, 5, 1));
    members_want(c, "vvvl-");
    cluster_turn(c, 1);
    assert_false(announces_to(c, 2));
    cluster_run(c, 5 * SK_S);
    assert_true(announces_to(c, 2));
    assert_false(announces_to(c, 4));
    members_want(c, "vvvvv");
    cluster_run(c, 5 * SK_S);
    assert_string_equal(members_text(c, 1), "vvvvv");
    assert_false(announces_to(c, 2));
    cluster_close(c);
}

static void R34_a_new_disk_is_not_told(void **state)
{
    cluster *c = three();
    members_new_disk(c, 2);
    cluster_start(c, 2, false);
    cluster_run(c, SK_S);
    assert_false(announces_to(c, 2));
    cluster_close(c);
}

static void nothing_is_announced_with_a_lease_a_witness_or_the_tie_break(void **state)
{
    cluster *all[] = {members_new(3, 3, 1), members_new(3, 3, 1), members_new(2, 2, 1)};
    all[0]->lease.length = 500 * SK_MS;
    all[1]->nodes[3].witness = true;
    all[2]->nodes[1].tie_break = true;
    for (size_t i = 0; i < 3; i++) {
        assert_false(announces_to(members_found(all[i]), 2));
        cluster_close(all[i]);
    }
}

static void R35_a_read_at_the_leader_waits_for_what_was_announced(void **state)
{
    cluster *c = three();
    uint64_t index = answered_by_follower(c), read = cluster_read(c, 1);
    cluster_turn(c, 1);
    assert_true(cluster_deliver_kind(c, 1, 3, SK_RAFT_HEARTBEAT));
    assert_true(cluster_deliver_kind(c, 3, 1, SK_RAFT_HEARTBEAT_ANSWER));
    assert_int_equal(c->ends[read].kind, END_NONE);
    assert_true(cluster_deliver_kind(c, 2, 1, SK_RAFT_APPEND_ANSWER));
    assert_int_equal(c->ends[read].position, index);
    cluster_close(c);
}

static void R35_a_read_through_the_third_node_sees_it_after_one_round_trip(void **state)
{
    cluster *c = three();
    uint64_t index = answered_by_follower(c);
    assert_true(cluster_deliver_kind(c, 1, 3, SK_RAFT_APPEND));
    uint64_t read = read_through(c, 3);
    assert_int_equal(c->ends[read].kind, END_NONE); // for all it knows, only the leader's disk has the entry
    cluster_durable(c, 3);
    assert_int_equal(c->ends[read].position, index);
    cluster_close(c);
}

static void R35_an_older_version_gets_only_committed_read_indexes(void **state)
{
    cluster *c = three();
    answered_by_follower(c);
    sk_raft_message ask = {.kind = SK_RAFT_READ, .term = status_of(c, 1).epoch, .boot = c->nodes[3].boot, .request = 1};
    cluster_inject(c, 1, 3, &ask);
    assert_null(cluster_find(c, 1, 3, SK_RAFT_READ_ANSWER));
    assert_int_equal(raft_of(c, 1)->reads.count, 1);
    cluster_close(c);
}

static void R35_no_read_waits_for_entries_that_were_lost_with_the_leader(void **state)
{
    cluster *c = three();
    for (int i = 0; i < 3; i++) write_for(c, 2);
    uint64_t read = read_through(c, 3);
    members_stop(c, 1);
    cluster_campaign(c, 3);
    assert_int_equal(cluster_elect(c), 3);
    assert_int_equal(c->ends[read].kind, END_REFUSED);
    assert_true(reads(c, 3, 10 * SK_MS));
    cluster_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_follower_answered_survives_it),
        cmocka_unit_test(only_a_waiting_follower_is_told),
        cmocka_unit_test(R34_the_follower_waits_for_its_own_disk),
        cmocka_unit_test(R34_the_leader_announces_only_what_its_disk_has),
        cmocka_unit_test(R34_an_announcement_ends_with_its_term),
        cmocka_unit_test(R34_an_announcement_is_for_one_life),
        cmocka_unit_test(R34_a_restarted_follower_must_acknowledge_first),
        cmocka_unit_test(R34_a_recovering_follower_is_not_told),
        cmocka_unit_test(R34_the_two_must_be_a_majority_of_a_committed_configuration),
        cmocka_unit_test(R34_a_new_disk_is_not_told),
        cmocka_unit_test(nothing_is_announced_with_a_lease_a_witness_or_the_tie_break),
        cmocka_unit_test(R35_a_read_at_the_leader_waits_for_what_was_announced),
        cmocka_unit_test(R35_a_read_through_the_third_node_sees_it_after_one_round_trip),
        cmocka_unit_test(R35_an_older_version_gets_only_committed_read_indexes),
        cmocka_unit_test(R35_no_read_waits_for_entries_that_were_lost_with_the_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// Membership change (paper 6; thesis 4; docs/internals/raft.md).
#include "test/support/raft_members.h"

static void change(cluster *c, const char *letters)
{
    members_want(c, letters);
    cluster_run(c, 3 * SK_S);
    sk_node_id leader = cluster_elect(c);
    assert_string_equal(members_text(c, leader), letters);
    assert_true(members_of(c, leader).settled && members_of(c, leader).version == c->wanted.version);
}

// Node 1 appends the joint entry. Its messages are still in the network.
static void begin_joint(cluster *c, const char *letters)
{
    members_decide(c, letters);
    members_tell(c, 1);
    for (int i = 0; i < 100 && !raft_of(c, 1)->joint; i++) cluster_run(c, SK_MS);
    assert_true(raft_of(c, 1)->joint);
}

static void split(cluster *c, unsigned side)
{
    for (sk_node_id a = 1; a <= c->count; a++) {
        for (sk_node_id b = 1; b <= c->count; b++) c->cut[a][b] = (side >> (a - 1) ^ side >> (b - 1)) & 1;
    }
}

static bool is_majority(unsigned nodes, unsigned of)
{
    return 2 * __builtin_popcount(nodes & of) > __builtin_popcount(of);
}

static void one_grows_to_three_while_it_serves(void **state)
{
    cluster *c = members_found(members_new(1, 3, 1));
    assert_int_equal(members_of(c, 2).count, 0);
    members_want(c, "vvv");
    for (int i = 0; i < 200; i++) assert_true(commits(c, 1, 5 * SK_MS));
    assert_string_equal(members_text(c, 3), "vvv");
    members_stop(c, 1);
    assert_true(commits(c, cluster_elect(c), SK_S));
    cluster_close(c);
}

static void a_single_voter_does_not_need_its_learners(void **state)
{
    cluster *c = members_found(members_new(1, 3, 1));
    change(c, "vll");
    assert_int_equal(status_of(c, 2).role, SK_ROLE_LEARNER);
    assert_true(reads(c, 2, 10 * SK_MS));
    cluster_isolate(c, 1, true);
    cluster_run(c, 30 * SK_S);
    assert_true(commits(c, 1, SK_MS) && reads(c, 1, SK_MS));
    for (sk_node_id id = 1; id <= 3; id++) assert_int_equal(status_of(c, id).epoch, 1);
    cluster_close(c);
}

static void R14_a_removed_leader_hands_over_in_one_election(void **state)
{
    cluster *c = members_found(members_new(3, 3, 1));
    members_want(c, "xvv");
    for (int i = 0; i < 50; i++) (void)commits(c, cluster_leader(c) ? cluster_leader(c) : 1, SK_MS);
    assert_true(cluster_leader(c) > 1);
    for (uint64_t r = 1; r <= c->next_request; r++) assert_int_not_equal(c->ends[r].why, SK_EUNKNOWN);
    cluster_run(c, 30 * SK_S);
    assert_string_equal(members_text(c, 1), "-vv");
    assert_int_equal(status_of(c, 2).epoch, 2);
    cluster_close(c);
}

static void R14_a_node_removed_behind_a_partition_disturbs_nobody(void **state)
{
    cluster *c = members_found(members_new(3, 3, 1));
    cluster_isolate(c, 3, true);
    change(c, "vv-");
    cluster_heal(c);
    cluster_run(c, 60 * SK_S);
    assert_int_equal(status_of(c, 1).epoch, 1);
    cluster_isolate(c, 2, true);
    assert_false(commits(c, 1, 10 * SK_S));
    cluster_close(c);
}

static void R14_a_demoted_leader_does_not_count_itself_but_may_have_to_stand_again(void **state)
{
    cluster *c = members_found(members_new(2, 2, 1));
    begin_joint(c, "-v");
    while (raft_of(c, 1)->joint) cluster_run(c, SK_MS);
    cluster_isolate(c, 2, true);
    assert_false(commits(c, 1, 10 * SK_S));
    assert_true(raft_of(c, 2)->joint); // it needs the vote of 1, whose log is longer
    cluster_heal(c);
    cluster_run(c, 10 * SK_S);
    change(c, "-v");
    cluster_close(c);
}

// After its restart, node 1 does not know that its demotion is committed. Node 3 still counts it as a voter.
static void R14_a_demoted_node_does_not_vote_for_a_shorter_log(void **state)
{
    cluster *c = members_found(members_new(3, 3, 1));
    members_stop(c, 3);
    assert_true(commits(c, 1, SK_S));
    begin_joint(c, "lvl");
    while (raft_of(c, 1)->joint) cluster_run(c, SK_MS);
    cluster_run(c, SK_MS);
    members_stop(c, 1);
    members_stop(c, 2);
    cluster_start(c, 1, false);
    cluster_start(c, 3, false);
    cluster_run(c, 20 * SK_S);
    assert_int_equal(cluster_leader(c), 0);
    cluster_start(c, 2, false);
    cluster_run(c, 10 * SK_S);
    change(c, "lvl");
    cluster_close(c);
}

static void R15_while_joint_neither_set_of_voters_writes_or_reads_alone(void **state)
{
    for (int round = 0; round < 4; round++) {
        cluster *c = members_new(3, 5, 1);
        if (round & 1) c->lease.length = 200 * SK_MS;
        change(members_found(c), "vvvll");
        begin_joint(c, "vllvv");
        split(c, round & 2 ? 0x19 : 0x07);
        assert_false(commits(c, 1, 300 * SK_MS));
        assert_int_equal(status_of(c, 1).role, SK_ROLE_LEADER);
        assert_false(reads(c, 1, 100 * SK_MS));
        assert_false(reads(c, round & 2 ? 4 : 2, 100 * SK_MS));
        cluster_close(c);
    }
}

static void R15_changes_of_two_leaders_never_commit_under_disjoint_quorums(void **state)
{
    // Ongaro's cases: the change by 1 reaches no other voter; 2 commits another one without 4; then 1 meets 4.
    static const char *const cases[][2] = {{"vvvvvl", "lvvvll"}, {"vvvvvl", "vvvvlv"}, {"vlvvll", "lvvvll"}};
    for (size_t i = 0; i < 3; i++) {
        cluster *c = members_found(members_new(4, 6, 1));
        change(c, "vvvvll");
        split(c, 0x11);
        members_decide(c, cases[i][0]);
        members_tell(c, 1);
        cluster_run(c, 100 * SK_MS);
        members_decide(c, cases[i][1]);
        members_tell(c, 2);
        for (sk_node_id id = 3; id <= 4; id++)
            cluster_step(c, id, (sk_event){.kind = SK_EVENT_POLICY, .policy.campaign = SK_CAMPAIGN_NEVER});
        for (int ms = 0; ms < 10000 && cluster_leader(c) != 2; ms++) cluster_run(c, SK_MS);
        assert_int_equal(cluster_leader(c), 2);
        split(c, 0x19);
        bool second = commits(c, 2, 15 * SK_S), first = commits(c, 1, SK_S);
        assert_false(first && second);
        cluster_heal(c);
        cluster_run(c, 10 * SK_S);
        change(c, cases[i][1]);
        cluster_close(c);
    }
}

static void R16_a_configuration_holds_from_its_append_until_it_is_truncated(void **state)
{
    cluster *c = members_found(members_new(3, 4, 1));
    change(c, "vvvl");
    begin_joint(c, "vvvv");
    cluster_isolate(c, 1, true);
    cluster_run(c, 10 * SK_S);
    for (int healed = 0; healed < 2; healed++) {
        assert_int_equal(sk_raft.peer_status(c->nodes[1].replica, 4).votes, !healed);
        members_stop(c, 1);
        cluster_start(c, 1, false);
        assert_int_equal(sk_raft.peer_status(c->nodes[1].replica, 4).votes, !healed);
        cluster_heal(c);
        for (sk_node_id id = 2; id <= 4; id++) {
            cluster_link(c, 1, id, true);
            cluster_link(c, id, 1, true);
        }
        cluster_run(c, 5 * SK_S);
    }
    cluster_close(c);
}

static bool no_entries_between_voters(cluster *c, const packet *p)
{
    return p->to == 4 || packet_message(p).kind != SK_RAFT_APPEND;
}

// The other voter needs the vote of 1, whose log is longer; 1 needs that of the learner, whose log is newer.
static void a_learner_ahead_of_the_voters_does_not_block_their_election(void **state)
{
    cluster *c = members_found(members_new(3, 4, 1));
    change(c, "vvvl");
    begin_joint(c, "vvvv");
    cluster_isolate(c, 1, true);
    c->filter = no_entries_between_voters;
    while (cluster_leader(c) < 2) cluster_run(c, SK_MS);
    sk_node_id second = cluster_leader(c);
    cluster_run(c, 20 * SK_MS);
    assert_int_equal(sk_raft_log_last_term(&raft_of(c, 4)->log), raft_of(c, second)->term);
    members_stop(c, second);
    while (status_of(c, 1).role == SK_ROLE_LEADER) cluster_run(c, SK_MS);
    c->filter = NULL;
    cluster_heal(c);
    assert_true(commits(c, cluster_elect(c), SK_S));
    cluster_close(c);
}

static void R17_a_lagging_learner_is_not_promoted(void **state)
{
    cluster *c = members_found(members_new(3, 4, 1));
    c->nodes[4].disk_latency = 5 * SK_S;
    members_want(c, "vvvv");
    for (int i = 0; i < 100; i++) {
        if (i == 50) members_stop(c, 3);
        assert_true(commits(c, 1, 200 * SK_MS));
    }
    assert_string_equal(members_text(c, 1), "vvvl");
    assert_false(members_of(c, 1).settled);
    cluster_run(c, 30 * SK_S);
    assert_string_equal(members_text(c, 1), "vvvv");
    cluster_close(c);
}

static void R17_no_change_begins_that_the_new_voters_could_not_finish(void **state)
{
    cluster *c = members_found(members_new(3, 4, 1));
    members_stop(c, 3);
    members_stop(c, 4);
    members_want(c, "v-v-");
    cluster_run(c, 10 * SK_S);
    assert_true(commits(c, 1, 10 * SK_MS));
    members_want(c, "vv-v"); // and a node that never comes holds up nothing else
    cluster_run(c, SK_S);
    assert_string_equal(members_text(c, 1), "vv-l");
    cluster_close(c);
}

// The log is idle, so node 3 has all of it, and it answers every heartbeat.
static void R17_no_change_relies_on_a_disk_that_has_died_unnoticed(void **state)
{
    cluster *c = members_found(members_new(3, 3, 1));
    c->nodes[3].disk_latency = 3600 * SK_S;
    members_want(c, "vxv");
    cluster_run(c, 10 * SK_S);
    assert_true(commits(c, 1, 10 * SK_MS));
    change(c, "vvv");
    cluster_close(c);
}

static void R17_quorums_of_all_old_and_new_sets_of_seven(void **state)
{
    cluster *c = lab_new(7);
    sk_raft_replica *raft = raft_inside(c, 1);
    for (unsigned sets = 1 << 7; sets < 1 << 14; sets++) {
        unsigned next = sets >> 7, old = sets & 127;
        for (unsigned i = 0; i < 7; i++)
            raft->seats.applied.seats[i].votes =
                (uint8_t)((next >> i & 1) * SK_RAFT_NEW | (old >> i & 1) * SK_RAFT_OLD);
        sk_raft_seating_changed(raft);
        for (unsigned nodes = 0; nodes < 128; nodes = 2 * nodes + 1) { // the rest follows by symmetry
            for (unsigned i = 0; i < 7; i++) raft->peers[i].picked = nodes >> i & 1;
            assert_int_equal(sk_raft_picked_suffice(raft),
                             is_majority(nodes, next) && (!old || is_majority(nodes, old)));
        }
    }
    cluster_close(c);
}

static void R19_a_leader_with_an_older_list_finishes_a_change_and_does_not_undo_it(void **state)
{
    cluster *c = members_found(members_new(3, 5, 1));
    change(c, "vvvll");
    begin_joint(c, "vvvvv");
    cluster_run(c, SK_MS);
    members_stop(c, 1);
    cluster_run(c, 20 * SK_S);
    assert_string_equal(members_text(c, 2), "vvvvv");
    assert_false(members_of(c, 2).joint);
    cluster_close(c);
}

static void N03_numbers_come_and_go_without_end_through_snapshots(void **state)
{
    cluster *c = members_found(members_new(3, 4, 1));
    for (unsigned round = 0; round < 200; round++) {
        char letters[] = "vvvv";
        sk_node_id out = 1 + round % 4;
        letters[out - 1] = '-';
        change(c, letters);
        members_new_disk(c, out);
        for (sk_node_id id = 1; id <= 4; id++) {
            if (id == out) continue;
            cluster_take_snapshot(c, id);
            members_stop(c, id);
            cluster_start(c, id, false);
            assert_string_equal(members_text(c, id), letters);
        }
        cluster_start(c, out, false);
        assert_true(commits(c, cluster_elect(c), SK_S));
    }
    assert_true(c->nodes[1].installs >= 49);
    assert_int_equal(sk_raft.peer_status(c->nodes[2].replica, 1).times, 50);
    cluster_close(c);
}

static void R18_the_wiped_founder_of_a_grown_cluster_does_not_found_another(void **state)
{
    cluster *c = members_found(members_new(1, 3, 1));
    change(c, "vvv");
    members_new_disk(c, 1);
    c->nodes[1].joiner = false;
    cluster_isolate(c, 1, true);
    cluster_start(c, 1, false);
    cluster_run(c, 30 * SK_S);
    assert_int_equal(status_of(c, 1).last, 0);
    cluster_close(c);
}

static void a_grown_cluster_resumes_when_all_its_directories_were_moved(void **state)
{
    cluster *c = members_found(members_new(1, 4, 1));
    change(c, "-vvl");
    for (sk_node_id id = 1; id <= 4; id++) members_stop(c, id);
    for (sk_node_id id = 2; id <= 4; id++) {
        c->nodes[id].mark = ++c->mark_last;
        cluster_start(c, id, false);
    }
    assert_true(commits(c, cluster_elect(c), SK_S));
    cluster_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_grows_to_three_while_it_serves),
        cmocka_unit_test(a_single_voter_does_not_need_its_learners),
        cmocka_unit_test(R14_a_removed_leader_hands_over_in_one_election),
        cmocka_unit_test(R14_a_node_removed_behind_a_partition_disturbs_nobody),
        cmocka_unit_test(R14_a_demoted_leader_does_not_count_itself_but_may_have_to_stand_again),
        cmocka_unit_test(R14_a_demoted_node_does_not_vote_for_a_shorter_log),
        cmocka_unit_test(R15_while_joint_neither_set_of_voters_writes_or_reads_alone),
        cmocka_unit_test(R15_changes_of_two_leaders_never_commit_under_disjoint_quorums),
        cmocka_unit_test(R16_a_configuration_holds_from_its_append_until_it_is_truncated),
        cmocka_unit_test(a_learner_ahead_of_the_voters_does_not_block_their_election),
        cmocka_unit_test(R17_a_lagging_learner_is_not_promoted),
        cmocka_unit_test(R17_no_change_begins_that_the_new_voters_could_not_finish),
        cmocka_unit_test(R17_no_change_relies_on_a_disk_that_has_died_unnoticed),
        cmocka_unit_test(R17_quorums_of_all_old_and_new_sets_of_seven),
        cmocka_unit_test(R19_a_leader_with_an_older_list_finishes_a_change_and_does_not_undo_it),
        cmocka_unit_test(N03_numbers_come_and_go_without_end_through_snapshots),
        cmocka_unit_test(R18_the_wiped_founder_of_a_grown_cluster_does_not_found_another),
        cmocka_unit_test(a_grown_cluster_resumes_when_all_its_directories_were_moved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

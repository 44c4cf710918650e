// The witness and the two-node tie-break (docs/internals/raft.md). Nodes 1 and 2 have the data; 3 is the witness.
#include "test/support/raft_members.h"

static cluster *site(void)
{
    cluster *c = members_new(3, 4, 1);
    c->nodes[3].witness = true;
    assert_string_equal(members_text(members_found(c), 2), "vvw-");
    return c;
}

static bool is_absent(cluster *c, sk_node_id id)
{
    return sk_raft.peer_status(c->nodes[cluster_leader(c)].replica, id).absent;
}

static void nobody_leads(cluster *c)
{
    cluster_run(c, 30 * SK_S);
    assert_int_equal(cluster_leader(c), 0);
}

static void each_may_fail(cluster *c, sk_node_id first)
{
    for (sk_node_id id = first; id < first + 3; id++) {
        members_stop(c, id);
        assert_true(commits(c, cluster_elect(c), 10 * SK_MS) && reads(c, cluster_leader(c), 10 * SK_MS));
        assert_int_equal(is_absent(c, id), id != 3);
        cluster_start(c, id, false);
        cluster_run(c, 4 * SK_S);
        assert_false(is_absent(c, id));
    }
}

static void any_one_of_the_three_may_fail(void **state)
{
    cluster *c = site();
    each_may_fail(c, 1);
    cluster_close(c);
}

static void writes_cost_the_witness_nothing_and_wait_for_both_disks(void **state)
{
    cluster *c = site();
    size_t records = c->nodes[3].disk_count;
    for (int i = 0; i < 100; i++) assert_true(commits(c, 1, 10 * SK_MS));
    assert_int_equal(c->nodes[3].disk_count, records);
    c->nodes[2].disk_auto = false;
    assert_false(commits(c, 1, SK_S));
    assert_true(commits(c, 1, 2 * SK_S) && is_absent(c, 2));
    cluster_close(c);
}

static void R01_R15_one_disk_is_not_enough_before_the_witness_has_stored_the_absence(void **state)
{
    cluster *c = site();
    c->nodes[3].disk_auto = false;
    members_stop(c, 2);
    assert_false(commits(c, 1, 500 * SK_MS));
    cluster_durable(c, 3);
    assert_true(commits(c, 1, 10 * SK_MS));
    cluster_close(c);
}

static void R20_the_witness_is_not_told_before_the_leader_has_the_entry_on_disk(void **state)
{
    cluster *c = site();
    c->nodes[1].disk_auto = false;
    members_stop(c, 2);
    assert_false(commits(c, 1, SK_S));
    members_stop(c, 1);
    cluster_start(c, 2, false);
    assert_int_equal(cluster_elect(c), 2);
    cluster_close(c);
}

static void R15_an_absent_node_is_not_elected_even_with_the_entry_that_says_so(void **state)
{
    for (int has_entry = 0; has_entry < 2; has_entry++) {
        cluster *c = site();
        members_stop(c, 2);
        assert_true(commits(c, 1, 10 * SK_MS));
        if (has_entry) cluster_start(c, 2, false);
        cluster_run(c, 100 * SK_MS);
        members_stop(c, 2);
        assert_true(commits(c, 1, 10 * SK_MS));
        members_stop(c, 1);
        members_stop(c, 3);
        c->nodes[3].witness = false; // it remembers that too
        cluster_start(c, 2, false);
        cluster_start(c, 3, false);
        nobody_leads(c);
        cluster_start(c, 1, false);
        assert_int_equal(cluster_elect(c), 1);
        cluster_close(c);
    }
}

static void a_snapshot_keeps_what_the_witness_asks_for(void **state)
{
    cluster *c = site();
    assert_true(commits(c, 1, SK_S));
    cluster_take_snapshot(c, 2);
    members_stop(c, 1);
    members_stop(c, 2);
    cluster_start(c, 2, false);
    assert_int_equal(cluster_elect(c), 2);
    cluster_close(c);
}

static void a_wiped_or_damaged_witness_has_no_vote_until_both_others_have_agreed(void **state)
{
    for (int damaged = 0; damaged < 2; damaged++) {
        cluster *c = site();
        members_stop(c, 2);
        assert_true(commits(c, 1, 10 * SK_MS));
        members_stop(c, 1);
        members_stop(c, 3);
        cluster_wipe(c, 3);
        if (!damaged) members_new_disk(c, 3);
        cluster_start(c, 2, false);
        cluster_start(c, 3, damaged);
        nobody_leads(c);
        cluster_start(c, 1, false);
        cluster_step(c, 1, (sk_event){.kind = SK_EVENT_SEAT, .seat = {.peer = 3, .mark = c->nodes[3].mark}});
        cluster_run(c, 10 * SK_S);
        each_may_fail(c, 1);
        cluster_close(c);
    }
}

static void a_leader_whose_disk_hangs_gives_way(void **state)
{
    cluster *c = site();
    c->nodes[1].disk_auto = false;
    assert_false(commits(c, 1, 20 * SK_S));
    assert_true(commits(c, 2, 10 * SK_MS));
    cluster_close(c);
}

static void a_witness_joins_and_a_dead_node_is_replaced_beside_it(void **state)
{
    cluster *c = members_new(1, 4, 1);
    c->nodes[3].witness = true;
    members_want(members_found(c), "vvw-");
    cluster_run(c, 3 * SK_S);
    each_may_fail(c, 1);
    members_stop(c, 1);
    members_want(c, "-vwv");
    cluster_run(c, 10 * SK_S);
    assert_string_equal(members_text(c, 4), "-vwv");
    each_may_fail(c, 2);
    cluster_close(c);
}

static void R15_the_tie_break_lets_only_the_lower_of_exactly_two_go_on(void **state)
{
    for (int round = 0; round < 4; round++) {
        size_t count = round & 2 ? 3 : 2;
        cluster *c = members_new(count, count, 1);
        for (sk_node_id id = 1; id <= count; id++) c->nodes[id].tie_break = round & 1;
        cluster_isolate(members_found(c), 1, true);
        cluster_isolate(c, 2, true);
        assert_false(commits(c, 1, SK_S)); // it waits for the other disk first
        cluster_run(c, 20 * SK_S);
        assert_int_equal(commits(c, 1, SK_MS) && reads(c, 1, SK_MS), round == 1);
        assert_false(commits(c, 2, SK_S));
        cluster_heal(c);
        cluster_run(c, 20 * SK_S);
        assert_false(is_absent(c, 2));
        cluster_close(c);
    }
}

static void a_leader_without_a_quorum_does_not_turn_the_witness_against_the_others(void **state)
{
    cluster *c = members_new(4, 4, 1);
    c->nodes[3].witness = true;
    members_stop(members_found(c), 2);
    members_stop(c, 4);
    assert_false(commits(c, 1, SK_S));
    members_stop(c, 1);
    cluster_start(c, 2, false);
    cluster_start(c, 4, false);
    assert_true(commits(c, cluster_elect(c), SK_S));
    cluster_close(c);
}

// Commits a write and stops both nodes. Node 1's disk goes back to before the write.
static void lose_a_write_on_one_disk(cluster *c)
{
    member *one = &c->nodes[1];
    size_t records = one->disk_count;
    assert_true(commits(c, 1, SK_S));
    members_stop(c, 1);
    members_stop(c, 2);
    while (one->disk_count > records) slice_drop(one->disk[--one->disk_count].record.payload);
}

static void a_witness_that_keeps_its_seat_does_not_help_an_old_copy_to_found_again(void **state)
{
    cluster *c = site();
    lose_a_write_on_one_disk(c);
    cluster_wipe(c, 2);
    for (sk_node_id id = 1; id <= 2; id++) {
        c->nodes[id].mark = ++c->mark_last;
        cluster_start(c, id, false);
    }
    nobody_leads(c);
    cluster_close(c);
}

static void a_site_resumes_when_all_three_were_moved(void **state)
{
    cluster *c = site();
    for (sk_node_id id = 1; id <= 3; id++) members_stop(c, id);
    for (sk_node_id id = 1; id <= 3; id++) c->nodes[id].mark = ++c->mark_last;
    for (sk_node_id id = 1; id <= 3; id++) cluster_start(c, id, false);
    assert_true(commits(c, cluster_elect(c), SK_S));
    cluster_close(c);
}

static void after_a_restart_the_longer_of_two_logs_wins(void **state)
{
    for (uint64_t seed = 1; seed <= 16; seed++) {
        size_t count = 2 + seed % 2;
        cluster *c = members_new(count, count, seed);
        c->nodes[1].tie_break = count == 2;
        c->nodes[3].witness = count == 3;
        lose_a_write_on_one_disk(members_found(c));
        cluster_start(c, 1, false); // it has not noticed
        cluster_start(c, 2, false);
        assert_int_equal(cluster_elect(c), 2);
        cluster_close(c);
    }
}

static void a_restarted_node_does_not_wait_for_ever_for_a_damaged_one(void **state)
{
    cluster *c = site();
    lose_a_write_on_one_disk(c);
    cluster_start(c, 1, true);
    cluster_start(c, 2, false);
    assert_int_equal(cluster_elect(c), 2);
    cluster_run(c, 10 * SK_S);
    each_may_fail(c, 1);
    cluster_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_one_of_the_three_may_fail),
        cmocka_unit_test(writes_cost_the_witness_nothing_and_wait_for_both_disks),
        cmocka_unit_test(R01_R15_one_disk_is_not_enough_before_the_witness_has_stored_the_absence),
        cmocka_unit_test(R20_the_witness_is_not_told_before_the_leader_has_the_entry_on_disk),
        cmocka_unit_test(R15_an_absent_node_is_not_elected_even_with_the_entry_that_says_so),
        cmocka_unit_test(a_snapshot_keeps_what_the_witness_asks_for),
        cmocka_unit_test(a_wiped_or_damaged_witness_has_no_vote_until_both_others_have_agreed),
        cmocka_unit_test(a_leader_whose_disk_hangs_gives_way),
        cmocka_unit_test(a_witness_joins_and_a_dead_node_is_replaced_beside_it),
        cmocka_unit_test(R15_the_tie_break_lets_only_the_lower_of_exactly_two_go_on),
        cmocka_unit_test(a_leader_without_a_quorum_does_not_turn_the_witness_against_the_others),
        cmocka_unit_test(a_witness_that_keeps_its_seat_does_not_help_an_old_copy_to_found_again),
        cmocka_unit_test(a_site_resumes_when_all_three_were_moved),
        cmocka_unit_test(after_a_restart_the_longer_of_two_logs_wins),
        cmocka_unit_test(a_restarted_node_does_not_wait_for_ever_for_a_damaged_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

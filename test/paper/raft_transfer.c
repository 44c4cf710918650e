// Leadership transfer (thesis 3.10), reluctant candidates, and a follower that is fed lazily.
#include "test/support/raft_members.h"

static void transfer(cluster *c, sk_node_id from, sk_node_id to)
{
    cluster_step(c, from, (sk_event){.kind = SK_EVENT_TRANSFER, .transfer.to = to});
}

static void prefer(cluster *c, sk_node_id id, sk_policy policy)
{
    cluster_step(c, id, (sk_event){.kind = SK_EVENT_POLICY, .policy = policy});
}

static bool count_to_3(cluster *c, const packet *p)
{
    *(size_t *)c->filter_context += p->to == 3;
    return true;
}

static bool lose_timeout_now(cluster *c, const packet *p)
{
    return packet_message(p).kind != SK_RAFT_TIMEOUT_NOW;
}

static cluster *with_lazy_3(void)
{
    cluster *c = members_found(members_new(3, 3, 1));
    prefer(c, 1, (sk_policy){.lazy = 3, .lazy_interval = 5 * SK_S});
    return c;
}

static void R26_a_transfer_under_load_and_leases_takes_one_election(void **state)
{
    cluster *c = members_new(5, 5, 1);
    c->lease.length = SK_S;
    transfer(members_found(c), 1, 4);
    for (int i = 0; i < 12; i++) (void)commits(c, 1, SK_MS);
    assert_int_equal(cluster_leader(c), 4);
    assert_int_equal(status_of(c, 4).epoch, 2);
    for (uint64_t r = 1; r <= c->next_request; r++)
        assert_true(c->ends[r].kind == END_APPLIED || c->ends[r].why == SK_ENOTLEADER);
    cluster_close(c);
}

static void R26_a_transfer_to_a_silent_node_costs_no_write(void **state)
{
    cluster *c = members_found(members_new(3, 3, 1));
    cluster_isolate(c, 2, true);
    transfer(c, 1, 2);
    assert_true(status_of(c, 1).transferring);
    for (int i = 0; i < 21; i++) assert_true(commits(c, 1, 100 * SK_MS));
    assert_false(status_of(c, 1).transferring);
    cluster_close(c);
}

static void R26_writes_resume_wherever_a_transfer_breaks_off(void **state)
{
    for (int how = 0; how < 3; how++) {
        cluster *c = members_found(members_new(3, 3, 1));
        for (sk_node_id id = 2; id <= 3; id++) prefer(c, id, (sk_policy){.campaign = SK_CAMPAIGN_NEVER});
        assert_true(commits(c, 1, 10 * SK_MS));
        c->filter = lose_timeout_now;
        transfer(c, 1, 2);
        for (int i = 0; i < 2; i++) (void)commits(c, 1, SK_MS);
        assert_true(raft_of(c, 1)->transfer.draining);
        if (how) cluster_isolate(c, (sk_node_id)how, true);
        cluster_run(c, 5 * SK_S);
        cluster_isolate(c, 1, false);
        assert_true(commits(c, cluster_elect(c), 10 * SK_MS));
        cluster_close(c);
    }
}

static void a_reluctant_node_leads_only_if_no_other_can(void **state)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        cluster *c = members_found(members_new(3, 3, seed));
        prefer(c, 2, (sk_policy){.campaign = SK_CAMPAIGN_LAST});
        cluster_isolate(c, 3, seed % 2);
        assert_true(commits(c, 1, 10 * SK_MS));
        members_stop(c, 1);
        cluster_heal(c);
        assert_int_equal(cluster_elect(c), seed % 2 ? 2 : 3);
        cluster_close(c);
    }
}

static void a_standby_passes_on_its_log_and_the_leadership(void **state)
{
    cluster *c = members_new(3, 3, 1);
    c->nodes[3].standby = true;
    cluster_isolate(members_found(c), 2, true);
    assert_true(commits(c, 1, 10 * SK_MS));
    members_stop(c, 1);
    cluster_heal(c);
    cluster_run(c, 10 * SK_S);
    assert_int_equal(c->leader_of[2], 3);
    assert_int_equal(cluster_leader(c), 2);
    cluster_close(c);
}

static void a_lazy_follower_gets_batches_and_idle_heartbeats(void **state)
{
    cluster *c = with_lazy_3();
    size_t messages = 0;
    c->filter = count_to_3;
    c->filter_context = &messages;
    for (int i = 0; i < 1000; i++) assert_true(commits(c, 1, 10 * SK_MS) && reads(c, 1, 10 * SK_MS));
    assert_in_range(messages, 40, 50); // in 20 s: 40 heartbeats, and the batches
    cluster_run(c, 6 * SK_S);
    assert_int_equal(status_of(c, 3).applied, status_of(c, 1).last);
    assert_true(commits(c, 1, 10 * SK_MS) && reads(c, 3, 10 * SK_MS));
    cluster_close(c);
}

static void a_lazy_follower_is_fed_as_soon_as_the_majority_needs_it(void **state)
{
    for (int how = 0; how < 3; how++) {
        cluster *c = with_lazy_3();
        assert_true(commits(c, 1, 10 * SK_MS));
        if (how == 0) members_stop(c, 2);
        if (how == 1) cluster_isolate(c, 2, true);
        if (how == 2) c->nodes[2].disk_auto = false;
        assert_true(commits(c, 1, how ? 700 * SK_MS : 10 * SK_MS));
        for (int i = 0; i < 100; i++) assert_true(commits(c, 1, 100 * SK_MS));
        cluster_close(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(R26_a_transfer_under_load_and_leases_takes_one_election),
        cmocka_unit_test(R26_a_transfer_to_a_silent_node_costs_no_write),
        cmocka_unit_test(R26_writes_resume_wherever_a_transfer_breaks_off),
        cmocka_unit_test(a_reluctant_node_leads_only_if_no_other_can),
        cmocka_unit_test(a_standby_passes_on_its_log_and_the_leadership),
        cmocka_unit_test(a_lazy_follower_gets_batches_and_idle_heartbeats),
        cmocka_unit_test(a_lazy_follower_is_fed_as_soon_as_the_majority_needs_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

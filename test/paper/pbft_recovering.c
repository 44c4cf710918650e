// When a member of pbft counts as recovering (rule 9), and what the others do meanwhile. Member 0 leads view 1.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "test/support/pbft_cluster.h"

enum { NO_SNAPSHOTS = 100000 };

static void write_at(cluster *c, unsigned i)
{
    submit(c, i);
    settle(c);
}

static void finish(cluster *c)
{
    heal(c);
    if (c->wrong) fail_msg("%s", c->wrong);
    cluster_close(c);
}

// A snapshot is a file of its own, so it can reach the disk while the sync of the log's first record is stalled.
static void B15_a_power_cut_while_catching_up_costs_no_vote(void **state)
{
    cluster *c = cluster_open(4, 0, NO_SNAPSHOTS, 1);
    process *laggard = &c->processes[3];
    laggard->off = laggard->disk_stalled = true;
    for (unsigned i = 0; i < 4; i++) {
        write_at(c, 0);
        c->processes[i].snapshot_wanted = i < 3;
    }
    laggard->off = false;
    run_for(c, 10 * SK_S);
    assert_true(replica_at(c, 3)->transfer.needed || c->installed);
    laggard->disk_stalled = false;
    restart(c, 3);
    assert_false(replica_at(c, 3)->recovering);
    c->processes[0].off = true;
    finish(c);
}

static bool says_recovering(cluster *c, unsigned i)
{
    return c->protocol->status(c->processes[i].replica).recovering;
}

// The owner replaces the next disk as soon as member 2 says that it is back. If a power cut could undo that, two of
// four would be recovering, and no bundle would ever be committed.
static void B15_a_member_is_back_only_once_its_disk_says_so(void **state)
{
    cluster *c = cluster_open(4, 0, NO_SNAPSHOTS, 1);
    write_at(c, 0);
    replace_disk(c, 2);
    sync_disk(c, 2);
    c->processes[2].disk_stalled = true;
    run_for(c, SK_S);
    assert_false(replica_at(c, 2)->recovering); // its bundle is committed
    assert_true(says_recovering(c, 2));
    c->processes[2].disk_stalled = false;
    sync_disk(c, 2);
    assert_false(says_recovering(c, 2));
    replace_disk(c, 3);
    restart(c, 2);
    assert_false(says_recovering(c, 2));
    finish(c);
}

// Member 3 has left alone, and member 2 can sign no TIMEOUT. The timers of the other two are at their longest.
static void B10_nobody_waits_in_a_view_that_lacks_a_quorum(void **state)
{
    cluster *c = cluster_open(4, 0, NO_SNAPSHOTS, 1);
    write_at(c, 2);
    set_link(c, 3, 0, false);
    run_for(c, 3 * SK_S);
    set_link(c, 3, 0, true);
    assert_true(replica_at(c, 3)->left && !replica_at(c, 1)->left);
    for (unsigned i = 0; i < 2; i++) replica_at(c, i)->doublings = SK_PBFT_DOUBLINGS_MAX;
    replace_disk(c, 2);
    run_for(c, SK_S);
    assert_false(replica_at(c, 2)->recovering);
    finish(c);
}

// They are f + 1, but the other four are a quorum.
static void B10_two_of_six_who_abstain_end_no_view(void **state)
{
    cluster *c = cluster_open(6, 0, NO_SNAPSHOTS, 1);
    write_at(c, 0);
    for (unsigned i = 4; i < 6; i++) {
        replace_disk(c, i);
        c->reach[SK_PBFT_BUNDLE][i] = 0;
    }
    run_for(c, SK_S);
    for (unsigned i = 4; i < 6; i++) assert_int_equal(replica_at(c, 0)->members[i].abstains, 1);
    assert_int_equal(replica_at(c, 0)->view, 1);
    assert_false(replica_at(c, 0)->left);
    finish(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(B15_a_power_cut_while_catching_up_costs_no_vote),
        cmocka_unit_test(B15_a_member_is_back_only_once_its_disk_says_so),
        cmocka_unit_test(B10_nobody_waits_in_a_view_that_lacks_a_quorum),
        cmocka_unit_test(B10_two_of_six_who_abstain_end_no_view),
    };
    return cmocka_run_group_tests_name("pbft_recovering", tests, NULL, NULL);
}

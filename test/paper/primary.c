// The rules of primary spaces (docs/internals/primary.md), one test for each way to break them.
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include "test/support/primary_cluster.h"

static void K01_sync_waits_for_every_disk(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3");
    for (sk_node_id id = 1; id <= NODES; id++) {
        c->nodes[id].disk_hangs = true;
        assert_int_equal(submit(c, 1, 1), 0);
        c->nodes[id].disk_hangs = false;
        assert_int_equal(submit(c, 1, 0), 1);
    }
    close_cluster(c);
}

static void K01_semi_sync_waits_for_min_copies(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3 replication semi-sync");
    c->nodes[2].disk_hangs = true;
    assert_int_equal(submit(c, 1, 1), 1);
    c->nodes[3].disk_hangs = true;
    assert_int_equal(submit(c, 1, 1), 0);
    close_cluster(c);
}

static void K01_async_runs_ahead_by_max_lag(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 replication async max-lag 5");
    isolate(c, 1, true);
    assert_int_equal(submit(c, 1, 9), 5);
    close_cluster(c);
}

static void K01_a_hand_over_loses_nothing(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 replication async");
    alter(c, "primary 2");
    c->nodes[2].mute = true;
    pass(c, TIMEOUT / 10);
    assert_int_equal(submit(c, 1, 3), 0);
    c->nodes[2].mute = false;
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 2, 3), 3);
    close_cluster(c);
}

// Submits a write of node 2's client at node 1. True: node 2 applies it, although nothing of its own reaches the others.
static bool commits_at_2_unheard(test_cluster *c)
{
    uint64_t before = status(c, 2).applied;
    c->cut[2][1] = c->cut[3][1] = true;
    step(c, 1,
         (sk_event){.kind = SK_EVENT_SUBMIT,
                    .submit = {.request = ++c->requests, .command = sk_slice_text("write"), .origin = 2}});
    pass(c, TIMEOUT / 10);
    return status(c, 2).applied > before;
}

static void K01_a_backup_commits_what_two_disks_suffice_for(void **state)
{
    static const struct {
        const char *options;
        sk_node_id hangs;
        bool commits;
    } cases[] = {{"nodes 1,2", 0, true},    {"nodes 1,2,3 replication semi-sync", 3, true},
                 {"nodes 1,2", 1, false},   {"nodes 1,2", 2, false},
                 {"nodes 1,2,3", 0, false}, {"nodes 1,2,3 replication semi-sync min-copies 3", 0, false}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        test_cluster *c = open_cluster(cases[i].options);
        c->nodes[cases[i].hangs].disk_hangs = true;
        assert_int_equal(commits_at_2_unheard(c), cases[i].commits);
        close_cluster(c);
    }
}

static void K01_a_read_covers_what_a_backup_has_committed(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3 replication semi-sync");
    c->nodes[3].disk_hangs = true;
    assert_true(commits_at_2_unheard(c));
    c->cut[3][1] = false; // node 3 confirms rounds, but no entry
    assert_false(can_read(c, 1));
    c->nodes[3].disk_hangs = false;
    assert_true(can_read(c, 1));
    close_cluster(c);
}

// With node 2 out of the set, nodes 1 and 3 must each have everything, for either may take over alone.
static void K03_a_new_view_covers_what_a_backup_has_committed(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3 replication semi-sync");
    cut(c, 1, 3, true);
    assert_true(commits_at_2_unheard(c));
    alter(c, "nodes 1,3");
    pass(c, TIMEOUT / 10);
    assert_int_equal(status(c, 3).copies, 3);
    cut(c, 1, 3, false);
    pass(c, TIMEOUT);
    assert_int_equal(status(c, 3).copies, 2);
    close_cluster(c);
}

static void K02_a_replaced_primary_neither_commits_nor_reads(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    assert_true(can_read(c, 1));
    isolate(c, 1, true);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 2, 1), 1);
    assert_int_equal(submit(c, 1, 1), 0);
    assert_false(can_read(c, 1));
    c->cut[1][2] = c->cut[2][1] = false;
    pass(c, 4 * TIMEOUT);
    assert_false(leads(c, 1));
    assert_int_equal(c->nodes[1].answered, 0);
    close_cluster(c);
}

static void K02_a_backup_ignores_an_earlier_epoch(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3");
    isolate(c, 1, true);
    c->nodes[3].mute = true;
    pass(c, 4 * TIMEOUT);
    assert_true(leads(c, 2));
    cut(c, 2, 3, true);
    c->cut[1][3] = false;
    pass(c, TIMEOUT / 2);
    assert_int_equal(status(c, 3).leader, 2);
    close_cluster(c);
}

static void K02_an_isolated_async_primary_stops(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 replication async");
    isolate(c, 1, true);
    assert_int_equal(submit(c, 1, 1), 1);
    pass(c, TIMEOUT);
    assert_int_equal(submit(c, 1, 1), 0);
    assert_false(can_read(c, 1));
    close_cluster(c);
}

static void K02_an_epoch_is_on_disk_before_it_is_promised(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3 replication semi-sync");
    isolate(c, 1, true);
    c->nodes[3].disk_hangs = c->nodes[3].mute = true;
    pass(c, 4 * TIMEOUT);
    assert_false(leads(c, 2));
    c->nodes[3].disk_hangs = false;
    pass(c, 4 * TIMEOUT);
    assert_true(leads(c, 2));
    close_cluster(c);
}

static void K03_a_stale_backup_is_not_promoted(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    isolate(c, 2, true);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 1, 1), 1);
    crash(c, 1, 0);
    isolate(c, 2, false);
    pass(c, 4 * TIMEOUT);
    assert_false(leads(c, 2));
    assert_int_equal(status(c, 2).epoch, 1);
    boot(c, 1, false);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 1, 1), 1);
    close_cluster(c);
}

static void K03_the_set_shrinks_only_in_the_system_space(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    c->nodes[1].mute = true;
    crash(c, 2, 0);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 1, 1), 0);
    c->nodes[1].mute = false;
    pass(c, 4 * TIMEOUT);
    assert_int_equal(c->nodes[1].answered, 1);
    close_cluster(c);
}

static void K03_a_proposed_member_is_waited_for(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    crash(c, 2, 0);
    pass(c, 4 * TIMEOUT);
    c->nodes[1].deaf = true; // it does not learn that its proposal was stored
    boot(c, 2, false);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 2).copies, 2);
    crash(c, 2, 0);
    assert_int_equal(submit(c, 1, 1), 0);
    close_cluster(c);
}

static void K03_semi_sync_finds_the_longest_log(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3 replication semi-sync");
    isolate(c, 2, true);
    assert_int_equal(submit(c, 1, 5), 5);
    crash(c, 1, 0);
    isolate(c, 2, false);
    isolate(c, 3, true);
    pass(c, 4 * TIMEOUT);
    assert_false(leads(c, 2));
    isolate(c, 3, false);
    pass(c, 4 * TIMEOUT);
    assert_true(leads(c, 3));
    assert_int_equal(status(c, 2).applied, 7);
    close_cluster(c);
}

static void K04_a_damaged_or_copied_primary_is_refilled(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1 primary 1");
    for (int damaged = 0; damaged < 2; damaged++) {
        assert_int_equal(submit(c, 1, 5), 5);
        uint64_t applied = status(c, 1).applied;
        isolate(c, 2, true);
        crash(c, 1, 3);
        if (!damaged) c->nodes[1].mark = 100;
        boot(c, 1, damaged);
        pass(c, 4 * TIMEOUT);
        assert_false(leads(c, 1));
        isolate(c, 2, false);
        pass(c, 4 * TIMEOUT);
        assert_true(leads(c, 1) && status(c, 1).applied > applied);
    }
    close_cluster(c);
}

static bool is_in_sync(test_cluster *c, sk_node_id id)
{
    return !sk_primary.peer_status(c->nodes[1].replica, id).absent;
}

static void K04_a_removal_that_is_heard_late_costs_no_copy_in_sync(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    c->nodes[2].deaf = true;
    alter(c, "nodes 1");
    pass(c, TIMEOUT / 10);
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    sk_space_options removal = sk_space_options_decode(sk_arena_copy(&c->arena, c->catalogue.records->options), words);
    removal.version = c->catalogue.records->version;
    alter(c, "nodes 1,2");
    pass(c, TIMEOUT);
    assert_int_equal(submit(c, 1, 5), 5);
    uint64_t acknowledged = status(c, 1).last;
    bool counted = is_in_sync(c, 2);
    crash(c, 2, 0); // after a restart its entries are not applied
    boot(c, 2, false);
    step(c, 2, (sk_event){.kind = SK_EVENT_OPTIONS, .options = removal});
    assert_false(counted && status(c, 2).last < acknowledged);
    c->nodes[2].deaf = false;
    pass(c, TIMEOUT);
    crash(c, 1, 0);
    pass(c, 4 * TIMEOUT);
    assert_true(leads(c, 2) && status(c, 2).applied > acknowledged);
    close_cluster(c);
}

static void K04_a_member_with_an_old_catalogue_stays_in_sync(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    c->nodes[2].deaf = true;
    alter(c, "nodes 1,2,3");
    pass(c, 4 * TIMEOUT);
    assert_true(is_in_sync(c, 2) && is_in_sync(c, 3));
    close_cluster(c);
}

static void K04_a_needed_backup_joins_once_it_has_the_options(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    isolate(c, 2, true);
    pass(c, 4 * TIMEOUT);
    alter(c, "min-copies 2");
    cut(c, 1, 2, false);
    pass(c, 4 * TIMEOUT);
    assert_false(is_in_sync(c, 2));
    c->nodes[2].deaf = false;
    pass(c, TIMEOUT / 10);
    assert_int_equal(submit(c, 1, 1), 1);
    close_cluster(c);
}

static void K04_a_backup_with_newer_options_joins_once_the_primary_has_them(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    isolate(c, 2, true);
    pass(c, 4 * TIMEOUT);
    c->nodes[1].deaf = true;
    alter(c, "nodes 1,2,3");
    isolate(c, 2, false);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 1, 1), 1);
    c->nodes[1].deaf = false;
    pass(c, TIMEOUT);
    assert_true(is_in_sync(c, 2) && is_in_sync(c, 3));
    close_cluster(c);
}

static void K04_a_backup_that_reports_no_version_joins(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    isolate(c, 2, true);
    pass(c, 4 * TIMEOUT);
    assert_false(is_in_sync(c, 2));
    ((sk_primary_replica *)c->nodes[2].replica)->version = 0; // its reports now look like those of release 0.5.0
    cut(c, 1, 2, false);
    pass(c, 4 * TIMEOUT);
    assert_true(is_in_sync(c, 2));
    close_cluster(c);
}

static void K05_an_unacknowledged_tail_is_cut(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    isolate(c, 1, true);
    assert_int_equal(submit(c, 1, 5), 0);
    pass(c, 4 * TIMEOUT);
    isolate(c, 1, false);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 1).last, 2);
    crash(c, 1, 0);
    boot(c, 1, false);
    assert_int_equal(status(c, 1).last, 2);
    close_cluster(c);
}

static void K05_an_applied_tail_is_replaced_by_a_snapshot(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 replication async");
    isolate(c, 1, true);
    assert_int_equal(submit(c, 1, 5), 5);
    pass(c, 4 * TIMEOUT);
    isolate(c, 1, false);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(c->nodes[2].offered_at_least, 7);
    assert_int_equal(status(c, 2).copies, 1);
    step(c, 1, (sk_event){.kind = SK_EVENT_SNAPSHOT_RECEIVED, .snapshot = {.position = 7, .epoch = 2}});
    step(c, 2, (sk_event){.kind = SK_EVENT_SNAPSHOT_SENT, .snapshot = {.peer = 1, .ok = true}});
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 2).copies, 2);
    close_cluster(c);
}

static void K05_nothing_is_acknowledged_while_a_snapshot_arrives(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2");
    // the transfer was given up
    c->nodes[2].snapshot_ahead = 50;
    assert_int_equal(submit(c, 1, 1), 0);
    pass(c, 4 * TIMEOUT);
    c->nodes[2].snapshot_ahead = 0;
    pass(c, 4 * TIMEOUT);
    assert_int_equal(c->nodes[1].answered, 1);
    close_cluster(c);
}

static void K06_writes_wait_for_min_copies(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2");
    c->nodes[2].disk_hangs = true;
    assert_int_equal(submit(c, 1, 1), 0);
    pass(c, 4 * TIMEOUT);
    crash(c, 2, 0);
    boot(c, 2, true);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(c->nodes[1].answered, 0);
    assert_int_equal(status(c, 1).copies, 1);
    assert_non_null(status(c, 1).why);
    alter(c, "min-copies 1");
    assert_int_equal(submit(c, 1, 0), 1);
    alter(c, "min-copies 2");
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 1, 1), 0);
    close_cluster(c);
}

// Each sync of node 3 takes longer than the timeout. Returns how often the view has changed.
static uint64_t pass_with_a_slow_disk(test_cluster *c, sk_ns time)
{
    test_node *slow = &c->nodes[3];
    uint64_t version = c->catalogue.records->version;
    for (sk_ns end = c->now + time; c->now < end;) {
        size_t written = slow->disk.count;
        pass(c, written == slow->synced ? TIMEOUT / 10 : 2 * TIMEOUT);
        if (written == slow->synced) continue;
        slow->synced = written;
        step(c, 3, (sk_event){.kind = SK_EVENT_DURABLE, .durable.number = written});
    }
    return c->catalogue.records->version - version;
}

static void K06_an_idle_space_with_a_slow_backup_rests(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3");
    c->nodes[3].disk_hangs = true;
    assert_int_equal(submit(c, 1, 1), 0);
    assert_int_equal(pass_with_a_slow_disk(c, 20 * TIMEOUT), 2); // it leaves the set, and returns
    assert_int_equal(c->nodes[1].answered, 1);
    assert_int_equal(pass_with_a_slow_disk(c, 20 * TIMEOUT), 0);
    assert_int_equal(status(c, 1).copies, 3);
    close_cluster(c);
}

// V8.
static void K06_a_backup_joins_only_with_its_options_on_disk(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3");
    c->nodes[3].disk_hangs = true;
    isolate(c, 3, true);
    pass(c, 4 * TIMEOUT);
    isolate(c, 3, false);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 1).copies, 2);
    c->nodes[3].disk_hangs = false;
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 1).copies, 3);
    close_cluster(c);
}

static void K07_of_two_claims_one_wins(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3 min-copies 1");
    cut(c, 2, 3, true);
    c->nodes[3].deaf = c->nodes[3].mute = true;
    crash(c, 1, 0);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 2, 1), 1);
    c->nodes[3].mute = false;
    pass(c, 4 * TIMEOUT);
    c->nodes[3].deaf = false;
    pass(c, 4 * TIMEOUT);
    assert_false(leads(c, 3));
    close_cluster(c);
}

static void K07_manual_failover_waits_for_the_operator(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1 failover manual");
    crash(c, 1, 0);
    pass(c, 4 * TIMEOUT);
    assert_false(leads(c, 2));
    alter(c, "primary 2");
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 2, 1), 1);
    close_cluster(c);
}

static void K08_one_snapshot_at_a_time(void **state)
{
    test_cluster *c = open_cluster("nodes 1");
    assert_int_equal(submit(c, 1, 5), 5);
    c->nodes[2].snapshot_ahead = c->nodes[3].snapshot_ahead = 3;
    alter(c, "nodes 1,2,3");
    pass(c, 4 * TIMEOUT);
    assert_int_equal(c->nodes[1].offers, 1);
    step(c, 1, (sk_event){.kind = SK_EVENT_SNAPSHOT_SENT, .snapshot.peer = 2});
    pass(c, 4 * TIMEOUT);
    assert_int_equal(c->nodes[1].offers, 2);
    close_cluster(c);
}

static void K08_a_slow_backup_is_sent_a_bounded_amount(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 replication async");
    c->nodes[2].disk_hangs = true;
    for (int i = 0; i < 50; i++) (void)submit(c, 1, 1);
    assert_int_equal(c->nodes[1].answered, 50);
    assert_int_equal(status(c, 2).last, 1 + 4);
    close_cluster(c);
}

// Node 2 returns with a window of a few entries, and its disk hangs. It lacks `count` entries; a message holds 585.
static test_cluster *open_with_small_backup(int count)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    crash(c, 2, 0);
    pass(c, 4 * TIMEOUT);
    for (; count > 0; count -= 100) assert_int_equal(submit(c, 1, 100), 100);
    boot(c, 2, false);
    ((sk_primary_replica *)c->nodes[2].replica)->log.bytes_max = 600;
    while (!status(c, 2).leader) pass(c, 1);
    c->nodes[2].disk_hangs = true;
    return c;
}

static void O27_a_small_window_takes_a_whole_message_and_no_more(void **state)
{
    test_cluster *c = open_with_small_backup(900);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 2).last, 1 + 585);
    close_cluster(c);
}

static void O27_a_backup_asks_for_dropped_entries_when_it_has_room(void **state)
{
    test_cluster *c = open_with_small_backup(900);
    const sk_primary_peer *peer = sk_primary_peer_of((sk_primary_replica *)c->nodes[1].replica, 2);
    while (status(c, 2).last == 1) pass(c, 1);
    uint64_t rewound = peer->progress.rewound;
    pass(c, 10 * SK_MS);
    assert_int_equal(peer->progress.rewound, rewound);
    c->nodes[2].disk_hangs = false;
    pass(c, 20 * SK_MS); // less than a heartbeat
    assert_int_equal(status(c, 2).applied, status(c, 1).last);
    close_cluster(c);
}

static void K09_a_backup_reads_only_when_it_has_caught_up(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3 replication semi-sync");
    assert_true(can_read(c, 2));
    c->nodes[2].disk_hangs = true;
    assert_int_equal(submit(c, 1, 1), 1);
    assert_false(can_read(c, 2));
    close_cluster(c);
}

static void K10_a_restarted_copy_asks_another_before_it_leads(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2");
    // nothing shows that they are gone
    assert_int_equal(submit(c, 1, 5), 5);
    crash(c, 2, 0);
    pass(c, 4 * TIMEOUT);
    crash(c, 1, 2);
    boot(c, 1, false);
    pass(c, 4 * TIMEOUT);
    assert_false(leads(c, 1));
    boot(c, 2, false);
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 1).applied, 7);
    close_cluster(c);
}

static void K12_an_own_space_resumes_alone(void **state)
{
    test_cluster *c = open_cluster("nodes 1 failover manual");
    assert_int_equal(submit(c, 1, 2), 2);
    sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
    sk_space_options filed = sk_space_options_decode(sk_arena_copy(&c->arena, c->catalogue.records->options), words);
    filed.version = c->catalogue.records->version;
    isolate(c, 1, true);
    crash(c, 1, 0);
    boot(c, 1, false);
    step(c, 1, (sk_event){.kind = SK_EVENT_OPTIONS, .options = filed});
    pass(c, 4 * TIMEOUT);
    assert_true(leads(c, 1));
    close_cluster(c);
}

static void K12_a_backup_comes_with_a_new_epoch(void **state)
{
    test_cluster *c = open_cluster("nodes 1 failover manual");
    uint64_t own = status(c, 1).epoch;
    alter(c, "nodes 1,2");
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 1, 1), 1);
    assert_true(status(c, 1).epoch > own);
    close_cluster(c);
}

static void a_forced_primary_takes_over_once(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    crash(c, 2, 0);
    pass(c, 4 * TIMEOUT);
    crash(c, 1, 0);
    boot(c, 2, false);
    alter(c, "force-primary 2");
    pass(c, 4 * TIMEOUT);
    assert_int_equal(submit(c, 2, 1), 1);
    assert_int_equal(status(c, 2).epoch, 2);
    close_cluster(c);
}

static void a_primary_whose_disk_hangs_gives_way(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3");
    c->nodes[1].disk_hangs = true;
    assert_int_equal(submit(c, 1, 1), 0);
    pass(c, 8 * TIMEOUT);
    assert_int_equal(submit(c, 2, 1), 1);
    close_cluster(c);
}

static void a_working_primary_withdraws_the_force_of_an_absent_node(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    crash(c, 2, 0);
    alter(c, "force-primary 2");
    pass(c, TIMEOUT);
    boot(c, 2, false);
    pass(c, 4 * TIMEOUT);
    assert_true(leads(c, 1));
    close_cluster(c);
}

static void a_former_primary_with_an_old_catalogue_follows(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    crash(c, 1, 0);
    c->nodes[1].mute = true;
    boot(c, 1, false);
    pass(c, 1);
    c->nodes[1].deaf = true;
    pass(c, 4 * TIMEOUT);
    assert_int_equal(status(c, 1).leader, 2);
    close_cluster(c);
}

static void a_silent_primary_costs_one_timeout(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2 min-copies 1");
    isolate(c, 1, true);
    while (!leads(c, 2) && c->now < 10 * SK_S) pass(c, 1);
    assert_int_equal(submit(c, 2, 1), 1);
    close_cluster(c);
}

static void random_messages_abort_nothing(void **state)
{
    test_cluster *c = open_cluster("nodes 1,2,3");
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int i = 0; i < 5000; i++) {
        sk_node_id to = (sk_node_id)sk_prng_between(&prng, 1, NODES);
        sk_status now = status(c, to);
        const uint64_t likely[] = {0,
                                   0,
                                   1,
                                   now.epoch,
                                   now.last,
                                   now.applied,
                                   now.last + 1,
                                   ((sk_primary_replica *)c->nodes[to].replica)->round};
        sk_buffer bytes = {0};
        sk_write_u8(&bytes, (uint8_t)sk_prng_below(&prng, SK_PRIMARY_KIND_END));
        sk_write_varint(&bytes, now.epoch);
        for (uint64_t left = sk_prng_between(&prng, 11, 14); left; left--)
            sk_write_varint(&bytes, likely[sk_prng_below(&prng, 8)]);
        step(c, to,
             (sk_event){.kind = SK_EVENT_RECEIVE,
                        .receive = {.from = to % NODES + 1, .message = sk_buffer_slice(&bytes)}});
        sk_buffer_deinit(&bytes);
        if (i % 4 == 0) pass(c, 1);
    }
    close_cluster(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(K01_sync_waits_for_every_disk),
        cmocka_unit_test(K01_semi_sync_waits_for_min_copies),
        cmocka_unit_test(K01_async_runs_ahead_by_max_lag),
        cmocka_unit_test(K01_a_hand_over_loses_nothing),
        cmocka_unit_test(K01_a_backup_commits_what_two_disks_suffice_for),
        cmocka_unit_test(K01_a_read_covers_what_a_backup_has_committed),
        cmocka_unit_test(K03_a_new_view_covers_what_a_backup_has_committed),
        cmocka_unit_test(K02_a_replaced_primary_neither_commits_nor_reads),
        cmocka_unit_test(K02_a_backup_ignores_an_earlier_epoch),
        cmocka_unit_test(K02_an_isolated_async_primary_stops),
        cmocka_unit_test(K02_an_epoch_is_on_disk_before_it_is_promised),
        cmocka_unit_test(K03_a_stale_backup_is_not_promoted),
        cmocka_unit_test(K03_the_set_shrinks_only_in_the_system_space),
        cmocka_unit_test(K03_a_proposed_member_is_waited_for),
        cmocka_unit_test(K03_semi_sync_finds_the_longest_log),
        cmocka_unit_test(K04_a_damaged_or_copied_primary_is_refilled),
        cmocka_unit_test(K04_a_removal_that_is_heard_late_costs_no_copy_in_sync),
        cmocka_unit_test(K04_a_member_with_an_old_catalogue_stays_in_sync),
        cmocka_unit_test(K04_a_needed_backup_joins_once_it_has_the_options),
        cmocka_unit_test(K04_a_backup_with_newer_options_joins_once_the_primary_has_them),
        cmocka_unit_test(K04_a_backup_that_reports_no_version_joins),
        cmocka_unit_test(K05_an_unacknowledged_tail_is_cut),
        cmocka_unit_test(K05_an_applied_tail_is_replaced_by_a_snapshot),
        cmocka_unit_test(K05_nothing_is_acknowledged_while_a_snapshot_arrives),
        cmocka_unit_test(K06_writes_wait_for_min_copies),
        cmocka_unit_test(K06_an_idle_space_with_a_slow_backup_rests),
        cmocka_unit_test(K06_a_backup_joins_only_with_its_options_on_disk),
        cmocka_unit_test(K07_of_two_claims_one_wins),
        cmocka_unit_test(K07_manual_failover_waits_for_the_operator),
        cmocka_unit_test(K08_one_snapshot_at_a_time),
        cmocka_unit_test(K08_a_slow_backup_is_sent_a_bounded_amount),
        cmocka_unit_test(O27_a_small_window_takes_a_whole_message_and_no_more),
        cmocka_unit_test(O27_a_backup_asks_for_dropped_entries_when_it_has_room),
        cmocka_unit_test(K09_a_backup_reads_only_when_it_has_caught_up),
        cmocka_unit_test(K10_a_restarted_copy_asks_another_before_it_leads),
        cmocka_unit_test(K12_an_own_space_resumes_alone),
        cmocka_unit_test(K12_a_backup_comes_with_a_new_epoch),
        cmocka_unit_test(a_forced_primary_takes_over_once),
        cmocka_unit_test(a_primary_whose_disk_hangs_gives_way),
        cmocka_unit_test(a_working_primary_withdraws_the_force_of_an_absent_node),
        cmocka_unit_test(a_former_primary_with_an_old_catalogue_follows),
        cmocka_unit_test(a_silent_primary_costs_one_timeout),
        cmocka_unit_test(random_messages_abort_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

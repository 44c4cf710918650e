// One test for each rule of pbft. Member 0 is the primary of view 1, member 1 of view 2, and so on.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "test/support/pbft_cluster.h"
#include "trust/reply.h"

enum { NO_SNAPSHOTS = 100000 };

// `liars` only send what the test makes up.
static cluster *four(unsigned liars)
{
    cluster *c = cluster_open(4, 0, NO_SNAPSHOTS, 1);
    for (unsigned i = 0; i < 4; i++) c->processes[i].liar = c->processes[i].off = liars >> i & 1;
    settle(c);
    return c;
}

static void finish(cluster *c)
{
    heal(c);
    if (c->wrong) fail_msg("%s", c->wrong);
    cluster_close(c);
}

static void only_to(cluster *c, enum sk_pbft_kind kind, unsigned receivers)
{
    for (unsigned i = 0; i < c->count; i++) c->reach[kind][i] = receivers;
}

static void write_at(cluster *c, unsigned i)
{
    submit(c, i);
    settle(c);
}

static void inject(cluster *c, unsigned from, unsigned to, sk_pbft_message message)
{
    sk_buffer bytes = {0};
    sk_pbft_message_write(&bytes, &message);
    step(c, to,
         (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {.from = from + 1, .message = sk_buffer_slice(&bytes)}});
    sk_buffer_deinit(&bytes);
}

static sk_pbft_message vote(cluster *c, unsigned signer, enum sk_pbft_kind kind, sk_pbft_point point, uint64_t number)
{
    static const enum sk_purpose purposes[] = {[SK_PBFT_PREPARE] = SK_PURPOSE_PREPARE,
                                               [SK_PBFT_COMMIT] = SK_PURPOSE_COMMIT,
                                               [SK_PBFT_TIMEOUT] = SK_PURPOSE_TIMEOUT,
                                               [SK_PBFT_CHECKPOINT] = SK_PURPOSE_CHECKPOINT};
    sk_pbft_message message = {.kind = kind, .number = number};
    message.point = point;
    sk_pbft_sign(&c->processes[signer].trust, purposes[kind], &point, number, &message.signature);
    return message;
}

// By the primary of that view. Its time is off by `skew_ms`.
static sk_pbft_message proposal(cluster *c, uint64_t view, sk_pbft_point parent, int skew_ms, sk_slice bundles)
{
    sk_pbft_batch batch = {.view = view,
                           .position = parent.position + 1,
                           .clock_ms = (uint64_t)(WALL_START_MS + skew_ms) + c->now / SK_MS,
                           .bundles = bundles};
    batch.parent = parent.history;
    sk_buffer bytes = {0};
    sk_pbft_batch_write(&bytes, &batch);
    sk_pbft_message message =
        vote(c, (unsigned)(view - 1) % 4, SK_PBFT_PREPARE, sk_pbft_batch_point(&batch, sk_buffer_slice(&bytes)), 0);
    sk_pbft_proofs *empty = memset(sk_arena_take(&c->arena, sizeof *empty), 0, sizeof *empty);
    message.kind = parent.view == view ? SK_PBFT_PRE_PREPARE : SK_PBFT_NEW_VIEW;
    message.bytes = sk_arena_copy(&c->arena, sk_buffer_slice(&bytes));
    message.lock = &empty->lock;
    message.timeouts = &empty->timeouts;
    sk_buffer_deinit(&bytes);
    return message;
}

static const sk_pbft_point empty_log;
static const sk_slice no_bundles;

static bool prepares(cluster *c, unsigned i, sk_pbft_message message)
{
    inject(c, (unsigned)(message.point.view - 1) % 4, i, message);
    sync_disk(c, i);
    while (c->network.count) deliver(c, take_packet(c, 0));
    return sk_pbft_same(&replica_at(c, i)->members[i].votes[0][message.point.position % SK_PBFT_WINDOW].point,
                        &message.point);
}

static void inject_timeout(cluster *c, unsigned from, unsigned to, uint64_t view, uint64_t claimed_position)
{
    sk_pbft_certificate lock = {.point = {.view = claimed_position ? view : 0, .position = claimed_position}};
    sk_pbft_timeouts none = {0};
    sk_pbft_message message = vote(c, from, SK_PBFT_TIMEOUT, lock.point, view);
    message.lock = &lock;
    message.timeouts = &none;
    inject(c, from, to, message);
}

static sk_slice first_bundle(cluster *c, unsigned origin, unsigned signer)
{
    sk_buffer bytes = {0};
    sk_pbft_bundle_write(&bytes, &(sk_pbft_bundle){.origin = origin, .number = 1});
    sk_pbft_bundle_sign(&c->processes[signer].trust, &bytes);
    sk_slice kept = sk_arena_copy(&c->arena, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
    return kept;
}

// ---- Votes ----

static void B01_two_quorums_share_an_honest_member(void **state)
{
    static const unsigned quorums[] = {3, 4, 4, 5, 6, 6, 7, 8, 8, 9};
    for (unsigned n = 4; n <= 13; n++) assert_int_equal(sk_trust_quorum(&(sk_trust){.count = n}), quorums[n - 4]);
    cluster *c = cluster_open(5, 0, NO_SNAPSHOTS, 1);
    c->processes[3].off = c->processes[4].off = true;
    write_at(c, 0);
    assert_int_equal(c->hashes.count, 0);
    c->processes[3].off = false;
    finish(c);
}

static void B02_one_chain_is_prepared_in_a_view(void **state)
{
    cluster *c = four(1);
    assert_true(prepares(c, 1, proposal(c, 1, empty_log, 0, no_bundles)));
    sk_pbft_message twin = proposal(c, 1, empty_log, 1, no_bundles);
    assert_false(prepares(c, 1, twin));
    assert_false(prepares(c, 1, proposal(c, 1, twin.point, 0, no_bundles)));
    assert_false(sk_pbft_log_holds(&replica_at(c, 1)->log, &twin.point));
    finish(c);
}

static void B02_no_commit_follows_a_timeout(void **state)
{
    cluster *c = four(1);
    sk_pbft_message first = proposal(c, 1, empty_log, 0, no_bundles);
    assert_true(prepares(c, 1, first));
    inject_timeout(c, 0, 1, 1, 0);
    assert_true(prepares(c, 2, first));
    assert_int_equal(replica_at(c, 1)->lock.point.position, 1);
    finish(c);
}

static void B03_false_votes_do_not_count(void **state)
{
    cluster *c = four(1);
    sk_pbft_message first = proposal(c, 1, empty_log, 0, no_bundles);
    assert_true(prepares(c, 1, first));
    for (unsigned from = 0; from < 4; from += 2) inject(c, from, 1, vote(c, 0, SK_PBFT_PREPARE, first.point, 0));
    assert_true(prepares(c, 3, proposal(c, 1, empty_log, 1, no_bundles)));
    assert_int_equal(replica_at(c, 1)->lock.point.position, 0);
    finish(c);
}

static void B03_B16_B20_a_certificate_proves_one_thing(void **state)
{
    cluster *c = four(0);
    write_at(c, 0);
    sk_trust trust = c->processes[1].trust;
    for (int change = 0; change < 7; change++) {
        sk_pbft_certificate altered = replica_at(c, 1)->commit;
        if (change == 1) altered.signers &= (uint8_t)(altered.signers - 1);
        if (change == 2) altered.commits = false;
        if (change == 3) altered.point.view++;
        if (change == 4) altered.point.position++;
        if (change == 5) altered.point.history.bytes[31]++;
        if (change == 6) sk_trust_bind(&trust, sk_slice_text("cluster"), 3);
        assert_int_equal(sk_pbft_certificate_valid(&trust, &altered), change == 0);
    }
    finish(c);
}

// ---- The view change ----

static void B04_B17_what_one_replica_committed_survives(void **state)
{
    cluster *c = four(0);
    only_to(c, SK_PBFT_NEW_VIEW, ~2u); // the next primary knows nothing of it
    only_to(c, SK_PBFT_PREPARE, ~2u);
    only_to(c, SK_PBFT_COMMIT, 1);
    write_at(c, 0);
    assert_int_equal(c->processes[0].machine.position, 1);
    c->processes[0].off = true;
    only_to(c, SK_PBFT_NEW_VIEW, ~0u);
    only_to(c, SK_PBFT_PREPARE, ~0u);
    only_to(c, SK_PBFT_COMMIT, ~0u);
    only_to(c, SK_PBFT_STATUS, 0);
    run_for(c, SK_S); // without a further request
    assert_int_equal(c->processes[1].machine.position, 2);
    assert_int_equal(replica_at(c, 1)->view, 2);
    finish(c);
}

static void B04_the_view_counts_before_the_position(void **state)
{
    assert_true(sk_pbft_above(&(sk_pbft_point){.view = 2, .position = 1}, &(sk_pbft_point){.view = 1, .position = 2}));
}

static void B05_backups_check_what_a_view_builds_on(void **state)
{
    cluster *c = four(2);
    only_to(c, SK_PBFT_COMMIT, 0);
    write_at(c, 0);
    run_for(c, 350 * SK_MS);
    sk_pbft_replica *r = replica_at(c, 2);
    assert_int_equal(r->view, 2);
    sk_pbft_message omits = proposal(c, 2, empty_log, 0, no_bundles),
                    keeps = proposal(c, 2, r->lock.point, 0, no_bundles);
    assert_false(prepares(c, 2, omits)); // with the timeouts of another view
    *omits.timeouts = *keeps.timeouts = r->timeouts;
    assert_false(prepares(c, 2, omits));
    for (unsigned i = 0; i < 4; i++) omits.timeouts->claims[i].view = omits.timeouts->claims[i].position = 0;
    assert_false(prepares(c, 2, omits));
    keeps.lock->point = r->lock.point;
    assert_false(prepares(c, 2, keeps));
    *keeps.lock = r->lock;
    assert_true(prepares(c, 2, keeps));
    finish(c);
}

static void B05_a_false_claim_does_not_hold_up_the_primary(void **state)
{
    cluster *c = four(1);
    for (unsigned i = 1; i < 4; i++) inject_timeout(c, 0, i, 1, 99);
    settle(c);
    assert_int_equal(c->hashes.count, 1);
    finish(c);
}

static void B10_a_liar_cannot_depose_the_primary(void **state)
{
    cluster *c = four(8);
    only_to(c, SK_PBFT_STATUS, 0);
    for (unsigned i = 0; i < 3; i++) inject_timeout(c, 3, i, 1, 0);
    for (unsigned i = 0; i < 3; i++) inject(c, 3, i, (sk_pbft_message){.kind = SK_PBFT_ABSTAIN, .number = 1});
    for (unsigned i = 1; i < 3; i++)
        inject(c, 3, i, (sk_pbft_message){.kind = SK_PBFT_BUNDLE, .bytes = first_bundle(c, 3, 3)});
    run_for(c, 5 * SK_S);
    assert_int_equal(replica_at(c, 1)->view, 1);
    assert_int_equal(c->hashes.count, 1);
    finish(c);
}

static void B10_the_timer_grows_until_a_slow_network_suffices(void **state)
{
    cluster *c = four(0);
    submit(c, 2);
    for (int hop = 0; hop < 100 && !c->processes[2].executed; hop++, c->now += SK_S) {
        for (size_t left = c->network.count; left; left--) deliver(c, take_packet(c, 0));
        for (unsigned i = 0; i < 4; i++) tick(c, i);
        for (unsigned i = 0; i < 4; i++) sync_disk(c, i);
    }
    assert_int_equal(c->processes[2].executed, 1);
    heal(c);
    for (int i = 0; i < SK_PBFT_DOUBLINGS_MAX; i++) write_at(c, 2);
    assert_int_equal(replica_at(c, 2)->doublings, 0);
    finish(c);
}

static void B13_a_primary_that_ignores_one_member_is_replaced(void **state)
{
    cluster *c = four(0);
    only_to(c, SK_PBFT_BUNDLE, ~1u);
    submit(c, 3);
    for (int i = 0; i < 12; i++) {
        submit(c, 0);
        run_for(c, 50 * SK_MS);
    }
    assert_int_equal(c->processes[3].executed, 1);
    finish(c);
}

// Member 3 writes for so long, and each of its bundles is held up by `delay`.
static void write_with_delay(cluster *c, sk_ns length, sk_ns delay)
{
    for (sk_ns end = c->now + length; c->now < end; settle(c)) {
        submit(c, 3);
        tick(c, 3);
        c->now += delay;
    }
}

static void B13_a_slow_primary_is_replaced_after_its_tenure(void **state)
{
    cluster *c = four(0);
    write_with_delay(c, 9 * SK_S, 120 * SK_MS);
    assert_int_equal(replica_at(c, 2)->view, 1);
    write_with_delay(c, 2 * SK_S, 120 * SK_MS);
    assert_int_equal(replica_at(c, 2)->view, 2);
    write_with_delay(c, 12 * SK_S, 30 * SK_MS);
    assert_int_equal(replica_at(c, 2)->view, 2);
    replica_at(c, 3)->members[0].round_trip = replica_at(c, 3)->members[1].round_trip = 50 * SK_MS;
    write_with_delay(c, 5 * SK_S, 120 * SK_MS); // slow links are an excuse,
    assert_int_equal(replica_at(c, 2)->view, 2);
    replica_at(c, 3)->members[0].round_trip = 0; // but not the primary's alone
    write_with_delay(c, 5 * SK_S, 120 * SK_MS);
    assert_int_equal(replica_at(c, 2)->view, 3);
    finish(c);
}

// As write_with_delay, and every disk takes `sync` before a COMMIT may leave.
static void write_with_slow_disks(cluster *c, sk_ns length, sk_ns delay, sk_ns sync)
{
    for (sk_ns end = c->now + length; c->now < end; settle(c)) {
        submit(c, 3);
        tick(c, 3);
        c->now += delay;
        while (c->network.count) {
            deliver(c, take_packet(c, 0));
            tick(c, 0);
        }
        c->now += sync;
    }
}

static void B13_slow_disks_are_not_the_fault_of_the_primary(void **state)
{
    cluster *c = four(0);
    write_with_slow_disks(c, 15 * SK_S, 0, 100 * SK_MS);
    assert_int_equal(replica_at(c, 2)->view, 1);
    write_with_slow_disks(c, 8 * SK_S, 120 * SK_MS, 5 * SK_MS); // but they excuse no more than they explain
    assert_int_equal(replica_at(c, 2)->view, 2);
    finish(c);
}

static void B18_a_timeout_certificate_moves_everybody(void **state)
{
    cluster *c = four(1);
    only_to(c, SK_PBFT_TIMEOUT, 4);
    for (unsigned i = 1; i < 3; i++) inject_timeout(c, 0, i, 1, 0);
    settle(c);
    sync_disk(c, 2);
    restart(c, 2);
    assert_int_equal(replica_at(c, 3)->view, 1);
    run_for(c, 200 * SK_MS);
    assert_int_equal(replica_at(c, 3)->view, 2);
    finish(c);
}

static void B19_a_timeout_certificate_overrules_the_lock(void **state)
{
    cluster *c = four(1);
    only_to(c, SK_PBFT_PREPARE, 8);
    for (unsigned i = 2; i < 4; i++) assert_true(prepares(c, i, proposal(c, 1, empty_log, 0, no_bundles)));
    settle(c);
    assert_int_equal(replica_at(c, 3)->lock.point.position, 1);
    connect_all(c);
    c->reach[SK_PBFT_TIMEOUT][3] = 0;
    for (unsigned i = 1; i < 3; i++) inject_timeout(c, 0, i, 1, 0);
    settle(c);
    assert_int_equal(replica_at(c, 3)->ordered.point.view, 2);
    assert_int_equal(c->processes[3].machine.position, 1);
    finish(c);
}

// ---- Restarts ----

static void B15_no_timeout_shows_a_lowered_lock(void **state)
{
    cluster *c = four(1);
    only_to(c, SK_PBFT_PREPARE, 8);
    for (unsigned i = 2; i < 4; i++) assert_true(prepares(c, i, proposal(c, 1, empty_log, 0, no_bundles)));
    settle(c);
    only_to(c, SK_PBFT_PREPARE, 0);
    c->reach[SK_PBFT_TIMEOUT][3] = 0;
    for (unsigned i = 1; i < 3; i++) inject_timeout(c, 0, i, 1, 0);
    settle(c);
    size_t kept = 0;
    while (((sk_record *)sk_ring_at(&c->processes[3].records, kept))->kind != SK_RECORD_TRUNCATE) kept++;
    restart_with(c, 3, kept); // the lower lock is on disk, and the view's first batch is not
    finish(c);
}

static void B15_a_restarted_replica_prepares_nothing_in_its_view(void **state)
{
    cluster *c = four(1);
    inject(c, 0, 1, proposal(c, 1, empty_log, 0, no_bundles));
    settle(c);
    restart_with(c, 1, 1); // a PREPARE waits only for the view's record
    assert_false(prepares(c, 1, proposal(c, 1, empty_log, 1, no_bundles)));
    finish(c);
}

static void B15_all_restart_after_a_commit(void **state)
{
    cluster *c = four(0);
    for (int i = 0; i < 2; i++) write_at(c, 2);
    for (unsigned i = 0; i < 4; i++) restart(c, i);
    finish(c);
}

static void B15_a_timeout_is_remembered(void **state)
{
    cluster *c = four(1);
    sync_disk(c, 2);
    inject_timeout(c, 0, 2, 1, 0);
    settle(c);
    assert_int_equal(replica_at(c, 3)->members[2].timed_out, 1);
    restart(c, 2);
    assert_true(replica_at(c, 2)->left);
    finish(c);
}

static void B15_a_new_disk_votes_only_after_a_new_commit(void **state)
{
    cluster *c = four(0);
    write_at(c, 2);
    c->processes[3].off = true;
    replace_disk(c, 2);
    run_for(c, 10 * SK_S);
    assert_int_equal(c->processes[2].machine.position, 1);
    assert_true(replica_at(c, 2)->recovering);
    assert_int_equal(replica_at(c, 0)->view, 1);
    c->processes[3].off = false;
    heal(c);
    c->processes[3].off = true;
    finish(c);
}

// The successor's proposal reaches nobody, so the others still offer their TIMEOUTs to whoever is member 1.
static void put_back_a_replaced_disk(bool restarts_again)
{
    cluster *c = four(0);
    process *p = &c->processes[1];
    write_at(c, 1);
    sync_disk(c, 1);
    sk_ring old = p->records;
    sk_ring_init(&p->records, sizeof(sk_record));
    replace_disk(c, 1);
    heal(c);
    only_to(c, SK_PBFT_NEW_VIEW, 0);
    restart(c, 0); // it leaves its view
    settle(c);
    assert_int_equal(sk_pbft_log_tip(&replica_at(c, 1)->log)->view, 2);

    sk_ring successors = p->records;
    p->records = old;
    p->mark--;
    memset(p->committed_in, 0, sizeof p->committed_in); // it cannot know its successor's votes
    restart_with(c, 1, old.count);
    connect_all(c);
    if (restarts_again) { // with the successor's bundle in its log, and still in view 1
        for (size_t k = 0; k < successors.count; k++) {
            const sk_record *record = sk_ring_at(&successors, k);
            if (record->kind != SK_RECORD_ENTRY || record->epoch != 1 || record->position == 1) continue;
            sk_record *fetched = sk_ring_push(&p->records);
            *fetched = *record;
            fetched->number = p->records.count;
        }
        assert_true(p->records.count > old.count);
        restart_with(c, 1, p->records.count);
    }
    sk_ring_deinit(&successors);
    run_for(c, replica_at(c, 2)->timing.election_min); // too short for a view timer
    assert_int_equal(sk_pbft_log_tip(&replica_at(c, 2)->log)->view, 3);
    finish(c);
}

static void B15_a_replaced_disk_does_not_lead_its_successors_view(void **state)
{
    put_back_a_replaced_disk(false);
}

static void B15_nor_does_it_after_a_second_restart(void **state)
{
    put_back_a_replaced_disk(true);
}

static void an_ordinary_restart_costs_no_turn(void **state)
{
    cluster *c = four(0);
    write_at(c, 1);
    sync_disk(c, 1);
    for (int i = 0; i < 2; i++) restart(c, 1);
    restart(c, 0);
    run_for(c, replica_at(c, 2)->timing.election_min);
    assert_int_equal(sk_pbft_log_tip(&replica_at(c, 2)->log)->view, 2);
    finish(c);
}

// ---- Requests ----

static void B11_a_replayed_bundle_is_skipped(void **state)
{
    cluster *c = four(0);
    write_at(c, 2);
    c->processes[0].liar = c->processes[0].off = true;
    const sk_pbft_entry *first = sk_pbft_log_at(&replica_at(c, 0)->log, 1);
    for (unsigned i = 1; i < 4; i++) assert_true(prepares(c, i, proposal(c, 1, first->point, 0, first->batch.bundles)));
    finish(c);
}

static void B11_a_client_counts_members_and_not_replies(void **state)
{
    cluster *c = four(0);
    sk_slice yes = sk_slice_text(":1\r\n"), no = sk_slice_text(":0\r\n");
    sk_reply_tally tally = {.trust = &c->processes[0].trust};
    sk_digest other_call = sk_call_digest(1, &no);
    sk_signature signature;
    sk_reply_sign(&c->processes[0].trust, &tally.call, no, &signature);
    for (uint32_t i = 0; i < 12; i++) assert_false(sk_reply_tally_add(&tally, i / 2, no, &signature));
    sk_reply_sign(&c->processes[1].trust, &other_call, no, &signature);
    assert_false(sk_reply_tally_add(&tally, 2, no, &signature));
    for (unsigned i = 1; i < 3; i++) {
        sk_reply_sign(&c->processes[i].trust, &tally.call, yes, &signature);
        assert_int_equal(sk_reply_tally_add(&tally, i + 1, yes, &signature), i == 2);
    }
    finish(c);
}

static void B12_a_bundle_needs_its_origins_signature(void **state)
{
    cluster *c = four(1);
    assert_false(prepares(c, 1, proposal(c, 1, empty_log, 0, first_bundle(c, 2, 0))));
    assert_true(prepares(c, 1, proposal(c, 1, empty_log, 0, first_bundle(c, 2, 2))));
    finish(c);
}

static void B14_a_read_does_not_ride_on_an_earlier_bundle(void **state)
{
    cluster *c = four(0);
    only_to(c, SK_PBFT_COMMIT, ~8u);
    write_at(c, 3);
    write_at(c, 0);
    begin_read(c, 3);
    finish(c);
}

static void B21_a_batch_with_a_wrong_time_gets_no_vote(void **state)
{
    cluster *c = four(1);
    sk_pbft_message early = proposal(c, 1, empty_log, SK_PBFT_SKEW_MS + 1, no_bundles);
    assert_false(prepares(c, 1, early));
    assert_false(prepares(c, 1, proposal(c, 1, early.point, 0, no_bundles)));
    assert_false(prepares(c, 2, proposal(c, 1, empty_log, -2 * SK_PBFT_SKEW_MS, no_bundles)));
    assert_true(prepares(c, 3, proposal(c, 1, empty_log, SK_PBFT_SKEW_MS, no_bundles)));
    finish(c);
}

// ---- Windows and snapshots ----

static void B07_an_early_proposal_is_kept(void **state)
{
    cluster *c = four(1);
    sk_pbft_message first = proposal(c, 1, empty_log, 0, no_bundles);
    assert_false(prepares(c, 1, proposal(c, 1, first.point, 0, no_bundles)));
    assert_true(prepares(c, 1, first));
    assert_int_equal(replica_at(c, 1)->log.entries.count, 2);
    finish(c);
}

static void B09_a_flood_of_proposals_fills_only_the_window(void **state)
{
    cluster *c = four(1);
    sk_pbft_point tip = empty_log;
    for (int i = 0; i < 100; i++) {
        sk_pbft_message next = proposal(c, 1, tip, 0, no_bundles);
        inject(c, 0, 1, next);
        tip = next.point;
    }
    tip.position = (uint64_t)1 << 55;
    assert_false(prepares(c, 1, proposal(c, 1, tip, 0, no_bundles)));
    assert_int_equal(replica_at(c, 1)->log.entries.count, SK_PBFT_WINDOW);
    finish(c);
}

// Member 3 has missed everything. The others have snapshots at different positions.
static cluster *with_laggard(void)
{
    cluster *c = four(0);
    c->processes[3].off = true;
    for (unsigned i = 0; i < 4; i++) {
        write_at(c, 0);
        c->processes[i].snapshot_wanted = i < 3;
    }
    c->processes[3].off = false;
    return c;
}

static void B06_a_laggard_catches_up_while_nothing_can_commit(void **state)
{
    cluster *c = with_laggard();
    c->processes[0].off = true;
    heal(c);
    assert_int_equal(c->installed, 1);
    finish(c);
}

static void B08_a_snapshot_needs_two_signatures(void **state)
{
    cluster *c = with_laggard();
    only_to(c, SK_PBFT_CHECKPOINT, 0);
    run_for(c, SK_S);
    assert_true(replica_at(c, 3)->transfer.needed);
    for (unsigned from = 0; from < 2; from++)
        inject(c, from, 3, vote(c, 0, SK_PBFT_CHECKPOINT, (sk_pbft_point){.position = 4}, 1));
    for (sk_node_id node = 1; node <= 4; node++) assert_null(c->protocol->vouched(c->processes[3].replica, node, 4, 1));
    finish(c);
}

// After a restart the others have the batches only in their snapshots, and have lost the COMMITs for them.
static void B08_the_word_of_two_shows_that_a_snapshot_is_needed(void **state)
{
    cluster *c = four(0);
    for (enum sk_pbft_kind kind = SK_PBFT_BUNDLE; kind < SK_PBFT_KIND_END; kind++) only_to(c, kind, ~8u);
    write_at(c, 0);
    sk_pbft_certificate no_commits = {0};
    sk_pbft_timeouts no_timeouts = {0};
    sk_pbft_message status = {.kind = SK_PBFT_STATUS,
                              .number = 1,
                              .committed = 1,
                              .lock = &replica_at(c, 0)->lock,
                              .commit = &no_commits,
                              .timeouts = &no_timeouts};
    for (unsigned from = 0; from < 2; from++) {
        inject(c, from, 3, status);
        for (uint64_t turn = replica_at(c, 3)->fetch.turn, waited = 0; replica_at(c, 3)->fetch.turn == turn; waited++) {
            assert_in_range(waited, 0, 1000);
            run_for(c, 100 * SK_MS);
        }
        assert_int_equal(replica_at(c, 3)->transfer.needed, from == 1);
    }
    finish(c);
}

static void B08_fetched_batches_are_checked(void **state)
{
    cluster *c = four(0);
    only_to(c, SK_PBFT_NEW_VIEW, ~8u);
    only_to(c, SK_PBFT_BATCHES, 0);
    write_at(c, 0);
    sk_pbft_replica *r = replica_at(c, 3);
    assert_true(r->fetch.active);
    sk_buffer bytes = {0};
    sk_write_sized(&bytes, proposal(c, 1, empty_log, 1, no_bundles).bytes);
    sk_pbft_message answer = {.kind = SK_PBFT_BATCHES, .bytes = sk_buffer_slice(&bytes)};
    answer.point = r->fetch.next;
    inject(c, r->fetch.source, 3, answer);
    sk_buffer_deinit(&bytes);
    assert_int_equal(r->log.entries.count, 0);
    finish(c);
}

static void write_large_batch(cluster *c, unsigned i)
{
    c->now += SK_MS;
    replica_at(c, i)->limits.message_bytes_max = 2000;
    for (int k = 0; k < 100; k++) submit(c, i);
    settle(c);
}

static void B09_requests_for_batches_are_throttled(void **state)
{
    cluster *c = four(8);
    write_large_batch(c, 0);
    run_for(c, 20 * SK_MS);
    sk_pbft_message ask = {.kind = SK_PBFT_ASK};
    ask.point = replica_at(c, 0)->ordered.point;
    for (int i = 0; i < 1000; i++) inject(c, 3, 0, ask);
    size_t answers = c->network.count;
    assert_in_range(answers, 1, 250);
    inject(c, 2, 0, ask); // others are not affected
    c->now += SK_MS;
    tick(c, 0); // and the newest request is only delayed
    assert_int_equal(c->network.count, answers + 2);
    finish(c);
}

static void a_backup_without_clients_commits_large_batches_together(void **state)
{
    cluster *c = four(0);
    for (uint64_t position = 1; position <= 6; position++) {
        write_large_batch(c, 1);
        assert_int_equal(c->processes[1].machine.position, position);
        assert_int_equal(c->processes[2].machine.position, position / 4 * 4);
    }
    run_for(c, 10 * SK_MS);
    assert_int_equal(c->processes[2].machine.position, 6);
    finish(c);
}

// Of the messages that the network holds.
static unsigned under_way(cluster *c, enum sk_pbft_kind kind, unsigned from, unsigned to)
{
    unsigned count = 0;
    for (size_t i = 0; i < c->network.count; i++) {
        const packet *one = sk_ring_at(&c->network, i);
        count += one->from == from && one->to == to && one->bytes.size && one->bytes.data[0] == kind;
    }
    return count;
}

// Only this member runs, and nothing arrives.
static void run_alone(cluster *c, unsigned i, sk_ns length)
{
    for (sk_ns end = c->now + length; c->now < end; c->now += SK_MS) tick(c, i);
}

static void status_is_asked_for_at_the_pace_of_the_answers(void **state)
{
    cluster *c = four(0);
    run_for(c, SK_S);
    sk_timing *timing = &replica_at(c, 3)->timing;
    timing->heartbeat_active = timing->heartbeat_idle = SK_MS;
    submit(c, 3);
    run_alone(c, 3, 50 * SK_MS);
    assert_int_equal(under_way(c, SK_PBFT_STATUS, 3, 1), 1);
    sk_pbft_replica *other = replica_at(c, 1);
    sk_pbft_message answer = {.kind = SK_PBFT_STATUS,
                              .number = 1,
                              .lock = &other->lock,
                              .commit = &other->commit,
                              .timeouts = &other->timeouts};
    inject(c, 1, 3, answer);
    run_alone(c, 3, 100 * SK_MS);
    assert_int_equal(under_way(c, SK_PBFT_STATUS, 3, 1), 1);
    run_alone(c, 3, 100 * SK_MS);
    assert_int_equal(under_way(c, SK_PBFT_STATUS, 3, 1), 2);
    assert_int_equal(under_way(c, SK_PBFT_STATUS, 3, 2), 1);
    run_alone(c, 3, 100 * SK_MS); // the question may have been lost
    assert_int_equal(under_way(c, SK_PBFT_STATUS, 3, 2), 2);
    finish(c);
}

static void view_changes_send_a_bundle_over_each_link_once(void **state)
{
    cluster *c = four(0);
    submit(c, 3);
    for (uint64_t view = 1; view <= 3; view++) {
        run_alone(c, 3, 2 * SK_S);
        for (unsigned from = 0; from < 3; from++) inject_timeout(c, from, 3, view, 0);
    }
    assert_int_equal(replica_at(c, 3)->view, 4);
    for (unsigned to = 0; to < 3; to++) assert_int_equal(under_way(c, SK_PBFT_BUNDLE, 3, to), 1);
    set_link(c, 3, 1, false);
    set_link(c, 3, 1, true);
    run_alone(c, 3, 2 * SK_S);
    for (unsigned to = 0; to < 3; to++) assert_int_equal(under_way(c, SK_PBFT_BUNDLE, 3, to), to == 1 ? 2 : 1);
    finish(c);
}

// The primary tells member 3 its STATUS. What 3 has sent to it before `arrived` is no longer in flight.
static void primary_reports(cluster *c, sk_ns arrived)
{
    sk_pbft_replica *r = replica_at(c, 0);
    sk_pbft_message status = {
        .kind = SK_PBFT_STATUS, .number = r->view, .lock = &r->lock, .commit = &r->commit, .timeouts = &r->timeouts};
    sk_buffer bytes = {0};
    sk_pbft_message_write(&bytes, &status);
    step(c, 3, (sk_event){.kind = SK_EVENT_RECEIVE, .receive = {1, sk_buffer_slice(&bytes), arrived}});
    sk_buffer_deinit(&bytes);
}

static void a_bundle_that_was_slow_to_arrive_is_slow_to_be_repeated(void **state)
{
    cluster *c = four(0);
    sk_ns sent = c->now;
    submit(c, 3);
    tick(c, 3);
    c->now += 200 * SK_MS;
    primary_reports(c, sent);
    c->now += 400 * SK_MS;
    primary_reports(c, c->now);
    assert_int_equal(under_way(c, SK_PBFT_BUNDLE, 3, 0), 1);
    c->now += 400 * SK_MS;
    primary_reports(c, c->now);
    assert_int_equal(under_way(c, SK_PBFT_BUNDLE, 3, 0), 2);
    finish(c);
}

static void an_idle_space_is_silent(void **state)
{
    cluster *c = four(0);
    write_at(c, 1);
    run_for(c, SK_S);
    assert_true(next_deadline(c) == SK_NEVER);
    finish(c);
}

static void a_quorum_does_not_outrun_a_slow_disk_without_bound(void **state)
{
    cluster *c = four(0);
    process *slow = &c->processes[3];
    slow->disk_stalled = true;
    for (int i = 0; i < 100; i++) {
        write_at(c, 0);
        run_for(c, 20 * SK_MS);
    }
    assert_int_equal(c->processes[0].executed, 100);
    assert_in_range(slow->records.count - slow->synced, SK_PBFT_WINDOW, 4 * SK_PBFT_WINDOW);
    slow->disk_stalled = false;
    finish(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(B01_two_quorums_share_an_honest_member),
        cmocka_unit_test(B02_one_chain_is_prepared_in_a_view),
        cmocka_unit_test(B02_no_commit_follows_a_timeout),
        cmocka_unit_test(B03_false_votes_do_not_count),
        cmocka_unit_test(B03_B16_B20_a_certificate_proves_one_thing),
        cmocka_unit_test(B04_B17_what_one_replica_committed_survives),
        cmocka_unit_test(B04_the_view_counts_before_the_position),
        cmocka_unit_test(B05_backups_check_what_a_view_builds_on),
        cmocka_unit_test(B05_a_false_claim_does_not_hold_up_the_primary),
        cmocka_unit_test(B10_a_liar_cannot_depose_the_primary),
        cmocka_unit_test(B10_the_timer_grows_until_a_slow_network_suffices),
        cmocka_unit_test(B13_a_primary_that_ignores_one_member_is_replaced),
        cmocka_unit_test(B18_a_timeout_certificate_moves_everybody),
        cmocka_unit_test(B19_a_timeout_certificate_overrules_the_lock),
        cmocka_unit_test(B15_a_restarted_replica_prepares_nothing_in_its_view),
        cmocka_unit_test(B15_no_timeout_shows_a_lowered_lock),
        cmocka_unit_test(B15_all_restart_after_a_commit),
        cmocka_unit_test(B15_a_timeout_is_remembered),
        cmocka_unit_test(B15_a_new_disk_votes_only_after_a_new_commit),
        cmocka_unit_test(B15_a_replaced_disk_does_not_lead_its_successors_view),
        cmocka_unit_test(B15_nor_does_it_after_a_second_restart),
        cmocka_unit_test(an_ordinary_restart_costs_no_turn),
        cmocka_unit_test(B11_a_replayed_bundle_is_skipped),
        cmocka_unit_test(B11_a_client_counts_members_and_not_replies),
        cmocka_unit_test(B12_a_bundle_needs_its_origins_signature),
        cmocka_unit_test(B14_a_read_does_not_ride_on_an_earlier_bundle),
        cmocka_unit_test(B21_a_batch_with_a_wrong_time_gets_no_vote),
        cmocka_unit_test(B07_an_early_proposal_is_kept),
        cmocka_unit_test(B09_a_flood_of_proposals_fills_only_the_window),
        cmocka_unit_test(B06_a_laggard_catches_up_while_nothing_can_commit),
        cmocka_unit_test(B08_a_snapshot_needs_two_signatures),
        cmocka_unit_test(B08_the_word_of_two_shows_that_a_snapshot_is_needed),
        cmocka_unit_test(B08_fetched_batches_are_checked),
        cmocka_unit_test(B13_a_slow_primary_is_replaced_after_its_tenure),
        cmocka_unit_test(B13_slow_disks_are_not_the_fault_of_the_primary),
        cmocka_unit_test(B09_requests_for_batches_are_throttled),
        cmocka_unit_test(a_backup_without_clients_commits_large_batches_together),
        cmocka_unit_test(status_is_asked_for_at_the_pace_of_the_answers),
        cmocka_unit_test(view_changes_send_a_bundle_over_each_link_once),
        cmocka_unit_test(a_bundle_that_was_slow_to_arrive_is_slow_to_be_repeated),
        cmocka_unit_test(a_quorum_does_not_outrun_a_slow_disk_without_bound),
        cmocka_unit_test(an_idle_space_is_silent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// Whose the seats are (docs/internals/raft.md, Seats; pitfalls, lines O01 and R18): founding, disks lost and founded again, old
// copies put back.
#include "test/support/raft_cluster.h"

// Nodes whose directories have marks and nothing else. Nobody is started.
static cluster *new_directories(size_t count, uint64_t seed)
{
    cluster *c = cluster_new_idle(count, seed);
    for (sk_node_id id = 1; id <= count; id++) c->nodes[id].mark = ++c->mark_last;
    return c;
}

static cluster *founded(size_t count, uint64_t seed)
{
    cluster *c = new_directories(count, seed);
    cluster_start_all(c);
    (void)cluster_elect(c);
    return c;
}

static void write_all(cluster *c, sk_node_id leader, const char *text)
{
    uint64_t request = cluster_submit(c, leader, text);
    cluster_run(c, SK_S);
    assert_int_equal(c->ends[request].kind, END_APPLIED);
}

static void lead(cluster *c, sk_node_id id)
{
    if (cluster_leader(c) == id) return;
    cluster_drop_all(c);
    c->latency = 0;
    cluster_make_leader(c, id);
    c->latency = SK_MS;
}

// What was under way to and from it is lost.
static void stop(cluster *c, sk_node_id id)
{
    cluster_kill(c, id);
    cluster_drop(c, id, 0);
    cluster_drop(c, 0, id);
    for (sk_node_id other = 1; other <= c->count; other++) {
        if (other != id) cluster_link(c, other, id, false);
    }
}

static void new_disk(cluster *c, sk_node_id id)
{
    stop(c, id);
    cluster_wipe(c, id);
    c->nodes[id].mark = ++c->mark_last;
    c->nodes[id].boot = 0;
}

// The system space says so after a while (src/node/cluster).
static void give_seat(cluster *c, sk_node_id id)
{
    for (sk_node_id other = 1; other <= c->count; other++)
        cluster_step(c, other, (sk_event){.kind = SK_EVENT_SEAT, .seat = {.peer = id, .mark = c->nodes[id].mark}});
}

static void R18_clusters_of_all_sizes_are_founded_and_serve(void **state)
{
    (void)state;
    for (size_t count = 1; count <= 7; count++) {
        cluster *c = founded(count, count);
        write_all(c, cluster_leader(c), "first");
        uint64_t founding = status_of(c, 1).founding;
        assert_true(founding);
        for (sk_node_id id = 1; id <= count; id++) {
            assert_true(status_of(c, id).seated);
            assert_true(status_of(c, id).founding == founding);
        }
        cluster_close(c);
    }
}

static void R18_a_majority_of_founders_does_not_begin(void **state)
{
    (void)state;
    cluster *c = new_directories(3, 1);
    cluster_start(c, 1, false);
    cluster_start(c, 2, false);
    cluster_run(c, 20 * SK_S);
    assert_int_equal(cluster_leader(c), 0);
    cluster_start(c, 3, false);
    write_all(c, cluster_elect(c), "now");
    cluster_close(c);
}

// {1, 2} have it, 2's disk is replaced, 2 and 3 are there first.
static void O01_a_disk_lost_and_founded_again_loses_nothing(void **state)
{
    (void)state;
    static const sk_node_id orders[6][3] = {{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}};
    for (size_t i = 0; i < 6; i++) {
        cluster *c = founded(3, i);
        lead(c, 1);
        stop(c, 3);
        write_all(c, 1, "acknowledged");
        uint64_t written = c->chosen_max;
        stop(c, 1);
        new_disk(c, 2);
        for (size_t k = 0; k < 3; k++) {
            cluster_start(c, orders[i][k], false);
            cluster_run(c, 20 * SK_S);
        }
        sk_node_id leader = cluster_elect(c);
        give_seat(c, 2);
        write_all(c, leader, "goes on");
        cluster_run(c, 5 * SK_S);
        for (sk_node_id id = 1; id <= 3; id++) {
            assert_true(c->nodes[id].machine.position > written); // the cluster checks what is applied where
            assert_true(status_of(c, id).seated);
        }
        cluster_close(c);
    }
}

// Node 2 has not noticed that its link to an earlier directory of node 3 is dead.
static void O01_no_seat_is_vacated_for_a_directory_that_does_not_answer(void **state)
{
    cluster *c = founded(3, 1);
    lead(c, 1);
    write_all(c, 1, "a");
    c->cut[2][3] = c->cut[3][2] = true;
    cluster_step(c, 2, (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = 3, .up = true, .mark = 99}});
    lead(c, 2);
    cluster_step(c, 2, (sk_event){.kind = SK_EVENT_SEAT, .seat = {.peer = 3, .mark = 99}});
    write_all(c, 2, "b");
    assert_int_equal(sk_raft.peer_status(c->nodes[2].replica, 3).seat, c->nodes[3].mark);
    cluster_close(c);
}

// Node 3 answers the leader's round, and is cut off before the entry. It may then elect the old holder.
static void O01_a_newcomer_does_not_commit_its_own_seat(void **state)
{
    cluster *c = founded(3, 1);
    lead(c, 1);
    write_all(c, 1, "a");
    sk_mark original = c->nodes[2].mark;
    stop(c, 2);
    c->nodes[2].mark = ++c->mark_last;
    cluster_start(c, 2, false);
    write_all(c, 1, "with a copy of 2");
    give_seat(c, 2);
    for (int i = 0; i < 10000 && sk_raft.peer_status(c->nodes[1].replica, 2).seat == original; i++)
        cluster_run(c, SK_MS / 4);
    stop(c, 3);
    assert_int_equal(sk_raft.peer_status(c->nodes[1].replica, 2).seat, 0);
    uint64_t write = cluster_submit(c, 1, "without 3");
    cluster_run(c, 5 * SK_S);
    assert_int_not_equal(c->ends[write].kind, END_APPLIED);
    cluster_close(c);
}

// Node 3 has only just gone, so its last answer is recent. Once node 2's seat is vacant, nothing commits without node 3.
static void O01_no_seat_is_vacated_on_the_last_answer_of_a_dead_node(void **state)
{
    cluster *c = founded(3, 1);
    lead(c, 1);
    write_all(c, 1, "a");
    sk_mark original = c->nodes[2].mark;
    stop(c, 2);
    c->nodes[2].mark = ++c->mark_last;
    cluster_start(c, 2, false);
    write_all(c, 1, "with a copy of 2");
    cluster_kill(c, 3);
    give_seat(c, 2);
    cluster_run(c, 5 * SK_S);
    assert_int_equal(sk_raft.peer_status(c->nodes[1].replica, 2).seat, original);
    stop(c, 2);
    c->nodes[2].mark = original;
    cluster_start(c, 2, false);
    write_all(c, cluster_elect(c), "with the original");
    cluster_close(c);
}

// A backup of node 2 is put back: it lacks what 1 and 2 acknowledged, and remembers that the seat was its own.
static void O01_an_old_backup_put_back_loses_nothing(void **state)
{
    (void)state;
    for (sk_node_id first = 1; first <= 3; first++) {
        cluster *c = founded(3, first);
        lead(c, 1);
        write_all(c, 1, "in the backup");
        stop(c, 2);
        size_t backup = c->nodes[2].disk_count;
        cluster_start(c, 2, false);
        stop(c, 3);
        write_all(c, 1, "acknowledged");
        uint64_t written = c->chosen_max;
        stop(c, 1);
        stop(c, 2);
        while (c->nodes[2].disk_count > backup) slice_drop(c->nodes[2].disk[--c->nodes[2].disk_count].record.payload);
        c->nodes[2].mark = ++c->mark_last; // a copy is another directory
        for (sk_node_id i = 0; i < 3; i++) {
            cluster_start(c, 1 + (first + i) % 3, false);
            cluster_run(c, 20 * SK_S);
        }
        sk_node_id leader = cluster_elect(c);
        assert_false(status_of(c, 2).seated);
        give_seat(c, 2);
        write_all(c, leader, "goes on");
        cluster_run(c, 5 * SK_S);
        for (sk_node_id id = 1; id <= 3; id++)
            assert_true(c->nodes[id].machine.position > written && status_of(c, id).seated);
        cluster_close(c);
    }
}

// All machines are moved at once, every directory a copy: the best log wins, and nothing is lost.
static void O01_a_cluster_moved_as_a_whole_goes_on(void **state)
{
    (void)state;
    cluster *c = founded(3, 5);
    lead(c, 1);
    stop(c, 3);
    write_all(c, 1, "acknowledged");
    uint64_t written = c->chosen_max, founding = status_of(c, 1).founding;
    stop(c, 1);
    stop(c, 2);
    for (sk_node_id id = 1; id <= 3; id++) c->nodes[id].mark = ++c->mark_last;
    cluster_start(c, 3, false);
    cluster_start(c, 1, false);
    cluster_run(c, 20 * SK_S);
    assert_int_equal(cluster_leader(c), 0);
    cluster_start(c, 2, false);
    write_all(c, cluster_elect(c), "goes on");
    cluster_run(c, 5 * SK_S);
    for (sk_node_id id = 1; id <= 3; id++) {
        assert_true(c->nodes[id].machine.position > written && status_of(c, id).seated);
        assert_true(status_of(c, id).founding == founding);
    }
    cluster_close(c);
}

// Node 1 leads without knowing that it was replaced. Node 2, which helped to replace it, has a new disk: neither
// refilling that one nor giving it the seat makes the two a majority.
static void O01_a_deposed_leader_and_a_new_disk_commit_nothing(void **state)
{
    (void)state;
    cluster *c = founded(3, 2);
    lead(c, 1);
    write_all(c, 1, "before");
    cluster_isolate(c, 1, true);
    cluster_link(c, 2, 1, false);
    cluster_link(c, 3, 1, false);
    cluster_campaign(c, 2);
    cluster_run(c, 100 * SK_MS);
    assert_int_equal(status_of(c, 2).role, SK_ROLE_LEADER);
    uint64_t write = cluster_submit(c, 2, "acknowledged");
    cluster_run(c, 100 * SK_MS);
    assert_int_equal(c->ends[write].kind, END_APPLIED);

    new_disk(c, 2);
    c->cut[1][2] = c->cut[2][1] = false;
    c->cut[2][3] = c->cut[3][2] = true;
    cluster_start(c, 2, false);
    assert_int_equal(status_of(c, 1).role, SK_ROLE_LEADER);
    give_seat(c, 2);
    uint64_t other = cluster_submit(c, 1, "instead of it"); // the cluster checks that no position gets two entries
    cluster_run(c, 5 * SK_S);
    assert_int_not_equal(c->ends[other].kind, END_APPLIED);
    cluster_heal(c);
    for (sk_node_id id = 1; id <= 3; id++) {
        for (sk_node_id peer = 1; peer <= 3; peer++) {
            if (id != peer) cluster_link(c, id, peer, true);
        }
    }
    (void)cluster_elect(c);
    give_seat(c, 2);
    cluster_run(c, 10 * SK_S);
    for (sk_node_id id = 1; id <= 3; id++)
        assert_true(c->nodes[id].machine.position >= c->ends[write].position && status_of(c, id).seated);
    cluster_close(c);
}

// A vote is a directory's, not a number's.
static void O01_another_directory_asks_for_the_same_vote(void **state)
{
    (void)state;
    cluster *c = founded(3, 3);
    lead(c, 1);
    cluster_run(c, 2 * SK_S);
    stop(c, 2);
    stop(c, 1);
    cluster_run(c, 3 * SK_S);
    sk_raft_message ask = {
        .kind = SK_RAFT_VOTE, .term = status_of(c, 3).epoch + 5, .last_index = 100, .last_term = status_of(c, 3).epoch};
    cluster_inject(c, 3, 1, &ask);
    assert_int_equal(raft_of(c, 3)->vote, 1);
    cluster_drop_all(c);
    cluster_inject(c, 3, 1, &ask); // repeated: the same answer
    cluster_durable(c, 3);
    assert_true(packet_message(cluster_find(c, 3, 1, SK_RAFT_VOTE_ANSWER)).flags & SK_RAFT_GRANTED);
    cluster_drop_all(c);
    for (int restarted = 0; restarted < 2; restarted++) {
        c->nodes[1].mark = ++c->mark_last;
        cluster_link(c, 3, 1, true);
        cluster_inject(c, 3, 1, &ask);
        cluster_durable(c, 3);
        assert_false(packet_message(cluster_find(c, 3, 1, SK_RAFT_VOTE_ANSWER)).flags & SK_RAFT_GRANTED);
        cluster_drop_all(c);
        cluster_kill(c, 3);
        cluster_start(c, 3, false);
    }
    cluster_close(c);
}

static bool no_appends_to_3(cluster *c, const packet *p)
{
    (void)c;
    return p->to != 3 || packet_message(p).kind != SK_RAFT_APPEND;
}

// Everybody voted; but until everybody has the charter, the founders that do not could begin again without the others.
static void O01_R18_nothing_is_served_before_the_charter_is_on_all_disks(void **state)
{
    (void)state;
    cluster *c = new_directories(3, 4);
    c->filter = no_appends_to_3;
    cluster_start_all(c);
    raft_inside(c, 3)->election_at = c->now + 1000 * SK_S;
    while (raft_of(c, 1)->role != SK_RAFT_LEADER && raft_of(c, 2)->role != SK_RAFT_LEADER) cluster_run(c, 50 * SK_MS);
    cluster_run(c, 50 * SK_MS);
    sk_node_id leader = raft_of(c, 1)->role == SK_RAFT_LEADER ? 1 : 2;
    assert_int_equal(cluster_leader(c), 0);
    uint64_t write = cluster_submit(c, leader, "too early");
    assert_int_equal(c->ends[write].why, SK_ENOTLEADER);
    for (sk_node_id id = 1; id <= 3; id++) assert_int_equal(status_of(c, id).committed, 0);
    c->filter = NULL;
    write_all(c, cluster_elect(c), "now");
    cluster_close(c);
}

// Written before there were marks: numbers count until all have said theirs, then one entry gives all seats.
static void O01_a_log_without_seats_gets_them(void **state)
{
    (void)state;
    for (size_t count = 1; count <= 3; count++) {
        cluster *c = cluster_new(count, count);
        write_all(c, cluster_elect(c), "old");
        for (sk_node_id id = 1; id <= count; id++) cluster_kill(c, id);
        for (sk_node_id id = 1; id <= count; id++) c->nodes[id].mark = ++c->mark_last;
        for (sk_node_id id = 1; id < count; id++) cluster_start(c, id, false);
        if (count > 1) {
            cluster_run(c, 20 * SK_S);
            if (count > 2) write_all(c, cluster_elect(c), "without the last one");
            assert_int_equal(status_of(c, 1).founding, 0);
        }
        cluster_start(c, (sk_node_id)count, false);
        (void)cluster_elect(c);
        cluster_run(c, 5 * SK_S);
        for (sk_node_id id = 1; id <= count; id++) {
            assert_true(status_of(c, id).founding && status_of(c, id).founding == status_of(c, 1).founding);
            assert_true(sk_raft.peer_status(c->nodes[id].replica, 1).seat == c->nodes[1].mark);
        }
        cluster_close(c);
    }
}

// ... and a disk that was lost before that does not count for its number, refilled or not, until a leader has healed
// it.
static void O01_a_new_disk_in_a_log_without_seats(void **state)
{
    (void)state;
    cluster *c = cluster_new(3, 1);
    (void)cluster_elect(c);
    lead(c, 1);
    stop(c, 3);
    write_all(c, 1, "acknowledged");
    for (sk_node_id id = 1; id <= 3; id++) stop(c, id);
    for (sk_node_id id = 1; id <= 3; id++) c->nodes[id].mark = ++c->mark_last;
    cluster_wipe(c, 2);
    cluster_start(c, 2, false);
    cluster_start(c, 3, false);
    cluster_run(c, 20 * SK_S);
    assert_int_equal(cluster_leader(c), 0);
    cluster_start(c, 1, false);
    write_all(c, cluster_elect(c), "goes on");
    cluster_run(c, 5 * SK_S);
    for (sk_node_id id = 1; id <= 3; id++)
        assert_true(status_of(c, id).founding && status_of(c, id).seated && !status_of(c, id).recovering);
    cluster_close(c);
}

// Node 5 stays away, so the log gets no seats. Node 2 may have voted before it lost its disk.
static void O01_a_new_disk_recovers_while_votes_count_by_number(void **state)
{
    (void)state;
    cluster *c = cluster_new(5, 1);
    write_all(c, cluster_elect(c), "old");
    for (sk_node_id id = 1; id <= 5; id++) stop(c, id);
    for (sk_node_id id = 1; id <= 5; id++) c->nodes[id].mark = ++c->mark_last;
    cluster_wipe(c, 2);
    for (sk_node_id id = 1; id <= 4; id++) cluster_start(c, id, false);
    for (int ms = 0; ms < 20000 && !status_of(c, 2).last; ms++) cluster_run(c, SK_MS);
    assert_true(status_of(c, 2).last && status_of(c, 2).recovering);
    cluster_run(c, 5 * SK_S);
    assert_false(status_of(c, 2).recovering);
    cluster_close(c);
}

// The newcomer gets the log's beginning as a snapshot, and everybody starts from one later.
// Node 3 has joined in place of a lost directory. It is counted by number, but no entry tells it that it is a voter.
static void O01_a_joiner_that_is_counted_by_number_compares_its_whole_log(void **state)
{
    cluster *c = cluster_new(3, 1);
    write_all(c, cluster_elect(c), "old");
    for (sk_node_id id = 1; id <= 3; id++) stop(c, id);
    for (sk_node_id id = 1; id <= 3; id++) c->nodes[id].mark = ++c->mark_last;
    cluster_wipe(c, 3);
    c->nodes[3].joiner = true;
    for (sk_node_id id = 1; id <= 3; id++) cluster_start(c, id, false);
    sk_node_id leader = 0;
    for (int i = 0; i < 20000 && !(leader && sk_raft_heal_of(raft_of(c, leader), &raft_of(c, leader)->peers[2])); i++) {
        cluster_run(c, SK_MS);
        leader = cluster_leader(c);
    }
    sk_node_id other = 3 - leader;
    stop(c, other); // so the log gets no seats
    cluster_run(c, SK_S);
    write_all(c, leader, "acknowledged");
    assert_int_equal(status_of(c, 3).founding, 0);
    stop(c, leader);
    stop(c, 3);
    cluster_start(c, 3, false);
    cluster_start(c, other, false);
    cluster_run(c, 20 * SK_S);
    assert_int_equal(cluster_leader(c), 0);
    cluster_start(c, leader, false);
    write_all(c, cluster_elect(c), "goes on");
    cluster_close(c);
}

static void O01_snapshots_carry_the_seats(void **state)
{
    (void)state;
    cluster *c = founded(3, 6);
    lead(c, 1);
    write_all(c, 1, "before");
    c->limits.window_bytes_max = 200;
    new_disk(c, 2);
    for (int i = 0; i < 20; i++) write_all(c, 1, "more than the window holds");
    for (sk_node_id id = 1; id <= 3; id += 2) {
        cluster_take_snapshot(c, id);
        cluster_kill(c, id);
        cluster_start(c, id, false);
    }
    cluster_start(c, 2, false);
    sk_node_id leader = cluster_elect(c);
    give_seat(c, 2);
    cluster_run(c, 10 * SK_S);
    assert_true(c->nodes[2].installs > 0);
    write_all(c, leader, "after");
    for (sk_node_id id = 1; id <= 3; id++) {
        assert_true(status_of(c, id).seated);
        cluster_take_snapshot(c, id);
        cluster_kill(c, id);
    }
    for (sk_node_id id = 1; id <= 2; id++) {
        cluster_start(c, id, false);
        assert_true(status_of(c, id).seated && status_of(c, id).founding);
    }
    write_all(c, cluster_elect(c), "by two of them");
    cluster_close(c);
}

// What one directory left in the log never passes for another's, though no list of spaces ever named the one between:
// each log counts for itself.
static void O01_directories_are_counted_along_the_log(void **state)
{
    (void)state;
    cluster *c = founded(3, 8);
    lead(c, 1);
    for (uint32_t times = 1; times <= 3; times++) {
        new_disk(c, 2);
        cluster_start(c, 2, false);
        give_seat(c, 2);
        cluster_run(c, 10 * SK_S);
        write_all(c, cluster_elect(c), "another one");
        for (sk_node_id id = 1; id <= 3; id++) {
            assert_int_equal(sk_raft.peer_status(c->nodes[id].replica, 2).times, times);
            assert_int_equal(sk_raft.peer_status(c->nodes[id].replica, 3).times, 0);
        }
        for (sk_node_id id = 1; id <= 3; id++) { // from a snapshot, the log, and both
            if (times == 1 || id == 3) cluster_take_snapshot(c, id);
            cluster_kill(c, id);
            cluster_start(c, id, false);
        }
        (void)cluster_elect(c);
    }
    cluster_close(c);
}

// Nobody has a log to lead with, and all would stand behind one: but two of them had more than they have, and what they
// acknowledged is gone.
static void R18_a_majority_of_damaged_logs_founds_nothing(void **state)
{
    (void)state;
    cluster *c = founded(3, 8);
    lead(c, 1);
    stop(c, 3);
    write_all(c, 1, "acknowledged");
    for (sk_node_id id = 1; id <= 2; id++) {
        stop(c, id);
        cluster_wipe(c, id);
    }
    c->nodes[3].mark = ++c->mark_last;
    for (sk_node_id id = 1; id <= 3; id++) cluster_start(c, id, id != 3);
    cluster_run(c, 20 * SK_S);
    assert_int_equal(cluster_leader(c), 0);
    cluster_close(c);
}

// Of two, none can be spared: its seat stays where it is.
static void O01_no_seat_is_taken_that_a_majority_needs(void **state)
{
    (void)state;
    cluster *c = founded(2, 1);
    lead(c, 1);
    uint64_t last = status_of(c, 1).last;
    new_disk(c, 2);
    cluster_start(c, 2, false);
    give_seat(c, 2);
    cluster_run(c, SK_S);
    assert_int_equal(status_of(c, 1).last, last);
    cluster_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(R18_clusters_of_all_sizes_are_founded_and_serve),
        cmocka_unit_test(R18_a_majority_of_founders_does_not_begin),
        cmocka_unit_test(O01_R18_nothing_is_served_before_the_charter_is_on_all_disks),
        cmocka_unit_test(R18_a_majority_of_damaged_logs_founds_nothing),
        cmocka_unit_test(O01_a_disk_lost_and_founded_again_loses_nothing),
        cmocka_unit_test(O01_an_old_backup_put_back_loses_nothing),
        cmocka_unit_test(O01_a_cluster_moved_as_a_whole_goes_on),
        cmocka_unit_test(O01_a_deposed_leader_and_a_new_disk_commit_nothing),
        cmocka_unit_test(O01_another_directory_asks_for_the_same_vote),
        cmocka_unit_test(O01_a_log_without_seats_gets_them),
        cmocka_unit_test(O01_a_new_disk_in_a_log_without_seats),
        cmocka_unit_test(O01_a_new_disk_recovers_while_votes_count_by_number),
        cmocka_unit_test(O01_a_joiner_that_is_counted_by_number_compares_its_whole_log),
        cmocka_unit_test(O01_snapshots_carry_the_seats),
        cmocka_unit_test(O01_directories_are_counted_along_the_log),
        cmocka_unit_test(O01_no_seat_is_taken_that_a_majority_needs),
        cmocka_unit_test(O01_a_newcomer_does_not_commit_its_own_seat),
        cmocka_unit_test(O01_no_seat_is_vacated_for_a_directory_that_does_not_answer),
        cmocka_unit_test(O01_no_seat_is_vacated_on_the_last_answer_of_a_dead_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// How a node with a full disk comes by the room for the snapshot that frees its log.
#include "node/engine/log_room.h"
#include "test/support/filling_disks.h"

// Node 3 has missed the end of its whole history, and its files leave no room for the leader's snapshot of 600 KiB.
static void miss_the_end_of_a_history(bool with_new_samples)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    add(0, 120);
    pass(5);
    sim_gateway_power_off(&site.gateways[3]);
    MUST(say("DEL s"));
    MUST(say("TRASH EMPTY"));
    if (with_new_samples) add(120, 140);
    for (int i = 0; i < 600; i++) MUST(say("SET k%d %03000d", i % 200, i));
    link_all(3, false);
    sim_gateway_start(&site.gateways[3]);
    leave_room(3, sim_disk_used(site.gateways[3].disk) - 200 * KIB);
    link_all(3, true);
}

static void outdated_history_makes_way_for_the_snapshot_itself(void **state)
{
    miss_the_end_of_a_history(true);
    expect_caught_up();
}

static void also_for_one_that_names_no_run(void **state)
{
    miss_the_end_of_a_history(false);
    expect_caught_up();
}

static void also_if_the_power_fails_before_it_is_stored(void **state)
{
    miss_the_end_of_a_history(true);
    for (int i = 0; i < 30000 && !engine_of(3)->history->shed_for; i++) sim_site_run(&site, SK_MS);
    assert_true(engine_of(3)->history->shed_for && !engine_of(3)->snapshots_installed);
    link_all(3, false);
    sim_site_run(&site, 200 * SK_MS);
    sim_gateway_power_off(&site.gateways[3]);
    sim_gateway_start(&site.gateways[3]);
    link_all(3, true);
    expect_caught_up();
}

static void no_history_is_shed_in_vain(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    add(0, 120);
    MUST(ingest("t", 0, STEP_MS, 4 * BATCH));
    add(120, 130);
    link_all(3, false);
    pass(20);
    MUST(say("DEL t"));
    MUST(say("TRASH EMPTY"));
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    for (int i = 0; i < 1200; i++) MUST(say("SET k%d %03000d", i % 400, i));
    fill_up(3);
    link_all(3, true);
    pass(45);
    assert_true(engine_of(3)->transfers.failures > 1);
    assert_false(engine_of(3)->history->shed_for || sk_history_is_damaged(engine_of(3)->history));
    leave_room(3, 20000 * KIB);
    pass(20);
    expect_caught_up();
}

// Node 3 starts with a log that has no room for the new term. It misses the new leader's probe, and its answers wait.
// So it never learns that its entries are committed.
static void a_full_log_that_no_snapshot_of_its_own_can_free_asks_too(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    for (int i = 0; i < 400; i++) MUST(say("SET k%d %03000d", i % 200, i));
    leave_room(3, sim_disk_used(site.gateways[3].disk) - 300 * KIB);
    const sk_wal *wal = engine_of(3)->all->wal;
    while (!sk_wal_stats_of(wal).full) MUST(say("SET k %03000d", 0));
    for (int i = 0; i < 300; i++) MUST(say("SET k %d", i));
    sim_gateway_power_off(&site.gateways[3]);
    MUST(say("FLUSHALL"));
    sim_site_link(&site, 1, 2, false);
    pass(10);
    leave_room(3, sim_disk_used(site.gateways[3].disk) + 50 * KIB);
    sim_gateway_start(&site.gateways[3]);
    pass(10);
    site.gateways[3].deaf_to[1] = site.gateways[3].deaf_to[2] = true;
    sim_site_link(&site, 1, 2, true);
    pass(10);
    site.gateways[3].deaf_to[1] = site.gateways[3].deaf_to[2] = false;
    expect_caught_up();
}

// Node 3 has applied everything, and has no room for its snapshot of 600 KiB.
static void fill_the_log(void)
{
    for (int i = 0; i < 400; i++) MUST(say("SET k%d %03000d", i % 200, i));
    leave_room(3, sim_disk_used(site.gateways[3].disk) - 300 * KIB);
    while (!sk_wal_stats_of(engine_of(3)->all->wal).full) MUST(say("SET k %03000d", 0));
    while (sk_wal_bytes_left(engine_of(3)->all->wal) > 8 * KIB) MUST(say("SET k %03000d", 0));
    pass(20);
    assert_false(engine_of(3)->history->shed_for); // nothing is outdated yet
}

static void fill_the_log_beside_a_history(void)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    MUST(ingest("kept", 0, STEP_MS, 4 * BATCH));
    add(0, 120);
    fill_the_log();
}

// Node 3 applies the end of a history with a full disk, and then the site is idle. Only its old snapshot names the runs.
static void apply_the_end_of_a_history(void)
{
    fill_the_log_beside_a_history();
    MUST(say("DEL s"));
    MUST(say("TRASH EMPTY"));
}

static void outdated_history_makes_way_for_a_follower_that_is_not_behind(void **state)
{
    apply_the_end_of_a_history();
    pass(30);
    assert_false(sk_wal_stats_of(engine_of(3)->all->wal).full || engine_of(3)->snapshots_installed);
    expect_caught_up();
}

static void also_if_the_power_fails_before_its_own_snapshot(void **state)
{
    apply_the_end_of_a_history();
    const sk_engine *engine = engine_of(3);
    for (int i = 0; i < 30000 && engine->history->files.bytes > 600 * KIB; i++) sim_site_run(&site, SK_MS);
    sim_site_run(&site, 100 * SK_MS);
    assert_true(engine->history->shed_for > engine->snapshot.position);
    sim_gateway_power_off(&site.gateways[3]);
    sim_gateway_start(&site.gateways[3]);
    expect_caught_up();
}

// Another program takes the room that the shedding has made.
static void a_snapshot_that_lacks_shed_runs_is_told_as_damage(void **state)
{
    apply_the_end_of_a_history();
    const sk_engine *engine = engine_of(3);
    for (int i = 0; i < 30000 && !engine->history->shed_for; i++) sim_site_run(&site, SK_MS);
    leave_room(3, 100 * KIB);
    pass(20);
    assert_true(engine->history->shed_for > engine->snapshot.position);
    assert_true(HAS_TROUBLE(3, history_damaged));
    leave_room(3, 20000 * KIB);
    expect_caught_up();
}

// Node 3 has fetched a history into one file, most of which becomes outdated. Its disk has `room` bytes free.
static void apply_the_end_of_most_of_a_file(uint64_t room)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    sim_gateway_power_off(&site.gateways[3]);
    add(0, 76);
    sim_gateway_start(&site.gateways[3]);
    pass(10);
    fill_the_log();
    leave_room(3, sim_disk_used(site.gateways[3].disk) + room);
    MUST(say("TS.DEL s 0 %d", 64 * BATCH * STEP_MS));
    pass(30);
}

static void nothing_is_shed_from_files_that_there_is_no_room_to_copy(void **state)
{
    apply_the_end_of_most_of_a_file(0);
    assert_false(engine_of(3)->history->shed_for || HAS_TROUBLE(3, history_damaged));
    assert_true(HAS_TROUBLE(3, disk_full) && HAS_TROUBLE(3, snapshot_failing));
    for (int i = 0; i < 100; i++) MUST(say("SET k %03000d", i)); // the site goes on
    leave_room(3, 20000 * KIB);
    expect_caught_up();
}

static void with_room_for_a_copy_they_make_way(void **state)
{
    apply_the_end_of_most_of_a_file(300 * KIB);
    assert_true(engine_of(3)->history->shed_for);
    expect_caught_up();
}

static void a_follower_with_nothing_to_shed_tells_and_waits_for_room(void **state)
{
    fill_the_log_beside_a_history();
    pass(30);
    assert_true(HAS_TROUBLE(3, disk_full) && HAS_TROUBLE(3, snapshot_failing));
    const sk_vitals *heard = sk_health_vitals(&site.gateways[1].node->health, 3);
    assert_true(heard->troubles & SK_TROUBLE_BIT(disk_full));
    leave_room(3, 20000 * KIB);
    expect_caught_up(); // with no further write
}

static void nothing_is_shed_while_the_leader_has_damaged_history(void **state)
{
    apply_the_end_of_a_history();
    for (int i = 0; i < 30; i++) {
        for (sk_node_id id = 1; id <= 2; id++) {
            engine_of(id)->history->exchange.missing = 1;
            engine_of(id)->history->exchange.walk_at = SK_NEVER;
        }
        pass(1);
    }
    assert_false(engine_of(3)->history->shed_for);
}

// The copy would have a segment of its own size, which the log does not ask its owner for.
static void a_copy_of_uncommitted_entries_leaves_the_next_snapshot_its_room(void **state)
{
    open_site_of_two();
    MUST(say("SPACE CREATE edge PREFIX edge/ PROTOCOL crdt"));
    pass(3);
    while (sk_wal_stats_of(engine_of(1)->all->wal).segments > 1) MUST(say("SET k %03000d", 0));
    MUST(say("SET k 0"));
    site.gateways[1].deaf_to[2] = site.gateways[2].deaf_to[1] = true;
    send_burst(75);
    link_all(1, false);
    sim_site_run(&site, 30 * SK_S);
    const sk_engine *engine = engine_of(1);
    assert_true(engine->space.status.last > engine->space.applied && !engine->relogged);
    // Measured once: while a snapshot replaces another, the disk holds both, and the older one's room would be a gift.
    uint64_t beside_log = sim_disk_used(site.gateways[1].disk) - sk_wal_disk_bytes(engine->all->wal);
    for (int i = 0; i < 300 && !engine->relog_after; i++) {
        leave_room(1, beside_log + sk_wal_disk_bytes(engine->all->wal) + sk_log_room_needed(engine->all) + 16 * KIB);
        MUST(say("SET edge/k %03000d", i));
    }
    assert_true(engine->relog_after && !engine->relogged);
}

static void copy_file_of_history(sim_disk *drive, uint32_t number, uint32_t new_number)
{
    sk_disk *disk = sim_disk_face(drive);
    sk_disk_request copy = {.op = SK_DISK_CREATE};
    sk_history_name(copy.name, SK_SPACE_DEFAULT, number, false);
    sk_disk_request write = {.op = SK_DISK_WRITE, .bytes = sim_disk_file(drive, copy.name), .sync = true};
    sk_history_name(copy.name, SK_SPACE_DEFAULT, new_number, false);
    assert_int_equal(sk_disk_run(disk, &copy), 0);
    write.file = copy.file;
    assert_true(sk_disk_run(disk, &write) >= 0);
    assert_int_equal(sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_CLOSE, .file = copy.file}), 0);
    assert_int_equal(sk_disk_run(disk, &(sk_disk_request){SK_DISK_SYNC_FOLDER, .name = SK_HISTORY_FOLDER}), 0);
}

// As after a power cut in a compaction or a transfer. Without room in its log, the node could not even vote.
static void a_full_log_does_not_wait_for_files_that_a_start_has_found_unused(void **state)
{
    fill_the_log_beside_a_history();
    sim_disk *drive = site.gateways[3].disk;
    const sk_history_files *files = &engine_of(3)->history->files;
    leave_room(3, 20000 * KIB);
    for (const sk_history_file *file = sk_history_file_from(files, 0); file;
         file = sk_history_file_from(files, file->number + 1))
        copy_file_of_history(drive, file->number, files->next_number + file->number);
    sim_gateway_power_off(&site.gateways[3]);
    leave_room(3, sim_disk_used(drive) + 20 * KIB);
    sim_gateway_start(&site.gateways[3]);
    pass(15);
    assert_false(sk_wal_stats_of(engine_of(3)->all->wal).full);
    leave_room(3, 20000 * KIB);
    expect_caught_up();
}

// As after a kill between the naming of a snapshot and the deletion of the one before.
static void a_start_deletes_an_older_snapshot(void **state)
{
    open_site((uint64_t[]){20000, 0});
    while (engine_of(1)->snapshot.position < 2) MUST(say("SET k %03000d", 0));
    pass(2);
    sk_disk_request older = {.op = SK_DISK_CREATE, .name = "snap/00000001-0000000000000001.snap"};
    sk_disk *disk = engine_of(1)->env->disk;
    assert_int_equal(sk_disk_run(disk, &older), 0);
    assert_int_equal(sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_SYNC, .file = older.file}), 0);
    assert_int_equal(sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_CLOSE, .file = older.file}), 0);
    assert_int_equal(sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "snap"}), 0);
    sim_gateway_power_off(&site.gateways[1]);
    sim_gateway_start(&site.gateways[1]);
    older.op = SK_DISK_OPEN;
    assert_int_equal(sk_disk_run(engine_of(1)->env->disk, &older), SK_ENOENT);
}

// Node 3 loses its history, and a late sample meets that. No transfer succeeds until it is allowed.
static void diverge(const char *first_command, uint64_t batches)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("%s", first_command));
    add(0, batches);
    pass(5);
    sim_disk *disk = site.gateways[3].disk;
    for (size_t i = sim_disk_file_count(disk); i--;) {
        char name[SK_DISK_NAME_MAX];
        snprintf(name, sizeof name, "%s", sim_disk_file_name(disk, i));
        if (strstr(name, ".runs")) assert_true(sim_disk_lose(disk, name));
    }
    sim_gateway_power_off(&site.gateways[3]);
    MUST(say("TS.ADD s 1500 1"));
    leave_room(3, 3000 * KIB);
    sim_gateway_start(&site.gateways[3]);
    sk_engine *engine = engine_of(3);
    engine->transfers.refuse_until = engine->history->exchange.retry_at = engine->env->now + 3600 * SK_S;
    pass(5);
    assert_true(engine->space.diverged);
}

static void fill_the_log_of_a_diverged_replica(void)
{
    diverge("PING", 60);
    for (int i = 0; i < 2000 && !HAS_TROUBLE(3, disk_full); i++) MUST(say("SET k %03000d", i));
    assert_true(HAS_TROUBLE(3, disk_full) && engine_of(3)->history->files.bytes < 200 * KIB);
}

static void allow_transfers(void)
{
    engine_of(3)->transfers.refuse_until = engine_of(3)->history->exchange.retry_at = 0;
}

static void the_log_of_a_diverged_replica_leaves_room_for_a_peers_history(void **state)
{
    fill_the_log_of_a_diverged_replica();
    for (int i = 0; i < 400; i++) MUST(say("SET k %03000d", i));
    allow_transfers();
    expect_caught_up();
}

// The entries of another space would take what node 3 sheds for the leader's runs.
static void so_does_that_of_one_that_has_shed_its_own(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE CREATE other PREFIX other/ PROTOCOL raft OPTION memory-max 100mb"));
    add(0, 120);
    link_all(3, false);
    MUST(say("DEL s"));
    MUST(say("TRASH EMPTY"));
    add(120, 240);
    leave_room(3, sim_disk_used(site.gateways[3].disk) + 200 * KIB);
    link_all(3, true);
    sk_history *history = engine_of(3)->history;
    for (int i = 0; i < 30000 && !history->gives_way; i++) sim_site_run(&site, SK_MS);
    assert_true(history->gives_way);
    history->exchange.retry_at = engine_of(3)->env->now + 3600 * SK_S;
    pass(1);
    uint64_t freed = sk_free_disk_bytes(engine_of(3)->all);
    assert_true(freed > 600 * KIB);
    for (int i = 0; i < 300; i++) MUST(say("SET other/k %03000d", i));
    assert_true(history->gives_way && sk_free_disk_bytes(engine_of(3)->all) > freed - 100 * KIB);
    allow_transfers();
    pass(40);
    assert_int_equal(sk_space_digest(&engine_of(3)->space), sk_space_digest(&engine_of(1)->space));
    assert_false(HAS_TROUBLE(3, history_damaged) || HAS_TROUBLE(3, disk_full));
}

static void but_not_if_the_majority_needs_that_log(void **state)
{
    fill_the_log_of_a_diverged_replica();
    sim_gateway_power_off(&site.gateways[2]);
    pass(5);
    for (int i = 0; i < 100; i++) MUST(say("SET k %03000d", i));
    assert_true(engine_of(3)->space.diverged);
}

static void nor_if_a_space_of_its_own_does(void **state)
{
    diverge("SPACE CREATE own PREFIX own/ PROTOCOL primary OPTION nodes 3", 60);
    while (sk_free_disk_bytes(engine_of(3)->all) > 700 * KIB) {
        MUST(say("SET k %03000d", 0));
        MUST(say("SET own/k %03000d", 0));
    }
    assert_true(engine_of(3)->space.diverged);
}

static void a_crdt_space_does_not_wait_for_a_history_that_cannot_fit(void **state)
{
    diverge("SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION memory-max 100mb", 260);
    pass(20);
    assert_true(engine_of(3)->space.diverged && engine_of(3)->history->cannot_fit);
    for (int i = 0; i < 400; i++) {
        MUST(say("SET edge/k%d %03000d", i % 50, i));
        sim_site_run(&site, 50 * SK_MS);
    }
    pass(5);
    assert_false(sk_wal_stats_of(engine_of(3)->all->wal).full);
}

// The leader no longer has the entries that node 3 lacks, so writes wait for the transfer.
static void the_history_still_fits_after_a_voter_has_died(void **state)
{
    fill_the_log_of_a_diverged_replica();
    for (int i = 0; i < 800; i++) MUST(say("SET k %03000d", i));
    sim_gateway_power_off(&site.gateways[2]);
    pass(10);
    allow_transfers();
    pass(15);
    MUST(say("SET k 0"));
    expect_caught_up();
}

static void and_after_the_log_has_caught_up_during_a_voters_restart(void **state)
{
    fill_the_log_of_a_diverged_replica();
    for (int i = 0; i < 100; i++) MUST(say("SET k %03000d", i));
    sim_gateway_power_off(&site.gateways[2]);
    pass(10);
    MUST(say("SET k 0"));
    sim_gateway_start(&site.gateways[2]);
    allow_transfers();
    expect_caught_up();
}

// Another program takes every byte, and also the log's reserve when that is given up.
static uint64_t lower_history_max_without_a_free_byte(void)
{
    open_site((uint64_t[]){20000, 0});
    add(0, 120);
    for (int refusals = 0; refusals < 5; refusals += *say("SET k %03000d", refusals) == '-') {
        fill_up(1);
        pass(refusals > 0);
    }
    assert_true(is_told("node/1/snapshot_failing", "Remove other files first"));
    assert_non_null(strstr(say("SET k 1"), "remove other files. Deleting data may free nothing"));
    const sk_history *history = engine_of(1)->history;
    uint64_t files = history->files.bytes;
    MUST(say("SPACE ALTER default OPTION history-max 100kb"));
    pass(100);
    assert_true(*say("SET k 1") == '-' && history->files.bytes == files && !HAS_TROUBLE(1, history_damaged));
    return files;
}

static void the_only_copy_keeps_deleted_history_until_a_snapshot_fits(void **state)
{
    uint64_t files = lower_history_max_without_a_free_byte();
    const sk_history *history = engine_of(1)->history;
    leave_room(1, sim_disk_used(site.gateways[1].disk) + sk_next_snapshot_size(&engine_of(1)->space));
    pass(3);
    MUST(say("SET k 1"));
    assert_true(history->files.bytes < files / 4);
}

static void a_deletion_that_has_freed_nothing_can_be_undone(void **state)
{
    for (int restarts = 0; restarts < 2; restarts++) {
        lower_history_max_without_a_free_byte();
        assert_string_equal(say("TS.RANGE s 0 0"), "*0\r\n");
        if (restarts) sim_gateway_power_off(&site.gateways[1]);
        leave_room(1, 20000 * KIB);
        if (restarts) sim_gateway_start(&site.gateways[1]);
        pass(20);
        MUST(say("SPACE ALTER default OPTION history-max 10mb"));
        pass(5);
        MUST(say("TS.UNDO 1"));
        assert_non_null(strstr(say("TS.INFO s"), ":240000\r\n"));
        assert_memory_equal(say("TS.RANGE s 0 0"), "*1", 2);
        close_site(state);
    }
}

// The snapshot has 600 KiB of keys, and another program leaves this much room.
static uint64_t lower_history_max_with_room(uint64_t room)
{
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    add(0, 120);
    for (int i = 0; i < 400; i++) MUST(say("SET k%d %03000d", i % 200, i));
    for (int refusals = 0; refusals < 5; refusals += *say("SET k %03000d", refusals) == '-') {
        fill_up(1);
        pass(refusals > 0);
    }
    uint64_t files = engine_of(1)->history->files.bytes;
    leave_room(1, sim_disk_used(site.gateways[1].disk) + room);
    if (room < 600 * KIB) {
        pass(20);
        assert_non_null(strstr(say("TS.INFO s"), ":240000\r\n")); // nor does the disk's own bound drop any in vain
    }
    MUST(say("SPACE ALTER default OPTION history-max 100kb"));
    pass(100);
    return files;
}

static void with_any_room_a_deletion_frees_the_disk_or_can_be_undone(void **state)
{
    static const uint64_t rooms_kib[] = {100, 300, 580, 590, 600, 605, 610, 615, 620, 630, 650, 900};
    for (size_t i = 0; i < sizeof rooms_kib / sizeof *rooms_kib; i++) {
        uint64_t files = lower_history_max_with_room(rooms_kib[i] * KIB);
        bool has_freed = engine_of(1)->history->files.bytes < files / 4;
        assert_true(has_freed || rooms_kib[i] < 630);
        if (!has_freed) {
            leave_room(1, 20000 * KIB);
            pass(20);
            MUST(say("SPACE ALTER default OPTION history-max 10mb"));
            pass(5);
            MUST(say("TS.UNDO 1"));
            assert_non_null(strstr(say("TS.INFO s"), ":240000\r\n"));
        }
        MUST(say("SET k 1"));
        close_site(state);
    }
}

static void a_tight_disk_that_needs_no_new_bound_is_not_weighed(void **state)
{
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    add(0, 10);
    for (int i = 0; i < 400; i++) MUST(say("SET k%d %03000d", i % 200, i));
    leave_room(1, sim_disk_used(site.gateways[1].disk) + 1100 * KIB);
    pass(30);
    for (int i = 0; i < 30; i++) {
        MUST(say("SET k %d", i));
        pass(1);
        assert_int_equal(engine_of(1)->history->weighing.position, 0);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, close_site)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(outdated_history_makes_way_for_the_snapshot_itself),
        TEST(also_for_one_that_names_no_run),
        TEST(also_if_the_power_fails_before_it_is_stored),
        TEST(no_history_is_shed_in_vain),
        TEST(a_full_log_that_no_snapshot_of_its_own_can_free_asks_too),
        TEST(outdated_history_makes_way_for_a_follower_that_is_not_behind),
        TEST(also_if_the_power_fails_before_its_own_snapshot),
        TEST(a_snapshot_that_lacks_shed_runs_is_told_as_damage),
        TEST(nothing_is_shed_from_files_that_there_is_no_room_to_copy),
        TEST(with_room_for_a_copy_they_make_way),
        TEST(a_follower_with_nothing_to_shed_tells_and_waits_for_room),
        TEST(nothing_is_shed_while_the_leader_has_damaged_history),
        TEST(a_copy_of_uncommitted_entries_leaves_the_next_snapshot_its_room),
        TEST(a_full_log_does_not_wait_for_files_that_a_start_has_found_unused),
        TEST(a_start_deletes_an_older_snapshot),
        TEST(the_only_copy_keeps_deleted_history_until_a_snapshot_fits),
        cmocka_unit_test(a_deletion_that_has_freed_nothing_can_be_undone),
        cmocka_unit_test(with_any_room_a_deletion_frees_the_disk_or_can_be_undone),
        TEST(a_tight_disk_that_needs_no_new_bound_is_not_weighed),
        TEST(the_log_of_a_diverged_replica_leaves_room_for_a_peers_history),
        TEST(so_does_that_of_one_that_has_shed_its_own),
        TEST(but_not_if_the_majority_needs_that_log),
        TEST(nor_if_a_space_of_its_own_does),
        TEST(a_crdt_space_does_not_wait_for_a_history_that_cannot_fit),
        TEST(the_history_still_fits_after_a_voter_has_died),
        TEST(and_after_the_log_has_caught_up_during_a_voters_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

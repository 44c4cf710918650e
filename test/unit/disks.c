// Disks that fill, with history or with other programs' files; and the memory of many slow series.
#include "node/history/disk_bound.h"
#include "server/report/memory_use.h"
#include "site/broker/node/mqtt.h"
#include "test/support/filling_disks.h"

static void Y40_history_ends_at_the_majoritys_room(void **state)
{
    open_site((uint64_t[]){20000, 1800, 1800, 0});
    add(0, 170);
    pass(2);
    for (sk_node_id id = 1; id <= 3; id++) {
        assert_in_range(keyspace_of(id)->history.bytes, 400 * KIB, 800 * KIB);
        assert_int_equal(sk_space_digest(&engine_of(id)->space), sk_space_digest(&engine_of(1)->space));
        assert_true(HAS_TROUBLE(id, history_dropping) && !HAS_TROUBLE(id, disk_full) && !HAS_TROUBLE(id, disk_small));
    }
    pass(40);
    uint64_t applied = engine_of(1)->space.applied;
    pass(60);
    assert_int_equal(engine_of(1)->space.applied, applied); // an idle site writes nothing

    sim_gateway_power_off(&site.gateways[3]);
    pass(30);
    assert_in_range(sk_history_limit(keyspace_of(1)), 600 * KIB, 800 * KIB); // it will come back
    leave_room(3, site.gateways[3].disk_size = 20000 * KIB);
    sim_gateway_start(&site.gateways[3]);
    pass(30);
    assert_true(sk_history_limit(keyspace_of(3)) > 2000 * KIB);
}

static void miss_a_turnover(void)
{
    open_site((uint64_t[]){20000, 3200, 3200, 0});
    add(0, 115);
    sim_gateway_power_off(&site.gateways[3]);
    pass(5);
    add(115, 240);
    sim_gateway_start(&site.gateways[3]);
    for (int i = 0; i < 3000 && !engine_of(3)->history->shed_for; i++) sim_site_run(&site, 10 * SK_MS);
    assert_true(engine_of(3)->history->shed_for);
}

static void Y42_a_small_node_catches_up_with_a_whole_turnover(void **state)
{
    miss_a_turnover();
    expect_caught_up();
}

static void Y42_also_if_its_power_fails_meanwhile(void **state)
{
    miss_a_turnover();
    sim_site_run(&site, 300 * SK_MS);
    sim_gateway_power_off(&site.gateways[3]);
    sim_gateway_start(&site.gateways[3]);
    expect_caught_up();
}

static void Y42_also_if_the_sender_dies_meanwhile(void **state)
{
    miss_a_turnover();
    sim_gateway *sender = &site.gateways[engine_of(3)->history->exchange.sender];
    // A lost link closes the snapshot, and the simulated cut would drop the completion that frees it.
    for (sk_node_id peer = 1; peer <= 3; peer++) sim_site_link(&site, sender->id, peer, false);
    sim_site_run(&site, 200 * SK_MS);
    sim_gateway_power_off(sender);
    sim_site_run(&site, 10 * SK_S);
    sim_gateway_start(sender);
    expect_caught_up();
}

static void a_disk_without_its_margin_still_catches_up(void **state)
{
    open_site((uint64_t[]){20000, 5000, 5000, 0});
    add(0, 170);
    sim_gateway_power_off(&site.gateways[3]);
    pass(5);
    add(170, 320);
    sim_gateway_start(&site.gateways[3]);
    leave_room(3, 1); // until it has heard how much the leader holds
    pass(20);
    leave_room(3, 3850 * KIB);
    pass(30);
    assert_true(HAS_TROUBLE(3, disk_small) && engine_of(3)->history->shed_for);
    assert_int_equal(sk_space_digest(&engine_of(3)->space), sk_space_digest(&engine_of(1)->space));
}

// Node 3 needs a snapshot of 600 KiB, and has room for its log only.
static void get_stuck(void)
{
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    pass(2);
    for (int i = 0; i < 600; i++) MUST(say("SET k%d %03000d", i % 200, i));
    leave_room(3, sim_disk_used(site.gateways[3].disk) + 200 * KIB);
    for (sk_node_id peer = 1; peer <= 2; peer++) sim_site_link(&site, 3, peer, true);
    pass(45);
    assert_true(engine_of(3)->space.applied < engine_of(1)->snapshot.position);
}

// To node 3, at QoS 1.
static void publish_at_the_edge(void)
{
    static const char packets[] = "\x10\15\0\4MQTT\4\2\0\0\0\1s"
                                  "\x32\14\0\6edge/t\0\1"
                                  "70";
    sim_gateway *edge = &site.gateways[3];
    sk_slice rest = sk_slice_make(packets, sizeof packets - 1);
    edge->client = sk_node_client_open_as(edge->node, &sk_mqtt_dialect, edge, "10.0.0.9:50000");
    for (int i = 0; i < 20 && rest.size && edge->client; i++) {
        sim_gateway_wake(edge);
        rest = sk_text_after(rest, sk_node_client_receive(edge->node, edge->client, rest));
        pass(1);
    }
    assert_int_equal(edge->replies.size, 8); // CONNACK and PUBACK
}

static void a_stuck_node_is_named_and_holds_no_reading_back(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    for (sk_node_id id = 1; id <= 3; id++) site.gateways[id].node->broker.on = true;
    MUST(say("SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes"));
    MUST(say("MQTT LINK edge/t STREAM heard MAXLEN 10"));
    pass(3);
    for (sk_node_id peer = 1; peer <= 2; peer++) sim_site_link(&site, 3, peer, false);
    pass(20);
    publish_at_the_edge();
    get_stuck();
    assert_string_equal(say("XLEN heard"), ":1\r\n");
    for (int i = 0; i < 30; i++) {
        assert_true(is_told("node/3/snapshot_failing", "make room on its disk"));
        pass(7);
    }
    leave_room(3, 20000 * KIB);
    pass(45);
    assert_int_equal(sk_space_digest(&engine_of(3)->space), sk_space_digest(&engine_of(1)->space));
    assert_false(HAS_TROUBLE(3, snapshot_failing) || site.gateways[3].node->broker.spool.messages.count);
    assert_string_equal(say("XLEN heard"), ":1\r\n");
}

// Only the leader's smaller snapshot can give node 3 the room for its log, and so for the new term.
static void a_full_log_that_misses_an_election_still_gets_a_snapshot(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    pass(2);
    for (int i = 0; i < 400; i++) MUST(say("SET k%d %03000d", i % 200, i));
    fill_up(3);
    for (int i = 0; i < 300; i++) MUST(say("SET k%d %03000d", i % 200, i));
    for (sk_node_id peer = 1; peer <= 2; peer++) sim_site_link(&site, 3, peer, false);
    MUST(say("FLUSHALL"));
    for (int i = 0; i < 600; i++) MUST(say("SET k %03000d", i));
    sim_site_link(&site, 1, 2, false);
    pass(10);
    sim_site_link(&site, 1, 2, true);
    pass(20);
    assert_true(engine_of(1)->space.status.epoch > engine_of(3)->space.status.epoch);
    leave_room(3, sim_disk_used(site.gateways[3].disk) + 50 * KIB);
    for (sk_node_id peer = 1; peer <= 2; peer++) sim_site_link(&site, 3, peer, true);
    expect_caught_up();
}

// The write fits no more into the segment, so whatever is appended behind it waits until old segments have gone.
static void a_crdt_space_lets_go_of_a_log_that_takes_nothing_more(void **state)
{
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    MUST(say("SPACE CREATE edge PREFIX edge/ PROTOCOL crdt"));
    pass(3);
    MUST(say("SET edge/k kept"));
    const sk_wal *wal = engine_of(1)->all->wal;
    while (sk_wal_stats_of(wal).segments < 3 || sk_wal_bytes_left(wal) > 90 * KIB) MUST(say("SET k %03000d", 0));
    leave_room(1, sim_disk_used(site.gateways[1].disk) + 20 * KIB);
    sk_buffer large = {0};
    sk_buffer_printf(&large, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000\r\n%0100000d\r\n", 0);
    const char *reply = request(sk_buffer_slice(&large));
    sk_buffer_deinit(&large);
    assert_string_equal(reply, "+OK\r\n");

    const sk_space *edge = site.gateways[1].node->spaces.list[2];
    uint64_t life = edge->status.epoch;
    assert_int_equal(sk_wal_last_position(wal, edge->id), 0);
    assert_int_equal(sk_engine_of(edge)->snapshot.epoch, life); // so the next start begins a later one
    sim_gateway_power_off(&site.gateways[1]);
    sim_gateway_start(&site.gateways[1]);
    pass(2);
    assert_string_equal(say("GET edge/k"), "$4\r\nkept\r\n");
}

// Node 1 leads without an answer, and gets more writes than the log of node `low` may take.
static void lose_the_majority_in_a_burst(sk_node_id low)
{
    open_site_of_two();
    leave_room(low, sim_disk_used(site.gateways[low].disk) + 570 * KIB);
    pass(12);
    site.gateways[1].deaf_to[2] = site.gateways[2].deaf_to[1] = true;
    send_burst(180);
    sim_site_link(&site, 1, 2, false);
    site.gateways[1].deaf_to[2] = site.gateways[2].deaf_to[1] = false;
    sim_site_run(&site, 30 * SK_S);
    sim_site_link(&site, 1, 2, true);
    sim_site_run(&site, 30 * SK_S);
    for (int i = 0; i < 200; i++) {
        MUST(say("SET k%d %03000d", i, i));
        sim_site_run(&site, 100 * SK_MS); // the log gives way to each snapshot
    }
}

static void uncommitted_entries_leave_a_leader_room_for_its_vote(void **state)
{
    lose_the_majority_in_a_burst(1);
}

static void and_a_follower_for_the_first_entry_of_a_term(void **state)
{
    lose_the_majority_in_a_burst(2);
}

static void a_low_disk_refuses_no_burst_and_no_large_entry(void **state)
{
    open_site_of_two();
    leave_room(2, sim_disk_used(site.gateways[2].disk) + 1200 * KIB);
    pass(12);
    assert_true(engine_of(1)->all->is_any_disk_low);
    send_burst(180);
    sim_site_run(&site, 3 * SK_S);
    assert_int_equal(site.gateways[1].replies.size, 180 * strlen("+OK\r\n"));
    sk_buffer large = {0};
    sk_buffer_printf(&large, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$150000\r\n%0150000d\r\n", 0);
    assert_string_equal(request(sk_buffer_slice(&large)), "+OK\r\n");
    sk_buffer_deinit(&large);
    leave_room(2, 20000 * KIB);
    pass(25);
    assert_false(engine_of(1)->all->is_any_disk_low);
}

static void nor_does_it_in_a_primary_space(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE CREATE bulk PREFIX k PROTOCOL primary OPTION nodes 1,2,3"));
    pass(3);
    MUST(say("SPACE ALTER bulk OPTION memory-max 100mb"));
    site.gateways[1].node->env.config.limits.window_bytes_max = 30000 * KIB; // so its disk is low
    pass(12);
    for (sk_node_id off = 2; off <= 3; off++) {
        assert_true(engine_of(1)->all->is_any_disk_low);
        send_burst(180);
        sim_site_run(&site, 3 * SK_S);
        assert_int_equal(site.gateways[1].replies.size, 180 * strlen("+OK\r\n"));
        sim_gateway_power_off(&site.gateways[off]);
        pass(10);
        MUST(say("SET k 1"));
        sim_gateway_start(&site.gateways[off]);
        pass(10);
    }
}

// The disk is too small for log-size-max, so the log is full before it is over its size.
static void an_uncommitted_entry_does_not_pin_a_small_log(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE CREATE edge PREFIX edge/ PROTOCOL crdt"));
    pass(3);
    assert_ptr_equal(sim_site_leader(&site), &site.gateways[1]);
    leave_room(1, 600 * KIB);
    pass(12);
    MUST(say("SET k 0"));
    for (sk_node_id id = 2; id <= 3; id++) site.gateways[1].deaf_to[id] = site.gateways[id].deaf_to[1] = true;
    say("SET k open");
    link_all(1, false);
    pass(10);
    assert_true(engine_of(1)->space.status.last > engine_of(1)->space.applied);
    for (int i = 0; i < 500; i++) {
        MUST(say("SET edge/k %03000d", i));
        // Five writes lie between a full log and its last room, and making room takes several syncs.
        sim_site_run(&site, 40 * SK_MS);
    }
}

static void a_failed_snapshot_is_tried_again_as_soon_as_there_is_room(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    for (int i = 0; i < 400; i++) MUST(say("SET k%d %03000d", i % 200, i));
    fill_up(3);
    const sk_snapshot_job *job = &engine_of(3)->job;
    for (int i = 0; i < 1000 && job->failures < 5; i++) {
        MUST(say("SET k%d %03000d", i % 200, i));
        sim_site_run(&site, 200 * SK_MS);
    }
    assert_true(job->retry_at > engine_of(3)->env->now + 8 * SK_S);
    pass(2);
    leave_room(3, 20000 * KIB);
    pass(3);
    assert_int_equal(job->failures, 0);
}

// No measurement has seen the disk without room for the snapshot, since its failure has freed the log's spares.
static void also_when_a_full_log_goes_on(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    sk_engine *engine = engine_of(3);
    engine->job.retry_at = engine->transfers.refuse_until = engine->env->now + 3600 * SK_S;
    leave_room(3, sim_disk_used(site.gateways[3].disk) + 1000 * KIB);
    while (!sk_wal_stats_of(engine->all->wal).full) MUST(say("SET k %03000d", 0));
    pass(2);
    assert_true(engine->job.retry_at && !engine->job.lacked_room);
    uint64_t taken = engine->snapshots_taken;
    leave_room(3, 20000 * KIB);
    pass(3);
    assert_true(engine->snapshots_taken > taken);
}

// The leader has every entry that node 3 lacks, and so would offer it no snapshot.
static void a_full_log_without_room_for_its_own_snapshot_asks_for_the_leaders(void **state)
{
    open_site_of_two();
    sim_gateway_start(&site.gateways[3]);
    pass(10);
    for (int i = 0; i < 200; i++) MUST(say("SET k%d %03000d", i, i));
    leave_room(3, sim_disk_used(site.gateways[3].disk) - 300 * KIB);
    for (int i = 0; i < 1000 && engine_of(3)->space.applied + 20 > engine_of(1)->space.applied; i++)
        MUST(say("SET k%d %03000d", i % 200, i));
    MUST(say("FLUSHALL"));
    leave_room(3, sim_disk_used(site.gateways[3].disk) + 50 * KIB);
    expect_caught_up();
}

// Node 3 has room for its log, but commits nothing. So the site needs the last room of node 2.
static void a_node_that_cannot_store_a_snapshot_is_no_part_of_the_majority(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    link_all(3, false);
    pass(20);
    get_stuck();
    fill_up(2);
    const char *reply = "";
    for (int i = 0; i < 400 && *reply != '-'; i++) {
        reply = say("SET k%d %03000d", i % 200, i);
        sim_site_run(&site, 200 * SK_MS);
    }
    assert_memory_equal(reply, "-OOM the disk is full", 21);
    MUST(say("FLUSHALL"));
    expect_caught_up();
    MUST(say("SET k 1"));
}

// A node with a new disk tells of none until it has learnt the site's level. What the history grew meanwhile would stay.
static void a_disk_of_unknown_room_raises_no_bound(void **state)
{
    open_site((uint64_t[]){2000, 2000, 20000, 0});
    uint64_t bound = engine_of(1)->space.controls.disk.majority;
    assert_in_range(bound, 1, 2000 * KIB);
    sim_gateway_power_off(&site.gateways[2]);
    site.gateways[2].disk_size = 0;
    sim_gateway_start(&site.gateways[2]);
    pass(10);
    assert_in_range(engine_of(1)->space.controls.disk.majority, 1, bound + bound / 8);
}

// An import may begin at once, and a history that has outgrown the majority's disks stops the site.
static void rooms_are_told_as_soon_as_the_level_is_known(void **state)
{
    sim_site_init(&site, 5, 1);
    site.links_by_hand = true;
    for (sk_node_id id = 1; id <= 5; id++) {
        leave_room(id, site.gateways[id].disk_size = 2000000 * KIB);
        sim_gateway_start(&site.gateways[id]);
    }
    sim_site_run(&site, 100 * SK_MS);
    const sk_health *health = &site.gateways[1].node->health;
    assert_true(health->env->level < SK_LEVEL_5);
    for (sk_node_id id = 1; id <= 5; id++) {
        for (sk_node_id peer = 1; peer < id; peer++) sim_site_link(&site, id, peer, true);
    }
    while (health->env->level < SK_LEVEL_5) sim_site_run(&site, 10 * SK_MS);
    sim_site_run(&site, 100 * SK_MS);
    for (sk_node_id id = 1; id <= 5; id++) assert_true(sk_health_vitals(health, id)->disk.room);
}

static void another_program_on_one_machine_erases_nothing(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    add(0, 100);
    uint64_t bytes = keyspace_of(1)->history.bytes;
    fill_up(3);
    pass(40);
    assert_true(HAS_TROUBLE(3, disk_small) && !HAS_TROUBLE(1, disk_small));
    add(100, 110);
    assert_true(keyspace_of(1)->history.bytes > bytes && !HAS_TROUBLE(1, history_dropping));
}

static void one_small_disk_fills_alone_and_catches_up(void **state)
{
    open_site((uint64_t[]){20000, 20000, 1200, 0});
    add(0, 80);
    pass(15);
    assert_true(HAS_TROUBLE(3, disk_small) && !HAS_TROUBLE(1, history_dropping));
    leave_room(3, site.gateways[3].disk_size = 20000 * KIB);
    pass(250);
    expect_caught_up();
    assert_non_null(strstr(say("TS.RANGE s - + AGGREGATION count 999999999"), "160000"));
}

static void a_disk_is_told_of_at_nine_tenths(void **state)
{
    static const struct {
        uint64_t free_kib;
        bool is_told;
    } steps[] = {{2100, false}, {1900, true}, {2100, true}, {2600, false}};
    open_site((uint64_t[]){20000, 0});
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        leave_room(1, sim_disk_used(site.gateways[1].disk) + steps[i].free_kib * KIB);
        pass(12);
        assert_int_equal(is_told("node/1/disk_filling", "90 % full"), steps[i].is_told);
    }
}

static void but_not_while_an_upgrade_waits_for_the_node(void **state)
{
    open_site((uint64_t[]){20000, 0});
    leave_room(1, sim_disk_used(site.gateways[1].disk) + 1900 * KIB);
    pass(12);
    sk_node *node = site.gateways[1].node;
    for (unsigned level = SK_LEVEL_5; level <= SK_LEVEL_6; level++) {
        node->env.level = level;
        sk_troubles_look(node);
        assert_int_equal(HAS_TROUBLE(1, disk_filling), level == SK_LEVEL_6);
    }
}

static sk_capacity inodes;

static sk_capacity capacity_with_inodes(sk_node_host *host)
{
    inodes.disk_free = inodes.disk_total = 20000 * KIB;
    return inodes;
}

static void a_lack_of_inodes_is_told_though_bytes_are_free(void **state)
{
    static const struct {
        uint64_t free, total;
        bool is_told;
    } steps[] = {{0, 0, false}, // btrfs has no such bound
                 {110, 1000, false},      {90, 1000, true},      {110, 1000, true}, {130, 1000, false},
                 {11000, 2000000, false}, {9000, 2000000, true}, {0, 2000000, true}};
    static sk_node_host_ops ops;
    open_site((uint64_t[]){20000, 0});
    ops = *site.gateways[1].host.ops;
    ops.capacity = capacity_with_inodes;
    site.gateways[1].host.ops = &ops;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        inodes = (sk_capacity){.inodes_free = steps[i].free, .inodes_total = steps[i].total};
        pass(12);
        assert_int_equal(is_told("node/1/disk_filling", "inodes"), steps[i].is_told);
    }
}

static void disk_full_ends_when_room_is_made(void **state)
{
    open_site((uint64_t[]){20000, 0});
    fill_up(1);
    for (int i = 0; i < 40 && !sk_wal_stats_of(engine_of(1)->all->wal).full; i++) MUST(say("SET k %03000d", i));
    pass(3);
    assert_true(HAS_TROUBLE(1, disk_full));
    leave_room(1, site.gateways[1].disk_size);
    pass(3);
    assert_false(HAS_TROUBLE(1, disk_full));
}

static void history_stops_growing_before_memory_is_full(void **state)
{
    open_site((uint64_t[]){20000, 0});
    add(0, 1);
    MUST(say("SET other %03000d", 0));
    MUST(say("SPACE ALTER default OPTION memory-max %" PRIu64, sk_keyspace_bytes(keyspace_of(1)) + 2500));
    add(1, 150);
    assert_true(HAS_TROUBLE(1, history_dropping) && !HAS_TROUBLE(1, space_full));

    // Other data that fills the rest erases nothing.
    uint64_t bytes = keyspace_of(1)->history.bytes;
    MUST(say("SET more %03000d", 0));
    pass(20);
    assert_true(keyspace_of(1)->history.bytes >= bytes - bytes / 8);
}

static void a_large_script_leaves_room_for_readings(void **state)
{
    static const char script[] = "for i = 1, ARGV[1] do redis.call('SET', i, ('x'):rep(4000)) end";
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE ALTER default OPTION protect-site yes"));
    add(0, 1);
    assert_non_null(strstr(say("EVAL \"%s\" 0 50", script), "kept for sensors"));
    assert_string_equal(say("EXISTS 1"), ":0\r\n");
    MUST(say("EVAL \"%s\" 0 10", script));
    add(1, 2);
}

// Redis refuses nothing more of a script that has written.
static void many_small_scripts_leave_room_for_readings(void **state)
{
    static const char script[] = "redis.call('DEL', ARGV[1]) return redis.call('SET', ARGV[1], ('x'):rep(1000))";
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE ALTER default OPTION protect-site yes"));
    add(0, 1);
    for (int i = 0; i < 300; i++) say("EVAL \"%s\" 0 job-%d", script, i);
    assert_non_null(strstr(say("EVAL \"%s\" 0 last", script), "kept for sensors"));
    MUST(say("EVAL \"%s\" 0 job-0", script));
    add(1, 2);
}

static void a_passing_file_on_the_only_disk_erases_nothing(void **state)
{
    open_site((uint64_t[]){20000, 0});
    add(0, 100);
    uint64_t bytes = keyspace_of(1)->history.bytes;
    fill_up(1);
    pass(40);
    assert_int_equal(keyspace_of(1)->history.bytes, bytes);
    assert_true(HAS_TROUBLE(1, disk_small));
    leave_room(1, 20000 * KIB);
    pass(20);
    add(100, 120);
    assert_false(HAS_TROUBLE(1, history_dropping) || HAS_TROUBLE(1, disk_small));
}

// The history that is left when so many of three disks shrink to nothing, a little at a time.
static uint64_t left_after_shrinking(size_t shrinking, uint64_t bytes, uint64_t others)
{
    sk_disk_holder holders[3];
    sk_disk_bound bound = {0};
    for (uint64_t most = 3 * bytes, room = most; room > 100; room -= room / 100) {
        for (size_t i = 0; i < 3; i++)
            holders[i] = (sk_disk_holder){.room = i < shrinking ? room : most, .votes = true};
        sk_disk_bound next = sk_disk_bound_next(bound, (sk_disk_load){bytes, others, 0, UINT64_MAX}, holders, 3);
        if (sk_disk_bounds_differ(bound, next)) bound = next;
        if (bytes > bound.smallest / 32 * 31) bytes = bound.smallest / 16 * 15;
    }
    return bytes;
}

static void a_disk_that_shrinks_slowly_is_followed_only_so_far(void **state)
{
    assert_int_equal(left_after_shrinking(1, 1000000, 0), 1000000);
    assert_in_range(left_after_shrinking(2, 1000000, 0), 960000, 1000000);
    assert_in_range(left_after_shrinking(3, 1000000, 1000), 930000, 1000000);
    assert_in_range(left_after_shrinking(3, 1000000, 1000000), 460000, 520000);
}

static void growing_snapshots_are_not_taken_for_another_program(void **state)
{
    const sk_disk_holder holders[] = {
        {.room = 700, .votes = true}, {.room = 700, .votes = true}, {.room = 5000, .votes = true}};
    sk_disk_bound full = {.smallest = 900, .majority = 900, .kept = 860};
    assert_int_equal(sk_disk_bound_next(full, (sk_disk_load){860, 0, 100, UINT64_MAX}, holders, 3).smallest, 700);
    assert_int_equal(sk_disk_bound_next(full, (sk_disk_load){860, 0, 1, UINT64_MAX}, holders, 3).smallest, 900);
}

static void spaces_share_a_disk(void **state)
{
    assert_int_equal(sk_disk_share(100, NULL, 0), 100);
    assert_int_equal(sk_disk_share(100, (uint64_t[]){5, 70, 10}, 3), 85);
    assert_int_equal(sk_disk_share(100, (uint64_t[]){60, 70, 10}, 3), 45);
    sk_wal_config log = {.segment_size = 8000, .size_max = 96000};
    for (uint64_t room = 1; room < UINT64_C(1) << 50; room = 3 * room + 1)
        assert_in_range(sk_disk_room(sk_disk_needed(room, &log, 500), &log, 500), room, room + 4);
}

// With keys, until the snapshot that would shorten the log has no room.
static void fill_with_keys(void)
{
    const char *reply = "+";
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    pass(2);
    for (int i = 0, refusals = 0; refusals < 20; i++) { // a history first gives way by itself
        if (refusals) pass(1);
        reply = say("SET k%d %03000d", i, i);
        refusals = *reply == '+' ? 0 : refusals + 1;
    }
    if (!strstr(reply, "-OOM the disk is full")) fail_msg("the reply is %s", reply);
    for (int i = 0; i < 300; i++) assert_int_equal(*say("SET more %03000d", i), '-');
}

static void expect_writes_again(void)
{
    for (int i = 0; i < 120 && *say("SET k 1") == '-'; i++) pass(1);
    for (int i = 0; i < 200; i++) MUST(say("SET k %03000d", i));
}

static void Y41_full_disks_take_a_command_that_frees_room(void **state)
{
    open_site((uint64_t[]){20000, 1500, 1600, 0});
    fill_with_keys();
    MUST(say("FLUSHALL"));
    expect_writes_again();
}

static bool lacks_room(const char *reply)
{
    return strstr(reply, "-OOM the disk is full");
}

static void a_reading_in_the_last_room_still_cuts_out(void **state)
{
    char cursor[200];
    open_site((uint64_t[]){1500, 1500, 1500, 0});
    for (sk_node_id id = 1; id <= 3; id++) site.gateways[id].node->broker.on = true;
    MUST(say("DEVICE ADD heater"));
    MUST(say("DEVICE ENTITY heater switch TYPE state TOPIC stat/heater COMMAND cmnd/heater SEND on ON SEND off OFF"));
    MUST(say("MQTT LINK cmnd/heater STREAM sent MAXLEN 10"));
    MUST(say("MQTT LINK edge/t SERIES casing"));
    MUST(say(
        "RULE CREATE hot WHEN 'casing > 50' SEVERITY critical TO events DESIRE heater '{\"switch\":\"off\"}' '{}'"));
    MUST(say("UPLINK CREATE hook STREAM events"));
    fill_with_keys();
    publish_at_the_edge();
    pass(5);
    assert_non_null(strstr(say("XRANGE sent - +"), "OFF"));
    assert_string_equal(say("XLEN events"), ":1\r\n");
    assert_int_equal(sscanf(strstr(say("UPLINK NEXT hook"), "cursor\r\n"), "cursor %*s %199s", cursor), 1);
    assert_string_equal(say("UPLINK ACK hook %s", cursor), ":1\r\n");
    assert_null(strstr(say("RECEIVER NOTE staff TO ann ALARMS 1"), "-OOM"));
    assert_non_null(strstr(say("RULE PAUSE hot"), "-OOM the disk is full"));
    assert_int_equal(*say("RULE \" \" s hot"), '-'); // no client can give a rule's order
    MUST(say("DEL k0"));

    assert_string_equal(say("ALARM ACK hot 1 seen"), ":1\r\n");
    MUST(say("DEVICE DESIRE heater '{\"switch\":\"on\"}'"));
    pass(2);
    assert_non_null(strstr(say("XREVRANGE sent + - COUNT 1"), "\r\nON\r\n"));
    MUST(say("DEVICE DESIRE heater '{\"switch\":\"off\"}' FOR 2h"));
    assert_true(lacks_room(say("DEVICE DESIRE heater '{\"switch\":\"off\"}' AUTOMATIC")));
    assert_true(lacks_room(say("DEVICE DESIRE heater '{\"note\":\"%02000d\"}'", 0)));

    assert_string_equal(say("SET connector:lan pi:1:7:0123456789abcdef NX"), "+OK\r\n");
    assert_string_equal(say("SET connector:lan nobody IFEQ pi:1:7:0123456789abcdef"), "+OK\r\n");
    assert_true(lacks_room(say("SET connector:lan nobody IFEQ %02000d", 0)));
    assert_true(lacks_room(say("SET connector:lan nobody")));
    assert_true(lacks_room(say("SET connector:1 charging NX")));
    assert_true(lacks_room(say("SET lock pi:1:7:0123456789abcdef NX")));
}

static void Y41_a_full_node_answers_reads_after_restarts(void **state)
{
    open_site((uint64_t[]){1500, 0});
    fill_with_keys();
    for (int i = 0; i < 3; i++) {
        sim_gateway_power_off(&site.gateways[1]);
        sim_gateway_start(&site.gateways[1]);
        assert_string_equal(say("STRLEN k7"), ":3000\r\n");
        for (int k = 0; k < 300; k++) say("SET more %03000d", k);
    }
    pass(2);
    assert_true(HAS_TROUBLE(1, disk_full));
    leave_room(1, 20000 * KIB);
    expect_writes_again();
}

static void a_lower_history_max_frees_a_full_disk(void **state)
{
    open_site((uint64_t[]){3000, 0});
    add(0, 90);
    fill_with_keys();
    MUST(say("SPACE ALTER default OPTION history-max 100kb"));
    expect_writes_again();
}

static void the_newest_samples_of_many_series_leave_memory(void **state)
{
    enum { SERIES = 120, SAMPLES = 490 }; // 420 KiB in all, of which each series would keep the whole
    char key[20];
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 1mb"));
    for (uint64_t i = 0; i < 2 * SERIES; i++) {
        snprintf(key, sizeof key, "s%" PRIu64, i % SERIES);
        MUST(ingest(key, i / SERIES * SAMPLES * STEP_MS, STEP_MS, SAMPLES));
        assert_in_range(sk_memory_use_of(site.gateways[1].node).history, 1, 300 * KIB);
    }
    for (int i = 0; i < SERIES; i++)
        assert_non_null(strstr(say("TS.RANGE s%d - + AGGREGATION count 9999999", i), "980"));
}

static void asking_for_costs_ends_a_clients_turn(void **state)
{
    open_site((uint64_t[]){20000, 0});
    for (int i = 0; i < 200; i++) MUST(say("TS.CREATE s%d", i));
    sk_buffer pipeline = {0};
    for (int i = 0; i < 100; i++) sk_buffer_append_text(&pipeline, "NODE COSTS\n");
    sim_gateway *gateway = &site.gateways[1];
    sim_gateway_wake(gateway);
    assert_true(sk_node_client_receive(gateway->node, gateway->client, sk_buffer_slice(&pipeline)) < pipeline.size / 2);
    sk_buffer_deinit(&pipeline);
}

#define TEST(name) cmocka_unit_test_teardown(name, close_site)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(Y40_history_ends_at_the_majoritys_room),
        TEST(Y42_a_small_node_catches_up_with_a_whole_turnover),
        TEST(Y42_also_if_its_power_fails_meanwhile),
        TEST(Y42_also_if_the_sender_dies_meanwhile),
        TEST(a_disk_without_its_margin_still_catches_up),
        TEST(a_stuck_node_is_named_and_holds_no_reading_back),
        TEST(a_full_log_that_misses_an_election_still_gets_a_snapshot),
        TEST(a_crdt_space_lets_go_of_a_log_that_takes_nothing_more),
        TEST(uncommitted_entries_leave_a_leader_room_for_its_vote),
        TEST(and_a_follower_for_the_first_entry_of_a_term),
        TEST(a_low_disk_refuses_no_burst_and_no_large_entry),
        TEST(nor_does_it_in_a_primary_space),
        TEST(an_uncommitted_entry_does_not_pin_a_small_log),
        TEST(a_failed_snapshot_is_tried_again_as_soon_as_there_is_room),
        TEST(also_when_a_full_log_goes_on),
        TEST(a_full_log_without_room_for_its_own_snapshot_asks_for_the_leaders),
        TEST(a_node_that_cannot_store_a_snapshot_is_no_part_of_the_majority),
        TEST(a_disk_of_unknown_room_raises_no_bound),
        TEST(rooms_are_told_as_soon_as_the_level_is_known),
        TEST(another_program_on_one_machine_erases_nothing),
        TEST(one_small_disk_fills_alone_and_catches_up),
        TEST(a_disk_is_told_of_at_nine_tenths),
        TEST(but_not_while_an_upgrade_waits_for_the_node),
        TEST(a_lack_of_inodes_is_told_though_bytes_are_free),
        TEST(disk_full_ends_when_room_is_made),
        TEST(history_stops_growing_before_memory_is_full),
        TEST(a_large_script_leaves_room_for_readings),
        TEST(many_small_scripts_leave_room_for_readings),
        TEST(a_passing_file_on_the_only_disk_erases_nothing),
        cmocka_unit_test(a_disk_that_shrinks_slowly_is_followed_only_so_far),
        cmocka_unit_test(growing_snapshots_are_not_taken_for_another_program),
        cmocka_unit_test(spaces_share_a_disk),
        TEST(Y41_full_disks_take_a_command_that_frees_room),
        TEST(a_reading_in_the_last_room_still_cuts_out),
        TEST(Y41_a_full_node_answers_reads_after_restarts),
        TEST(a_lower_history_max_frees_a_full_disk),
        TEST(asking_for_costs_ends_a_clients_turn),
        TEST(the_newest_samples_of_many_series_leave_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

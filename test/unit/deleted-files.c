// Files that are deleted under running nodes, and history that is then gone from several of them.
#include <stdlib.h>
#include "test/support/small_disks.h"

enum { SAMPLES = 2000, BATCHES = 10, STEP_MS = 1000 };

static void pass(int seconds)
{
    while (seconds--) {
        sim_site_run(&site, SK_S);
        MUST(say("PING"));
    }
}

// Returns how many files had this in their names.
static size_t delete_files(sk_node_id id, const char *part)
{
    sim_disk *disk = site.gateways[id].disk;
    size_t count = 0;
    for (size_t i = sim_disk_file_count(disk); i--;) {
        char name[SK_DISK_NAME_MAX];
        snprintf(name, sizeof name, "%s", sim_disk_file_name(disk, i));
        count += strstr(name, part) && sim_disk_lose(disk, name);
    }
    return count;
}

static void cut_power(sk_node_id count)
{
    for (sk_node_id id = 1; id <= count; id++) sim_gateway_power_off(&site.gateways[id]);
    for (sk_node_id id = 1; id <= count; id++) sim_gateway_start(&site.gateways[id]);
    pass(10);
}

static void open_with_history(void)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("UPLINK CREATE up SERIES"));
    for (uint64_t i = 0; i < BATCHES; i++) MUST(ingest("s", i * SAMPLES * STEP_MS, STEP_MS, SAMPLES));
    pass(2);
    for (sk_node_id id = 1; id <= 3; id++) engine_of(id)->snapshot_wanted = true;
    MUST(say("SET k 0"));
    pass(2);
}

static void expect_equal(sk_node_id count)
{
    MUST(say("INCR k"));
    pass(2);
    for (sk_node_id id = 1; id <= count; id++) {
        assert_false(engine_of(id)->space.diverged);
        assert_int_equal(sk_space_digest(&engine_of(id)->space), sk_space_digest(&engine_of(1)->space));
    }
}

static void each_kind_is_made_good_before_a_power_cut(void **state)
{
    static const char *const parts[] = {".wal", ".snap", "identity", "boot", "spaces", ""};
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    assert_int_equal(delete_files(1, ".log"), 0);
    for (int i = 0; i < (int)(sizeof parts / sizeof *parts); i++) {
        for (int k = 0; k < 25; k++) MUST(say("SET filler %03000d", k)); // so that a next segment is prepared
        MUST(say("SET k %d", i));
        uint64_t mark = site.gateways[1].node->env.identity.mark;
        for (sk_node_id id = 1; id <= 3; id++) assert_true(delete_files(id, parts[i]));
        pass(5);
        assert_true(!*parts[i] || strchr(parts[i], '.') || sim_disk_file(site.gateways[1].disk, parts[i]).size);
        cut_power(3);
        assert_int_equal(site.gateways[1].node->env.identity.mark, mark);
        assert_int_equal(say("INCR k")[1], '1' + i);
    }
}

static void history_comes_back_from_a_peer_unasked(void **state)
{
    open_with_history();
    for (sk_node_id id = 1; id <= 3; id++) {
        assert_true(delete_files(id, ".runs"));
        pass(6);
    }
    cut_power(3);
    assert_non_null(strstr(say("TS.RANGE s - + FILTER_BY_VALUE 0 1e20 AGGREGATION count 999999999"), "20000"));
}

static void lose_history(sk_node_id count)
{
    for (sk_node_id id = 1; id <= count; id++) assert_true(delete_files(id, ".runs"));
    cut_power(count); // which empties the caches
}

static void write_into_the_loss(void)
{
    sim_gateway_power_off(&site.gateways[3]);
    lose_history(2);
    for (int time = 1; time <= 3; time++) assert_non_null(strstr(say("TS.ADD s %d 5", time), "-DAMAGED"));
    expect_equal(2);
}

static void a_holder_that_was_away_takes_the_result_and_supplies_the_history(void **state)
{
    open_with_history();
    write_into_the_loss();
    sim_gateway_start(&site.gateways[3]);
    pass(60);
    expect_equal(3);
    assert_non_null(strstr(say("TS.RANGE s - + FILTER_BY_VALUE 0 1e20 AGGREGATION count 999999999"), "20000"));
}

static void also_if_it_has_lost_the_same_and_the_power_fails(void **state)
{
    open_with_history();
    write_into_the_loss();
    assert_true(delete_files(3, ".runs"));
    sim_gateway_start(&site.gateways[3]);
    sim_site_run(&site, 200 * SK_MS);
    cut_power(3);
    expect_equal(3);
}

static void a_holder_in_reach_that_can_read_it_decides(void **state)
{
    open_with_history();
    cut_power(3);
    for (sk_node_id id = 1; id <= 2; id++) assert_true(delete_files(id, ".runs"));
    assert_string_equal(say("TS.ADD s 1 5"), ":1\r\n");
    pass(5);
    expect_equal(3);
    assert_true(engine_of(1)->snapshots_installed);
}

// Only `holder` can read the period. It acknowledges a write there, and is gone before the others have its snapshot.
static void acknowledge_and_leave(sk_node_id holder, sk_node_id origin)
{
    sim_gateway *gateway = &site.gateways[origin];
    for (sk_node_id id = 1; id <= 3; id++) assert_true(id == holder || delete_files(id, ".runs"));
    assert_true(sim_gateway_request(gateway, "TS.ADD s 1 5"));
    for (int i = 0; i < 10000 && !gateway->replies.size; i++) sim_site_run(&site, 100 * SK_US);
    assert_true(sk_slice_equal(sk_buffer_slice(&gateway->replies), sk_slice_text(":1\r\n")));
    sim_gateway_power_off(&site.gateways[holder]);
    sim_site_run(&site, 20 * SK_S);
    sim_gateway_start(&site.gateways[holder]);
    pass(60);
    expect_equal(3);
    assert_non_null(strstr(say("TS.RANGE s 1 1"), ":1\r\n"));
}

static void what_a_follower_has_acknowledged_is_not_overruled(void **state)
{
    open_with_history();
    cut_power(3);
    sk_node_id follower = sim_site_leader(&site)->id % 3 + 1;
    acknowledge_and_leave(follower, follower);
}

static void nor_what_a_leader_has_answered_for_another_node(void **state)
{
    open_with_history();
    cut_power(3);
    sk_node_id leader = sim_site_leader(&site)->id;
    acknowledge_and_leave(leader, leader % 3 + 1);
}

static uint64_t uplink_figure(const char *name)
{
    return strtoull(strchr(strstr(say("UPLINK INFO up"), name), ':') + 1, NULL, 10);
}

static void an_uplink_goes_on_behind_a_lost_period(void **state)
{
    open_with_history();
    lose_history(3);
    for (int i = 0; i < 100 && uplink_figure("\ndepth\r"); i++) {
        char cursor[200];
        const char *field = strstr(say("UPLINK NEXT up COUNT 500"), "cursor\r\n");
        assert_non_null(field);
        assert_int_equal(sscanf(field, "cursor %*s %199s", cursor), 1);
        MUST(say("UPLINK ACK up %s", cursor));
    }
    uint64_t lost = uplink_figure("\nlost\r");
    assert_in_range(lost, 1, BATCHES * SAMPLES - 1);
    assert_int_equal(uplink_figure("\nsent\r") + lost, BATCHES * SAMPLES);
    expect_equal(3);
}

#define TEST(name) cmocka_unit_test_teardown(name, close_site)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_kind_is_made_good_before_a_power_cut),
        TEST(history_comes_back_from_a_peer_unasked),
        TEST(a_holder_that_was_away_takes_the_result_and_supplies_the_history),
        TEST(also_if_it_has_lost_the_same_and_the_power_fails),
        TEST(a_holder_in_reach_that_can_read_it_decides),
        TEST(what_a_follower_has_acknowledged_is_not_overruled),
        TEST(nor_what_a_leader_has_answered_for_another_node),
        TEST(an_uplink_goes_on_behind_a_lost_period),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

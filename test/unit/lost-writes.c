// What a node tells when its start finds that writes are lost.
#include "base/calendar.h"
#include "node/catalogue/backups.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/members/wall.h"
#include "store/snapshot_format.h"
#include "test/support/filling_disks.h"

// Cuts node 1's power, and zeroes the sector of its log that has the text.
static void start_with_log_spoilt_at(const char *text)
{
    static const char name[] = "wal/0000000000000001.wal";
    sim_gateway *gateway = &site.gateways[1];
    sim_gateway_power_off(gateway);
    sk_slice log = sim_disk_file(gateway->disk, name);
    size_t at = 0;
    while (at + strlen(text) < log.size && memcmp(log.data + at, text, strlen(text)) != 0) at++;
    assert_true(at + strlen(text) < log.size && sim_disk_zero_sector(gateway->disk, name, at));
    sim_gateway_start(gateway);
}

static void spoil_log_at(const char *text)
{
    start_with_log_spoilt_at(text);
    pass(5);
}

static void write_twice(void)
{
    MUST(say("SET k the-first"));
    pass(120);
    MUST(say("SET k the-last"));
}

static void a_lone_node_tells_since_when_it_has_lost_writes(void **state)
{
    char date[SK_MINUTE_TEXT_SIZE], since[64];
    open_site((uint64_t[]){20000, 0});
    MUST(say("SET k kept"));
    (void)snprintf(since, sizeof since, "since %s UTC may be lost",
                   sk_date_minute_text(sk_wall_look(engine_of(1)->members).now_ms, date));
    write_twice();
    spoil_log_at("the-first");
    assert_string_equal(say("GET k"), "$4\r\nkept\r\n");
    assert_true(is_told("loss", since));
    sim_site_run(&site, 3600 * SK_S);
    assert_false(is_told("loss", "may be lost"));
}

static void cut_power_after(int seconds)
{
    pass(seconds);
    sim_gateway_power_off(&site.gateways[1]);
    sim_gateway_start(&site.gateways[1]);
    pass(2);
}

static void a_second_power_cut_hides_no_loss(void **state)
{
    open_site((uint64_t[]){20000, 0});
    write_twice();
    spoil_log_at("the-first");
    MUST(say("SET k later"));
    cut_power_after(0);
    assert_true(is_told("loss", "of any age may be lost")); // the log's end no longer shows where the loss began
    assert_string_equal(say("GET k"), "$5\r\nlater\r\n");
    cut_power_after(70);
    assert_false(is_told("loss", "may be lost"));
}

static void start_without_snapshot(void)
{
    char name[SK_DISK_NAME_MAX];
    MUST(say("SET k kept"));
    MUST(say("BGSAVE"));
    pass(5);
    MUST(say("SET other 1")); // so the log's note of the snapshot is durable
    sk_snapshot_name(name, "snap", SK_SPACE_DEFAULT, engine_of(1)->snapshot.position, "snap");
    sim_gateway_power_off(&site.gateways[1]);
    assert_true(sim_disk_lose(site.gateways[1].disk, name));
    sim_gateway_start(&site.gateways[1]);
}

static void nor_does_it_hide_a_missing_snapshot(void **state)
{
    open_site((uint64_t[]){20000, 0});
    start_without_snapshot();
    pass(2);
    assert_true(is_told("loss", "of any age may be lost"));
    MUST(say("SET k later"));
    cut_power_after(0);
    assert_true(is_told("loss", "of any age may be lost"));
    assert_string_equal(say("GET k"), "$5\r\nlater\r\n");
    cut_power_after(70);
    assert_false(is_told("loss", "may be lost"));
}

static void open_site_with_own_space(void)
{
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE CREATE own PREFIX own/ PROTOCOL primary OPTION nodes 1 failover manual"));
    pass(5);
    MUST(say("SET own/k kept"));
}

static bool has_disowned_backups(uint64_t boot)
{
    const sk_space *system = site.gateways[1].node->spaces.list[SK_SPACE_SYSTEM];
    return sk_backups_are_disowned(sk_catalogue_machine_keyspace(system->machine), boot);
}

static void nor_does_it_stop_an_intact_own_space(void **state)
{
    for (sk_ns after = 0; after < 5 * SK_S; after = 2 * after + SK_MS) {
        open_site_with_own_space();
        start_without_snapshot();
        uint64_t first = engine_of(1)->env->identity.boot;
        sim_site_run(&site, after);
        cut_power_after(0);
        pass(5);
        assert_string_equal(say("GET own/k"), "$4\r\nkept\r\n");
        assert_true(is_told("loss", "of any age may be lost"));
        assert_true(has_disowned_backups(first) || has_disowned_backups(engine_of(1)->env->identity.boot));
        cut_power_after(70);
        assert_false(is_told("loss", "may be lost"));
        close_site(state);
    }
}

// The damage marker goes within the first turns, so the space's own record must be on disk by then.
static void nor_does_it_make_a_damaged_own_space_look_whole(void **state)
{
    for (sk_ns after = 0; after < SK_S; after += after / 2 + SK_MS / 4) {
        open_site_with_own_space();
        MUST(say("SET own/k the-first"));
        pass(1);
        MUST(say("SET k %03000d", 0));
        MUST(say("SET k the-last"));
        start_with_log_spoilt_at("the-first");
        sim_site_run(&site, after);
        cut_power_after(0);
        pass(10);
        assert_true(is_told("store/own", "force-primary"));
        assert_true(is_told("loss", "may be lost"));
        close_site(state);
    }
}

static void spoil_snapshot_of(uint32_t id)
{
    char name[SK_DISK_NAME_MAX];
    MUST(say("SET k kept"));
    MUST(say("BGSAVE"));
    pass(5);
    MUST(say("SET own/k the-first"));
    pass(1);
    MUST(say("SET k %03000d", 0));
    MUST(say("SET k the-last"));
    const sk_space *space = sk_spaces_find(&site.gateways[1].node->spaces, id);
    sk_snapshot_name(name, "snap", id, sk_engine_of(space)->snapshot.position, "snap");
    assert_true(sim_disk_zero_sector(site.gateways[1].disk, name, 0));
}

static void a_damaged_snapshot_stops_no_other_space(void **state)
{
    for (sk_ns after = 0; after < 5 * SK_S; after = 2 * after + SK_MS) {
        open_site_with_own_space();
        spoil_snapshot_of(SK_SPACE_DEFAULT);
        sim_gateway_power_off(&site.gateways[1]);
        sim_gateway_start(&site.gateways[1]);
        sim_site_run(&site, after);
        cut_power_after(0);
        pass(5);
        assert_string_equal(say("GET own/k"), "$9\r\nthe-first\r\n");
        MUST(say("SET own/k later"));
        assert_true(is_told("loss", "of any age may be lost"));
        close_site(state);
    }
}

static void but_its_own_does_and_so_does_further_damage(void **state)
{
    enum { OWN_SNAPSHOT, LOG_TOO, LOG_LATER, OLDER_LOG, KINDS };
    for (int kind = 0; kind < KINDS; kind++) {
        sim_gateway *gateway = &site.gateways[1];
        open_site_with_own_space();
        spoil_snapshot_of(kind == OWN_SNAPSHOT ? SK_SPACE_FIRST_ID : SK_SPACE_DEFAULT);
        if (kind != LOG_TOO) {
            sim_gateway_power_off(gateway);
            if (kind == OLDER_LOG) assert_int_equal(sk_identity_end_run(sim_disk_face(gateway->disk), 100000), 0);
            sim_gateway_start(gateway);
        }
        if (kind == LOG_TOO || kind == LOG_LATER) start_with_log_spoilt_at("the-first");
        cut_power_after(0);
        pass(10);
        assert_true(is_told("store/own", "force-primary"));
        close_site(state);
    }
}

static void a_full_disk_hides_no_missing_snapshot(void **state)
{
    open_site_with_own_space();
    start_without_snapshot();
    fill_up(1);
    cut_power_after(2);
    assert_true(is_told("loss", "of any age may be lost"));
}

static void a_torn_last_write_is_no_loss(void **state)
{
    open_site((uint64_t[]){20000, 0});
    write_twice();
    spoil_log_at("the-last");
    assert_string_equal(say("GET k"), "$9\r\nthe-first\r\n");
    assert_false(is_told("loss", "may be lost"));
}

static void what_peers_refill_is_no_loss(void **state)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    write_twice();
    spoil_log_at("the-first");
    assert_true(engine_of(1)->all->found.damaged);
    assert_false(is_told("loss", "may be lost"));
}

#define TEST(name) cmocka_unit_test_teardown(name, close_site)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lone_node_tells_since_when_it_has_lost_writes),
        TEST(a_second_power_cut_hides_no_loss),
        TEST(nor_does_it_hide_a_missing_snapshot),
        cmocka_unit_test(nor_does_it_stop_an_intact_own_space),
        cmocka_unit_test(nor_does_it_make_a_damaged_own_space_look_whole),
        cmocka_unit_test(a_damaged_snapshot_stops_no_other_space),
        cmocka_unit_test(but_its_own_does_and_so_does_further_damage),
        TEST(a_full_disk_hides_no_missing_snapshot),
        TEST(a_torn_last_write_is_no_loss),
        TEST(what_peers_refill_is_no_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

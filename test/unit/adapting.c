// Bounded reads and nodes at risk, with whole nodes in virtual time.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "server/command/command.h"
#include "sim/study/site.h"
#include "sim/study/warnings.h"

enum { MIB = 1024 * 1024 };

static const char *ask(sim_site *site, sk_node_id id, const char *command)
{
    sim_gateway *gateway = &site->gateways[id];
    assert_true(sim_gateway_request(gateway, command));
    for (int i = 0; i < 20000 && !gateway->replies.size; i++) sim_site_run(site, SK_MS);
    *sk_buffer_reserve(&gateway->replies, 1) = 0;
    return (const char *)gateway->replies.data;
}

#define assert_says(site, id, command, part)                                 \
    do {                                                                     \
        const char *reply_ = ask(site, id, command);                         \
        if (!strstr(reply_, part)) fail_msg("no '%s' in: %s", part, reply_); \
    } while (0)

static sk_node_id leader(sim_site *site)
{
    return sim_site_leader(site) ? sim_site_leader(site)->id : 0;
}

// Node 1 leads, and has the highest priority, so that nothing but a risk moves leadership.
static void open_site(sim_site *site, sk_ns horizon)
{
    sim_site_init(site, 3, 1);
    site->gateways[1].config.leadership.priority = 100;
    for (sk_node_id id = 1; id <= 3; id++) {
        site->gateways[id].config.leadership.risk_horizon = horizon;
        sim_gateway_start(&site->gateways[id]);
    }
    sim_site_run(site, 5 * SK_S);
    for (sk_node_id id = 2; id <= 3; id++) assert_int_equal(*ask(site, id, "NODE TRANSFER 1"), ':');
    sim_site_run(site, 5 * SK_S);
    assert_int_equal(leader(site), 1);
}

static void cut_off(sim_site *site, sk_node_id id, bool cut)
{
    for (sk_node_id other = 1; other <= 3; other++) sim_site_link(site, id, other, !cut);
}

// ---- Bounded reads ----

static void a_busy_reader_never_waits_and_outlasts_a_short_outage(void **state)
{
    sim_site site;
    open_site(&site, 0);
    assert_says(&site, 1, "SET k old", "+OK");
    assert_says(&site, 2, "READMODE bounded 1000", "+OK");
    assert_says(&site, 2, "READMODE", "bounded 1000");
    assert_says(&site, 2, "GET k", "old");
    for (int i = 0; i < 300; i++, sim_site_run(&site, 9 * SK_MS)) {
        sk_ns asked = site.now;
        assert_says(&site, 2, "GET k", "old");
        assert_int_equal(site.now - asked, SK_MS); // a round takes four
    }
    cut_off(&site, 2, true);
    sk_ns cut = site.now, answered = cut;
    assert_says(&site, 1, "SET k new", "+OK");
    for (; strstr(ask(&site, 2, "GET k"), "old"); sim_site_run(&site, 9 * SK_MS)) answered = site.now;
    assert_in_range(answered - cut, 700 * SK_MS, 1000 * SK_MS);
    assert_says(&site, 2, "GET k", "-CLUSTERDOWN");
    cut_off(&site, 2, false);
    assert_says(&site, 2, "GET k", "new");
    sim_site_deinit(&site);
}

static void I04_the_bound_allows_for_a_slow_clock(void **state)
{
    sim_site site;
    open_site(&site, 0);
    site.gateways[2].node->env.config.lease.drift_ppm = 200000;
    assert_says(&site, 2, "READMODE bounded 1000", "+OK");
    assert_says(&site, 2, "GET k", "$-1");
    cut_off(&site, 2, true);
    sim_site_run(&site, 750 * SK_MS);
    assert_says(&site, 2, "GET k", "$-1");
    sim_site_run(&site, 50 * SK_MS);
    assert_says(&site, 2, "GET k", "-CLUSTERDOWN");
    sim_site_deinit(&site);
}

static void bounds_are_checked_and_end(void **state)
{
    sim_site site;
    open_site(&site, 0);
    static const char *const bad[] = {"READMODE bounded", "READMODE bounded 0", "READMODE bounded 1s",
                                      "READMODE bounded 86400001", "READMODE bounded 1 2"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_says(&site, 2, bad[i], "-ERR READMODE bounded takes");
    assert_says(&site, 2, "SPACE CREATE m PREFIX m: PROTOCOL crdt", "+OK");
    static const char *const ends[] = {"RESET", "READMODE linearizable"};
    for (size_t i = 0; i < 2; i++) {
        assert_says(&site, 2, "READMODE bounded 60000", "+OK");
        assert_says(&site, 2, "GET m:k", "-ERR READMODE bounded: space 'm'");
        assert_says(&site, 2, "GET k", "$-1");
        assert_says(&site, 2, ends[i], "+");
        cut_off(&site, 2, true);
        assert_says(&site, 2, "GET k", "-CLUSTERDOWN");
        cut_off(&site, 2, false);
    }
    sim_site_deinit(&site);
}

// ---- Risks ----

typedef struct decline {
    uint32_t moved_s, error_s; // when node 1 lost leadership, and when a client first got an error; 0: never
} decline;

// Clients of all nodes write every second. For 200 s another program fills the leader's disk, or its syncs slow down by
// 40 ms a second. Ends at the first error.
static decline let_decline(sim_site *site, enum sk_risk_cause cause)
{
    decline seen = {0};
    sim_gateway *victim = &site->gateways[1];
    sim_disk_config *disk = sim_disk_knobs(victim->disk);
    disk->capacity = victim->disk_size = UINT64_C(16) * MIB;
    char write[200];
    (void)snprintf(write, sizeof write, "APPEND k %0150d", 0);
    for (sk_ns start = site->now; !seen.error_s && site->now < start + 300 * SK_S; sim_site_run(site, SK_S)) {
        uint32_t second = (uint32_t)((site->now - start) / SK_S);
        if (cause == SK_RISK_SYNC) disk->sync_min = disk->sync_max = 10 * SK_MS + second * (40 * SK_MS);
        else disk->capacity = second < 200 ? victim->disk_size - victim->disk_size * second / 200 : 1;
        if (cause == SK_RISK_DISK && second >= 200) // a log is written in place, which some file systems cannot do then
            sim_disk_rule(victim->disk, SIM_DISK_FAIL, 1u << SK_DISK_WRITE, 1, 10, SK_ENOSPC);
        for (sk_node_id id = 1; id <= 3; id++) {
            if (*ask(site, id, write) != ':' && !seen.error_s) seen.error_s = second;
        }
        if (leader(site) != 1 && !seen.moved_s) seen.moved_s = second;
        if (seen.moved_s && victim->config.leadership.risk_horizon) break;
    }
    return seen;
}

static void leadership_leaves_before(enum sk_risk_cause cause, uint32_t limit_s, const char *expects)
{
    sim_site site;
    open_site(&site, 0);
    decline blind = let_decline(&site, cause);
    sim_site_deinit(&site);
    open_site(&site, 3600 * SK_S);
    decline aware = let_decline(&site, cause);
    print_message("%s: moved after %u s; without trends after %u s, with an error after %u s\n", sk_risk_name(cause),
                  aware.moved_s, blind.moved_s, blind.error_s);
    assert_int_equal(aware.error_s, 0);
    assert_in_range(aware.moved_s, 1, limit_s - 1);
    assert_true(!blind.moved_s || blind.moved_s >= limit_s);
    assert_says(&site, 2, "NODE LEADERS", "handed over by node 1 (at risk)");
    assert_says(&site, 1, "NODE STATUS", expects);
    assert_says(&site, 1, "NODE METRICS", "skein_risk_within_seconds{cause=");
    assert_says(&site, 1, "INFO skein", "at_risk");
    assert_says(&site, leader(&site), "NODE TRANSFER 1", "is at risk");
    assert_int_equal(sk_health_vitals(&site.gateways[3].node->health, 1)->risk.cause, cause);

    sim_disk_config *disk = sim_disk_knobs(site.gateways[1].disk);
    disk->capacity = site.gateways[1].disk_size;
    disk->sync_min = disk->sync_max = 10 * SK_MS;
    for (int i = 0; i < 120; i++, sim_site_run(&site, SK_S)) assert_says(&site, 2, "SET k v", "+OK");
    assert_int_equal(leader(&site), 1);
    sim_site_deinit(&site);
}

static void a_disk_that_fills_loses_leadership_in_time(void **state)
{
    leadership_leaves_before(SK_RISK_DISK, 180, "it expects a full disk in about");
}

static void a_disk_that_slows_loses_leadership_in_time(void **state)
{
    leadership_leaves_before(SK_RISK_SYNC, 100, "disk syncs of a second");
}

// The disk of a node that is away stays fast only because nothing is written to it.
static void load_on_all_disks_is_no_risk_while_a_node_is_away(void **state)
{
    sim_site site;
    open_site(&site, 3600 * SK_S);
    cut_off(&site, 3, true);
    for (uint32_t second = 0; second < 50; second++, sim_site_run(&site, SK_S)) {
        for (sk_node_id id = 1; id <= 2; id++) {
            sim_disk_config *disk = sim_disk_knobs(site.gateways[id].disk);
            disk->sync_min = disk->sync_max = 10 * SK_MS + second * (15 * SK_MS);
            assert_int_equal(sk_health_own(&site.gateways[id].node->health)->risk.cause, SK_RISK_NONE);
        }
        assert_says(&site, 1, "SET k v", "+OK");
    }
    sim_site_deinit(&site);
}

static sk_risk read_for(sk_risks *risks, sk_ns *now, uint32_t seconds, sk_gauges *gauges, int64_t disk_step)
{
    sk_risk risk = {0};
    for (sk_ns end = *now + seconds * SK_S; *now < end; *now += SK_RISK_INTERVAL) {
        gauges->capacity.disk_free += (uint64_t)disk_step;
        risk = sk_risks_read(risks, gauges, *now, 3600 * SK_S);
    }
    return risk;
}

static void a_step_is_no_trend_and_a_risk_outlasts_its_trend(void **state)
{
    sk_risks risks = {0};
    sk_ns now = SK_S;
    sk_gauges gauges = {.capacity = {.disk_free = 9000, .disk_total = 10000}};
    assert_int_equal(read_for(&risks, &now, 3000, &gauges, 0).cause, SK_RISK_NONE);
    gauges.capacity.disk_free = 1000;
    for (int i = 0; i < 1500; i++) assert_int_equal(read_for(&risks, &now, 2, &gauges, 0).cause, SK_RISK_NONE);
    sk_risk risk = read_for(&risks, &now, 40, &gauges, -20);
    assert_int_equal(risk.cause, SK_RISK_DISK);
    assert_in_range(risk.within_s, 58, 64);
    assert_int_equal(read_for(&risks, &now, 500, &gauges, 0).cause, SK_RISK_DISK);
    assert_int_equal(read_for(&risks, &now, 300, &gauges, 0).cause, SK_RISK_NONE);
    gauges.sync_us = gauges.peer_sync_us = 2 * SK_RISK_SYNC_LIMIT_US;
    assert_int_equal(read_for(&risks, &now, 60, &gauges, 0).cause, SK_RISK_NONE);
    gauges.peer_sync_us = 1000;
    assert_int_equal(read_for(&risks, &now, 8, &gauges, 0).cause, SK_RISK_SYNC);
}

static void slow_failures_are_foreseen_and_crashes_are_not(void **state)
{
    for (enum sk_risk_cause cause = SK_RISK_NONE; cause < SK_RISK_OTHER; cause++) {
        sim_warnings found = sim_warnings_measure(cause, cause ? 3600 * SK_S : 1, 4, 1);
        assert_int_equal(found.warned, cause ? 4 : 0);
        assert_true(found.false_a_day <= 4 && (!cause || found.median >= 60 * SK_S));
    }
}

// Programs of level 2 stop reading after the unheard members, and refuse reasons beyond FITNESS.
static void older_programs_read_vitals_with_a_risk(void **state)
{
    sk_vitals risky = {.id = 2, .priority = 70, .risk = {SK_RISK_MEMORY, 90}, .reason = SK_HANDOVER_RISK}, read;
    sk_buffer old = {0}, new = {0};
    sk_vitals_write(&old, &(sk_vitals){.id = 2, .reason = SK_HANDOVER_FITNESS}, 0);
    sk_vitals_write(&new, &risky, 0);
    assert_memory_equal(old.data + 1, new.data + 1, old.size - 1);
    sk_buffer_append_text(&new, "\x7f\x01x"); // a field of a later version
    assert_true(sk_vitals_read(sk_buffer_part(&new, 1, new.size - 1), 0, &read));
    assert_true(read.priority == 70 && read.reason == SK_HANDOVER_RISK);
    assert_true(read.risk.cause == SK_RISK_MEMORY && read.risk.within_s == 90);
    sk_buffer_deinit(&old);
    sk_buffer_deinit(&new);
}

static void vitals_tell_the_ports(void **state)
{
    sk_vitals told = {.id = 2, .address = {UINT64_MAX, {8883, 1883, 1, 2, 3, 4, 5, 6, UINT16_MAX}}}, read;
    sk_buffer bytes = {0};
    sk_vitals_write(&bytes, &told, 0);
    assert_true(sk_vitals_read(sk_buffer_part(&bytes, 1, bytes.size - 1), 0, &read));
    assert_true(read.address.ready == UINT64_MAX);
    assert_memory_equal(read.address.ports, told.address.ports, sizeof told.address.ports);
    sk_buffer_deinit(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_reader_never_waits_and_outlasts_a_short_outage),
        cmocka_unit_test(I04_the_bound_allows_for_a_slow_clock),
        cmocka_unit_test(bounds_are_checked_and_end),
        cmocka_unit_test(a_disk_that_fills_loses_leadership_in_time),
        cmocka_unit_test(a_disk_that_slows_loses_leadership_in_time),
        cmocka_unit_test(load_on_all_disks_is_no_risk_while_a_node_is_away),
        cmocka_unit_test(a_step_is_no_trend_and_a_risk_outlasts_its_trend),
        cmocka_unit_test(slow_failures_are_foreseen_and_crashes_are_not),
        cmocka_unit_test(older_programs_read_vitals_with_a_risk),
        cmocka_unit_test(vitals_tell_the_ports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

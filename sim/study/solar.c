#include "sim/study/solar.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "server/command/command.h"

static const double RADIO_W = 0.6, TURN_J = 0.0002, SYNC_J = 0.003;
static const double PANEL_PEAK_W[SIM_SOLAR_NODES] = {3, 3, 1.2}, CHARGE_AT_NOON[SIM_SOLAR_NODES] = {1, 1, 0.6};
static const double DAYLIGHT_HOURS = 8, RESTART_CHARGE = 0.05;
enum { WRITES_A_SECOND = 10, DAY_S = 86400 };

typedef struct solar_run {
    const sim_solar_setup *setup;
    sim_site site;
    double charge[SIM_SOLAR_NODES];  // 0 to 1
    double counted[SIM_SOLAR_NODES]; // joules of activity that have been taken from it
    uint64_t epoch;                  // of the last leader
    sim_solar_day day;
} solar_run;

// 1 at noon, and falling as a parabola.
static double sunshine(double hours_since_noon)
{
    double x = (hours_since_noon < 12 ? hours_since_noon : 24 - hours_since_noon) / (DAYLIGHT_HOURS / 2);
    return x < 1 ? 1 - x * x : 0;
}

// Accounts for one second of the node's time, which stands for `hours` of the day.
static void update_battery(solar_run *run, size_t i, double sun, double hours)
{
    sim_gateway *gateway = &run->site.gateways[i + 1];
    double activity = RADIO_W * (double)gateway->radio_time / 1e9 + TURN_J * (double)gateway->turns +
                      SYNC_J * (double)sim_disk_face(gateway->disk)->syncs;
    double used_w = gateway->node ? run->setup->idle_mw / 1000.0 + activity - run->counted[i] : 0;
    double rate = (sun * PANEL_PEAK_W[i] - used_w) / run->setup->battery_wh, charge = run->charge[i] + rate * hours;
    run->counted[i] = activity;
    run->charge[i] = charge = charge < 0 ? 0 : charge > 1 ? 1 : charge;
    run->day.used_wh[i] += used_w * hours;
    if (gateway->node) run->day.up_hours[i] += hours;
    if (run->setup->voters_min)
        gateway->profile = (sk_profile){.has_battery = true,
                                        .charging = rate >= 0,
                                        .battery = (uint32_t)(charge * SK_PROFILE_FULL),
                                        .drain = rate < 0 ? (uint32_t)(-rate * SK_PROFILE_FULL) : 0};
    if (gateway->node && charge <= 0) sim_gateway_power_off(gateway);
    if (!gateway->node && charge >= RESTART_CHARGE) sim_gateway_start(gateway);
}

static void count_elections(solar_run *run, const sim_gateway *leader)
{
    const sk_node *node = leader->node;
    const sk_tenure *tenure = sk_lead_tenure(&node->lead, node->spaces.list[SK_SPACE_DEFAULT]);
    if (!tenure || tenure->epoch <= run->epoch) return;
    uint64_t terms = run->epoch ? tenure->epoch - run->epoch : 0;
    run->epoch = tenure->epoch;
    run->day.elections += terms;
    if (!tenure->reason) return;
    run->day.handovers++;
    run->day.handover_elections += terms;
}

// Writes to the leader for a second. Returns the share of the writes that were acknowledged before the next was due.
static double serve(solar_run *run)
{
    const sk_ns slot = SK_S / WRITES_A_SECOND;
    int served = 0;
    for (int i = 0; i < WRITES_A_SECOND; i++) {
        sk_ns jitter = sk_prng_below(&run->site.prng, slot / 2);
        sim_site_run(&run->site, jitter);
        sim_gateway *leader = sim_site_leader(&run->site);
        if (leader) count_elections(run, leader);
        bool sent = leader && sim_gateway_request(leader, "INCR readings");
        sim_site_run(&run->site, slot - jitter);
        served += sent && leader->replies.size && leader->replies.data[0] == ':';
    }
    return (double)served / WRITES_A_SECOND;
}

sim_solar_day sim_solar_run(const sim_solar_setup *setup)
{
    solar_run *run = sk_alloc_zeroed(sizeof *run);
    run->setup = setup;
    sim_site_init(&run->site, SIM_SOLAR_NODES, setup->seed);
    for (size_t i = 0; i < SIM_SOLAR_NODES; i++) {
        sk_leadership_config *config = &run->site.gateways[i + 1].config.leadership;
        config->dwell /= setup->speed;
        config->voters_min = setup->voters_min;
        if (!setup->voters_min) *config = (sk_leadership_config){.priority = config->priority};
        run->site.gateways[i + 1].config.timing.heartbeat_active = setup->heartbeat_ms * SK_MS;
        run->charge[i] = CHARGE_AT_NOON[i];
        update_battery(run, i, 1, 0);
    }
    double hours = setup->speed / 3600.0;
    for (uint32_t second = 0; second < DAY_S / setup->speed; second++) {
        double sun = sunshine((second + 0.5) * hours), served = serve(run) * hours;
        run->day.hours += served;
        if (sun <= 0) run->day.night_hours += served;
        for (size_t i = 0; i < SIM_SOLAR_NODES; i++) update_battery(run, i, sun, hours);
    }
    sim_solar_day day = run->day;
    sim_site_deinit(&run->site);
    sk_free(run);
    return day;
}

void sim_solar_print(FILE *out, sim_solar_setup setup)
{
    static const struct {
        const char *name;
        uint32_t voters_min;
    } rows[] = {{"unaware", 0}, {"aware", 3}, {"aware, down to 1 voter", 1}};
    fprintf(out,
            "batteries of %" PRIu32 " Wh, %" PRIu32 " mW when idle, speed %" PRIu32 ", seed %" PRIu64
            "; node 3 is shaded\n\n",
            setup.battery_wh, setup.idle_mw, setup.speed, setup.seed);
    fprintf(
        out,
        "| cluster                 | hours of service | of them at night | elections | hand-overs | their elections "
        "| Wh used, nodes 1 2 3 | hours up, nodes 1 2 3 |\n|---|--:|--:|--:|--:|--:|--:|--:|\n");
    sim_solar_day unaware = {0};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        setup.voters_min = rows[i].voters_min;
        sim_solar_day day = sim_solar_run(&setup);
        if (i == 0) unaware = day;
        fprintf(out,
                "| %-23s | %7.1f (%.2f x) | %16.1f | %9" PRIu64 " | %10" PRIu64 " | %15" PRIu64
                " | %10.1f %4.1f %4.1f | %11.1f %4.1f %4.1f |\n",
                rows[i].name, day.hours, day.hours / unaware.hours, day.night_hours, day.elections, day.handovers,
                day.handover_elections, day.used_wh[0], day.used_wh[1], day.used_wh[2], day.up_hours[0],
                day.up_hours[1], day.up_hours[2]);
    }
}

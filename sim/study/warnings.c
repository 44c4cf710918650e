#include "sim/study/warnings.h"

#include <stdlib.h>
#include "base/assert.h"
#include "base/prng.h"
#include "detect/link_quality.h"
#include "node/env/config.h"

enum { TRIALS_MAX = 40, HEALTHY_S = 6 * 3600, MIB = 1024 * 1024, DISK_MIB = 8192, MEMORY_MIB = 512, LINKS = 2 };

typedef struct gateway {
    sk_prng prng;
    double logs_mib;     // grow, and are deleted now and then
    double download_mib; // comes quickly and goes at once
    double programs_mib; // a random walk
    uint32_t download_s; // left
    uint32_t stall_s;    // left
    sk_link_quality links[LINKS];
} gateway;

static double between(gateway *one, double low, double high)
{
    return low + (high - low) * (double)sk_prng_below(&one->prng, 1000000) / 1e6;
}

// Two seconds of a healthy life.
static void live(gateway *one)
{
    one->logs_mib =
        sk_prng_chance(&one->prng, 1, 1800) || one->logs_mib > 500 ? 0 : one->logs_mib + between(one, 0, 0.2);
    if (sk_prng_chance(&one->prng, 1, 3600)) one->download_s = 60;
    one->download_mib = one->download_s ? one->download_mib + 10 : 0;
    if (one->download_s) one->download_s -= 2;
    one->programs_mib += between(one, -3, 3) - one->programs_mib / 100;
    if (sk_prng_chance(&one->prng, 1, 900)) one->stall_s = 2 * (uint32_t)sk_prng_between(&one->prng, 1, 10);
    if (one->stall_s) one->stall_s -= 2;
}

// `gone`: how far each cause has come towards its limit, from 0 to 1.
static sk_gauges read_gauges(gateway *one, const double gone[SK_RISK_OTHER])
{
    double disk_mib = (0.2 * DISK_MIB) * (1 - gone[SK_RISK_DISK]) - one->logs_mib - one->download_mib;
    double memory_mib = (0.2 * MEMORY_MIB) * (1 - gone[SK_RISK_MEMORY]) - one->programs_mib;
    double sync_us = (one->stall_s ? between(one, 1e5, 6e5) : between(one, 5e3, 2e4)) +
                     gone[SK_RISK_SYNC] * SK_RISK_SYNC_LIMIT_US * between(one, 0.9, 1.1);
    double loss = 0.1 + gone[SK_RISK_LOSS] * (SK_RISK_LOSS_LIMIT_PPM / 1e6 - 0.1);
    uint32_t least_loss = UINT32_MAX;
    for (sk_link_quality *link = one->links; link < one->links + LINKS; link++) {
        sk_link_quality_connect(link, true);
        if (between(one, 0, 1) < loss) sk_link_quality_lost(link);
        else sk_link_quality_answered(link, SK_MS);
        if (link->loss_ppm < least_loss) least_loss = link->loss_ppm;
    }
    return (sk_gauges){.capacity = {.disk_free = disk_mib > 0 ? (uint64_t)(disk_mib * MIB) : 0,
                                    .disk_total = (uint64_t)DISK_MIB * MIB,
                                    .memory_free = memory_mib > 0 ? (uint64_t)(memory_mib * MIB) : 0,
                                    .memory_total = (uint64_t)MEMORY_MIB * MIB},
                       .sync_us = (uint32_t)sync_us,
                       .peer_sync_us = 10000,
                       .loss_ppm = least_loss};
}

static bool has_failed(const sk_gauges *gauges, const double gone[SK_RISK_OTHER], enum sk_risk_cause cause)
{
    if (cause == SK_RISK_DISK) return !gauges->capacity.disk_free;
    return cause == SK_RISK_MEMORY ? !gauges->capacity.memory_free : gone[cause] >= 1;
}

// Returns for how long the node had been at risk, by that cause, when it failed. A crash counts any cause.
static sk_ns run_trial(enum sk_risk_cause cause, sk_ns length, sk_prng prng, uint32_t *false_alarms)
{
    sk_node_config config;
    sk_node_config_default(&config);
    gateway one = {.prng = prng};
    sk_risks risks = {0};
    sk_risk before = {0};
    double gone[SK_RISK_OTHER] = {0};
    const sk_ns onset = HEALTHY_S * SK_S;
    for (sk_ns now = SK_RISK_INTERVAL, since = 0;; now += SK_RISK_INTERVAL) {
        if (now > onset) gone[cause] = (double)(now - onset) / (double)length;
        live(&one);
        sk_gauges gauges = read_gauges(&one, gone);
        if (now > onset && has_failed(&gauges, gone, cause)) return since ? now - since : 0;
        sk_risk risk = sk_risks_read(&risks, &gauges, now, config.leadership.risk_horizon);
        *false_alarms += now <= onset && risk.cause && !before.cause;
        before = risk;
        if (!risk.cause) since = 0;
        else if (!since && (!cause || (risk.cause == cause && now > onset))) since = now;
    }
}

static int compare_times(const void *a, const void *b)
{
    sk_ns left = *(const sk_ns *)a, right = *(const sk_ns *)b;
    return (left > right) - (left < right);
}

sim_warnings sim_warnings_measure(enum sk_risk_cause cause, sk_ns length, uint32_t trials, uint64_t seed)
{
    SK_ASSERT(trials && trials <= TRIALS_MAX && length);
    sim_warnings result = {.trials = trials};
    sk_ns times[TRIALS_MAX] = {0};
    uint32_t false_alarms = 0;
    sk_prng prng;
    sk_prng_init(&prng, seed);
    for (uint32_t i = 0; i < trials; i++) {
        sk_ns time = run_trial(cause, length, sk_prng_split(&prng), &false_alarms);
        if (time) times[result.warned++] = time;
    }
    qsort(times, result.warned, sizeof *times, compare_times);
    result.least = times[0];
    result.median = times[result.warned / 2];
    result.false_a_day = false_alarms * 86400.0 / ((double)trials * HEALTHY_S);
    return result;
}

void sim_warnings_print(FILE *out, uint64_t seed)
{
    static const struct {
        const char *name;
        enum sk_risk_cause cause;
        uint32_t length_s;
    } rows[] = {{"disk fills in 5 min", SK_RISK_DISK, 300},     {"disk fills in 3 h", SK_RISK_DISK, 10800},
                {"memory leaks for 1 h", SK_RISK_MEMORY, 3600}, {"syncs slow for 10 min", SK_RISK_SYNC, 600},
                {"loss grows for 1 h", SK_RISK_LOSS, 3600},     {"sudden crash", SK_RISK_NONE, 1}};
    (void)fputs("\n| failure               | warned of | least warning s | median warning s | false alarms/day |\n"
                "|---|--:|--:|--:|--:|\n",
                out);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        sim_warnings row = sim_warnings_measure(rows[i].cause, rows[i].length_s * SK_S, TRIALS_MAX, seed * 16 + i);
        (void)fprintf(out, "| %-21s | %3u of %2u | %15.0f | %16.0f | %16.1f |\n", rows[i].name, row.warned, row.trials,
                      (double)row.least / 1e9, (double)row.median / 1e9, row.false_a_day);
    }
}

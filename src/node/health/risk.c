#include "node/health/risk.h"

#include <stdio.h>

#include "base/numbers.h"

enum { WHOLE = 1000 * 1000 * 1000, PERCENT = WHOLE / 100, MEMORY_RESERVE_PART = 50, SLOWER_THAN_PEERS = 4 };
enum { ALARMS_MIN = 4 }; // in a row: the onset of a stall looks like a trend for up to three readings

static const sk_ns hold = 600 * SK_S;

static const struct {
    const char *name, *limit;
    int32_t small, ample; // shares left, in percent
    size_t finest;        // scale of its trend
} causes[] = {
    [SK_RISK_NONE] = {.name = "", .limit = ""},
    [SK_RISK_DISK] = {"disk", "a full disk", 25, 30, 0},
    [SK_RISK_MEMORY] = {"memory", "the end of its memory", 10, 15, 0}, // it comes and goes more than disk space
    [SK_RISK_SYNC] = {"sync", "disk syncs of a second", 90, 95, 0},
    [SK_RISK_LOSS] = {"loss", "the loss of half its pings", 40, 70, 1}, // a ping a second says little in 18 s
    [SK_RISK_OTHER] = {.name = "other", .limit = "a limit"},
};

static int32_t share_of(uint64_t part, uint64_t whole)
{
    for (; whole > UINT32_MAX; whole >>= 1) part >>= 1;
    return part >= whole ? WHOLE : (int32_t)(part * WHOLE / whole);
}

static int32_t share_left(const sk_gauges *gauges, enum sk_risk_cause cause)
{
    const sk_capacity *has = &gauges->capacity;
    switch (cause) {
    case SK_RISK_DISK: return share_of(has->disk_free, has->disk_total);
    case SK_RISK_MEMORY:
        return share_of(sk_minus(has->memory_free, has->memory_total / MEMORY_RESERVE_PART), has->memory_total);
    case SK_RISK_SYNC: return share_of(sk_minus(SK_RISK_SYNC_LIMIT_US, gauges->sync_us), SK_RISK_SYNC_LIMIT_US);
    default: return share_of(sk_minus(SK_RISK_LOSS_LIMIT_PPM, gauges->loss_ppm), SK_RISK_LOSS_LIMIT_PPM);
    }
}

sk_risk sk_risks_read(sk_risks *risks, const sk_gauges *gauges, sk_ns now, sk_ns horizon)
{
    sk_risk nearest = {0};
    for (enum sk_risk_cause cause = SK_RISK_DISK; cause < SK_RISK_OTHER; cause++) {
        struct sk_watched_cause *one = &risks->causes[cause - 1];
        sk_trend_add(&one->trend, (uint32_t)(now / SK_S), share_left(gauges, cause));
        int32_t level = sk_trend_level(&one->trend, causes[cause].finest);
        uint32_t within_s = sk_trend_within_s(&one->trend, causes[cause].finest);
        // When all disks slow down together, that is load and not a failure.
        bool shared = cause == SK_RISK_SYNC && gauges->sync_us / SLOWER_THAN_PEERS < gauges->peer_sync_us;
        bool alarm = level < causes[cause].small * PERCENT && within_s <= horizon / SK_S && !shared;
        one->alarms = alarm ? one->alarms + 1 : 0;
        if (level >= causes[cause].ample * PERCENT) {
            one->until = 0;
        } else if (one->alarms >= ALARMS_MIN) {
            one->until = now + hold;
            one->within_s = within_s;
        }
        if (now < one->until && (!nearest.cause || one->within_s < nearest.within_s))
            nearest = (sk_risk){cause, one->within_s};
    }
    return nearest;
}

const char *sk_risk_name(enum sk_risk_cause cause)
{
    return causes[cause].name;
}

const char *sk_risk_text(sk_risk risk, char out[SK_RISK_TEXT_MAX])
{
    const char *limit = causes[risk.cause].limit;
    bool minutes = risk.within_s >= 120;
    if (!risk.within_s) (void)snprintf(out, SK_RISK_TEXT_MAX, "it has reached %s", limit);
    else
        (void)snprintf(out, SK_RISK_TEXT_MAX, "it expects %s in about %u %s", limit,
                       minutes ? risk.within_s / 60 : risk.within_s, minutes ? "min" : "s");
    return out;
}

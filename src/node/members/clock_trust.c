#include "node/members/clock_trust.h"

#include <stdlib.h>

enum { JITTER_MS = 500, STEP_MS = 5000 };
static const sk_ns ask_pause = 250 * SK_MS;

static enum sk_clock_source source_of(sk_node_host *host)
{
    return host->ops->clock_source ? host->ops->clock_source(host) : SK_CLOCK_FROM_BATTERY;
}

void sk_clock_watch_start(sk_clock_watch *watch, sk_node_host *host, sk_ns now, uint64_t wall_ms, uint64_t floor_ms)
{
    int64_t ahead_ms = (int64_t)wall_ms - (int64_t)(now / SK_MS);
    enum sk_clock_source source = source_of(host);
    *watch = (sk_clock_watch){
        .floor_ms = floor_ms, .read_at = now, .read_ms = ahead_ms, .steady_ms = ahead_ms, .is_started = true};
    watch->peak_ms = (int64_t)floor_ms - (int64_t)(now / SK_MS);
    if (source & SK_CLOCK_FROM_SERVER) watch->trust = SK_TRUST_SET;
    else if ((source & SK_CLOCK_FROM_CARD) || wall_ms < floor_ms) watch->trust = SK_TRUST_DOUBTFUL;
}

void sk_clock_watch_compare(sk_clock_watch *watch, int64_t own_ms, int64_t site_ms)
{
    if (watch->trust == SK_TRUST_DOUBTFUL || watch->has_fallen || site_ms < watch->peak_ms) watch->peak_ms = site_ms;
    if (own_ms > watch->peak_ms) watch->peak_ms = own_ms;
    watch->has_fallen = own_ms + SK_CLOCK_FALL_MS < watch->peak_ms;
}

// `now` is the start of the turn, so within a long turn the clock seems to leap ahead, and back afterwards. A true step
// shows in two turns alike.
static bool has_stepped(sk_clock_watch *watch, int64_t ahead_ms)
{
    bool is_steady = llabs(ahead_ms - watch->read_ms) <= JITTER_MS;
    watch->read_ms = ahead_ms;
    if (!is_steady) return false;
    bool has = ahead_ms > watch->steady_ms + STEP_MS || (watch->was_steady && ahead_ms < watch->steady_ms - STEP_MS);
    watch->steady_ms = ahead_ms;
    watch->was_steady = true;
    return has;
}

void sk_clock_watch_read(sk_clock_watch *watch, sk_node_host *host, sk_ns now, uint64_t wall_ms)
{
    if (!watch->is_started || now == watch->read_at) return;
    int64_t ahead_ms = (int64_t)wall_ms - (int64_t)(now / SK_MS);
    watch->read_at = now;
    if (llabs(ahead_ms - watch->steady_ms) > STEP_MS) watch->stepped_at = watch->ask_at = now;
    if (has_stepped(watch, ahead_ms)) {
        if (watch->trust != SK_TRUST_DOUBTFUL) watch->trust = SK_TRUST_ORDINARY;
        else if (wall_ms >= watch->floor_ms) watch->trust = SK_TRUST_SET;
    }
    bool has_just_stepped = watch->stepped_at && now < watch->stepped_at + SK_CLOCK_STEP_SETTLES;
    if (now < watch->ask_at || (watch->trust != SK_TRUST_DOUBTFUL && !has_just_stepped)) return;
    watch->ask_at = now + ask_pause;
    // The step may fall between the caller's reading and this question, and the old time must not pass for the server's.
    if ((source_of(host) & SK_CLOCK_FROM_SERVER) &&
        llabs((int64_t)(host->ops->wall_us(host) / 1000) - (int64_t)wall_ms) <= JITTER_MS)
        watch->trust = SK_TRUST_SET;
}

#include "node/members/clock_trust.h"

#include <stdlib.h>

enum { JITTER_MS = 500, STEP_MS = 5000, DRIFT_MS = 60 * 1000 };
static const sk_ns ask_pause = 250 * SK_MS;

static enum sk_clock_source source_of(sk_node_host *host)
{
    return host->ops->clock_source ? host->ops->clock_source(host) : SK_CLOCK_FROM_BATTERY;
}

// A router without a clock battery serves an old date until its line is back. So a server's date before the log counts
// only if a battery bears it out, which a clock that had to be stepped does not.
static bool vouches(const sk_clock_watch *watch, enum sk_clock_source source, uint64_t wall_ms)
{
    bool is_alone = (source & SK_CLOCK_FROM_CARD) || (watch->trust == SK_TRUST_DOUBTFUL && watch->stepped_at);
    return (source & SK_CLOCK_FROM_SERVER) && (!is_alone || wall_ms + DRIFT_MS >= watch->floor_ms);
}

// The time that we have counted has passed for certain, but for a thousandth by which our count may be fast.
static void raise_floor(sk_clock_watch *watch, sk_ns now)
{
    watch->floor_ms += (now / SK_MS - now / SK_S) - (watch->read_at / SK_MS - watch->read_at / SK_S);
}

void sk_clock_watch_start(sk_clock_watch *watch, sk_node_host *host, sk_ns now, uint64_t wall_ms, uint64_t floor_ms)
{
    int64_t ahead_ms = (int64_t)wall_ms - (int64_t)(now / SK_MS);
    enum sk_clock_source source = source_of(host);
    *watch = (sk_clock_watch){
        .floor_ms = floor_ms, .read_at = now, .read_ms = ahead_ms, .steady_ms = ahead_ms, .is_started = true};
    if (vouches(watch, source, wall_ms)) watch->trust = SK_TRUST_SET;
    else if ((source & SK_CLOCK_FROM_CARD) || wall_ms < floor_ms) watch->trust = SK_TRUST_DOUBTFUL;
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
    raise_floor(watch, now);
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
    if (vouches(watch, source_of(host), wall_ms) &&
        llabs((int64_t)(host->ops->wall_us(host) / 1000) - (int64_t)wall_ms) <= JITTER_MS)
        watch->trust = SK_TRUST_SET;
}

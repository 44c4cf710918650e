#include "site/uplinks/node/status.h"

#include <inttypes.h>

#include "base/numbers.h"
#include "node/members/wall.h"
#include "node/observe/metric.h"
#include "redis/keyspace/site_time.h"
#include "site/uplinks/state/aside.h"
#include "site/uplinks/state/source.h"

enum { STALLED_MS = 60000 };

typedef struct uplink_walk {
    size_t space_index, index;
    const sk_space *space;
    sk_uplink uplink;
    sk_uplink_backlog backlog;
    uint64_t now_ms, age_ms;
} uplink_walk;

// From a zeroed walk on.
static bool next_uplink(const sk_engines *engines, uplink_walk *walk)
{
    for (; walk->space_index < engines->spaces->count; walk->space_index++, walk->index = 0) {
        const sk_space *space = walk->space = engines->spaces->list[walk->space_index];
        const sk_keyspace *keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        if (!keyspace || !sk_uplink_at(keyspace, walk->index++, &walk->uplink)) continue;
        walk->backlog = sk_uplink_source_of(&walk->uplink)->backlog(keyspace, &walk->uplink);
        walk->now_ms = sk_wall_look(engines->members).now_ms;
        walk->age_ms = sk_uplink_age_ms(&walk->backlog, walk->now_ms);
        return true;
    }
    return false;
}

void sk_uplinks_append_info(const sk_engines *engines, sk_buffer *out)
{
    size_t count = 0;
    for (uplink_walk walk = {0}; next_uplink(engines, &walk);) {
        const sk_uplink *uplink = &walk.uplink;
        sk_buffer_printf(out,
                         "uplink%zu:name=%s,space=%s,depth=%" PRIu64 ",age_ms=%" PRIu64 ",sent=%" PRIu64
                         ",rejected=%" PRIu64 ",lost=%" PRIu64 ",last_success_ms=%" PRIu64 "\r\n",
                         count++, uplink->name, walk.space->name, walk.backlog.depth, walk.age_ms, uplink->sent,
                         uplink->rejected, uplink->lost, uplink->acknowledged_ms);
    }
}

// Name, value for `walk`, help.
#define UPLINK_METRICS(X)                                                                                     \
    X("depth", walk.backlog.depth, "Records that the receiver has not confirmed.")                            \
    X("oldest_seconds", walk.age_ms *SK_MS, "The age of the oldest such record.")                             \
    X("sent_total", walk.uplink.sent, "Records that the receiver has confirmed.")                             \
    X("rejected_total", walk.uplink.rejected, "Records that the receiver has refused for good.")              \
    X("lost_records", walk.uplink.lost, "Records that were removed, or too old, before they were confirmed.") \
    X("last_success_seconds", walk.uplink.acknowledged_ms *SK_MS, "When a batch was last confirmed, since 1970.")

void sk_uplinks_append_metrics(const sk_engines *engines, sk_buffer *out)
{
    if (!next_uplink(engines, &(uplink_walk){0})) return;
    sk_metric metric;
#define X(suffix, value, help)                                   \
    metric = sk_metric_begin(out, "skein_uplink_" suffix, help); \
    for (uplink_walk walk = {0}; next_uplink(engines, &walk);)   \
        sk_metric_sample(&metric, (value), "space=\"%s\",uplink=\"%s\"", walk.space->name, walk.uplink.name);
    UPLINK_METRICS(X)
#undef X
}

static bool is_stalled(const uplink_walk *walk)
{
    sk_outage outage = sk_outage_latest(sk_keyspace_of(walk->space->machine));
    uint64_t lately_ms = sk_minus(sk_space_clock_now(&walk->space->clock), STALLED_MS);
    if (walk->uplink.kind == SK_UPLINK_SERIES && sk_outage_may_move_readings(&outage, lately_ms)) return false;
    return walk->age_ms >= STALLED_MS && walk->now_ms >= walk->uplink.acknowledged_ms + STALLED_MS;
}

bool sk_uplinks_are_stalled(const sk_engines *engines)
{
    for (uplink_walk walk = {0}; next_uplink(engines, &walk);) {
        if (is_stalled(&walk)) return true;
    }
    return false;
}

void sk_uplinks_append_stalled(const sk_engines *engines, sk_buffer *out)
{
    for (uplink_walk walk = {0}; next_uplink(engines, &walk);) {
        if (!is_stalled(&walk)) continue;
        sk_buffer_append_slice(out, sk_buffer_slice(&walk.space->prefix));
        sk_buffer_printf(out, "%s ", walk.uplink.name);
    }
}

// `losing` ends with the next good batch, which on a busy uplink is before anybody has looked.
bool sk_uplinks_are_losing(const sk_engines *engines)
{
    for (uplink_walk walk = {0}; next_uplink(engines, &walk);) {
        if (walk.uplink.losing || sk_aside_has_any(sk_keyspace_of(walk.space->machine), &walk.uplink)) return true;
    }
    return false;
}

#include "site/rules/state/last_stamped.h"

#include "redis/keyspace/site_time.h"
#include "site/rules/state/stale.h"
#include "site/series/state/restamp.h"

// A stamp in order leaves no row. It shows as a sample of this guess of which no write has told.
static void find_stamp(sk_last_stamped *stamped, const sk_keyspace *keyspace, const sk_series_event *event,
                       uint64_t heard)
{
    uint64_t before = sk_series_newest_before(event);
    if (before > heard && before >= sk_outage_latest(keyspace).dark.to_ms && before <= event->wall_ms + SK_RULE_NEAR_MS)
        *stamped = (sk_last_stamped){.time = before};
    else if (before != stamped->newest) *stamped = (sk_last_stamped){0};
}

// Batches that come at uneven times never give the device's clock a pace, but each passes the end of the one before.
static bool shows_clock(const sk_last_stamped *stamped, const sk_device_clock *clock, sk_device_write write)
{
    const sk_device_write *last = &stamped->freshest;
    if (!last->came_at) return false;
    return (!clock->settles_at && (clock->flags & SK_DEVICE_CLOCK_PACED)) ||
           sk_rule_keeps_pace(last->time, write.time, write.came_at - last->came_at);
}

void sk_last_stamped_hear(sk_last_stamped *stamped, const sk_keyspace *keyspace, const sk_series_event *event,
                          uint64_t heard, const sk_device_clock *clock)
{
    const sk_device_write write = {event->to, keyspace->clock_ms ? keyspace->clock_ms : 1};
    uint64_t newest = event->series->newest.time;
    if (heard < stamped->newest) heard = stamped->newest;
    if (event->has_arrival_times) {
        if (newest == heard && write.time > stamped->time && write.time + SK_STALE_AGE_MS >= event->wall_ms)
            *stamped = (sk_last_stamped){write.time, .newest = newest};
        return;
    }
    find_stamp(stamped, keyspace, event, heard);
    if (!stamped->time) return;
    stamped->newest = newest;
    if (write.time <= stamped->time) return;
    // A gateway's sure stamps have their own doubt.
    if (shows_clock(stamped, clock, write) || sk_restamp_is_unordered(keyspace, event->key, write.time))
        *stamped = (sk_last_stamped){0};
    else if (!stamped->freshest.came_at ||
             write.time > stamped->freshest.time + (write.came_at - stamped->freshest.came_at))
        stamped->freshest = write;
}

bool sk_last_stamped_follow_outage(sk_last_stamped *stamped, const sk_outage *outage)
{
    bool is_followed = stamped->freshest.came_at;
    bool is_older = (int64_t)stamped->time + outage->step_ms < (int64_t)stamped->newest;
    if (is_followed && !(outage->kind == SK_OUTAGE_CONFIRMED && is_older)) return false;
    *stamped = (sk_last_stamped){0};
    return is_followed;
}

uint8_t *sk_last_stamped_put(uint8_t *at, const sk_last_stamped *stamped)
{
    at = sk_put_varint(sk_put_varint(at, stamped->time), stamped->newest);
    return sk_put_varint(sk_put_varint(at, stamped->freshest.time), stamped->freshest.came_at);
}

sk_last_stamped sk_last_stamped_read(sk_reader *reader)
{
    sk_last_stamped stamped = {.time = sk_read_varint(reader)};
    stamped.newest = sk_read_varint(reader);
    stamped.freshest.time = sk_read_varint(reader);
    stamped.freshest.came_at = sk_read_varint(reader);
    return stamped;
}

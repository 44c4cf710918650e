#include "site/registry/state/absence.h"

#include "base/level.h"
#include "base/numbers.h"
#include "site/registry/state/gateway.h"
#include "site/registry/state/presence_series.h"

static sk_absence absence_of(sk_presence presence, int64_t end)
{
    enum sk_absence_kind kind = presence.state == SK_PRESENCE_LOST      ? SK_ABSENCE_LOST
                                : presence.state == SK_PRESENCE_OFFLINE ? SK_ABSENCE_LEFT
                                                                        : SK_ABSENCE_NONE;
    return (sk_absence){kind, presence.since_ms > INT64_MAX ? 0 : (int64_t)presence.since_ms, end};
}

sk_slice sk_device_find_absence(const sk_tree *table, sk_slice id, sk_absence *present)
{
    sk_device device;
    if (!sk_device_get_in(table, id, &device)) return (sk_slice){0};
    *present = absence_of(sk_presence_in(table, id), INT64_MAX);
    sk_slice via = sk_gateway_in(table, id, &device);
    // An announced gateway has no rights to lose, so its devices are still heard when it is removed or disabled.
    bool depends = device.fields[SK_DEVICE_VIA].size;
    if (!via.size || !sk_device_get_in(table, via, &device)) return depends ? via : (sk_slice){0};
    if (!device.fields[SK_DEVICE_DISABLED].size) return via;
    sk_value disabled;
    if (depends && !present->kind && sk_device_row_get_in(table, SK_DEVICE_KEY(SERVICE, via), &disabled))
        *present = absence_of((sk_presence){.state = SK_PRESENCE_LOST, .since_ms = disabled.meta}, INT64_MAX);
    return (sk_slice){0};
}

static int64_t now_of(const sk_mqtt_change *change)
{
    return (int64_t)change->keyspace->clock_ms + change->totals.wall_offset_ms;
}

void sk_absence_presence_ends(sk_mqtt_change *change, sk_slice id, sk_presence presence)
{
    if (change->totals.level >= SK_LEVEL_6)
        sk_absence_record(change->keyspace, id, absence_of(presence, now_of(change)));
}

void sk_absence_device_comes(sk_mqtt_change *change, sk_slice id)
{
    if (change->totals.level >= SK_LEVEL_6) sk_absence_end_removal(change->keyspace, id, now_of(change));
}

void sk_absence_device_goes(sk_mqtt_change *change, sk_slice id)
{
    if (change->totals.level < SK_LEVEL_6) return;
    sk_absence last = absence_of(sk_presence_of(change->keyspace, id), now_of(change));
    // A goodbye that is followed by the removal was for good, however short the time between them.
    if (last.kind == SK_ABSENCE_LEFT && last.end - last.from < SK_GOODBYE_PATIENCE_MS) last.kind = SK_ABSENCE_LOST;
    sk_absence_record(change->keyspace, id, last);
    sk_absence_record_removal(change->keyspace, id, last.end);
}

// A goodbye keeps the patience that it has used up, or its device's values would hold again. It goes back no further,
// since the step may be longer than its error.
static uint64_t latest_goodbye_ms(uint64_t since_ms, const sk_outage *step)
{
    // If nobody knows since when the site was ahead, `dark` lies at the present.
    bool precedes_error = since_ms < sk_min(step->dark.to_ms, step->now_ms) && step->dark.to_ms != step->now_ms;
    uint64_t age_ms = sk_minus(step->now_ms - (uint64_t)step->step_ms, since_ms);
    return precedes_error ? since_ms : sk_minus(step->now_ms, sk_min(age_ms, SK_GOODBYE_PATIENCE_MS));
}

// A device that is online keeps its time, since its outputs would take a new one for a return.
static void redate(sk_keyspace *keyspace, sk_slice id, uint64_t silence_ms, const sk_outage *step)
{
    sk_presence presence = sk_presence_of(keyspace, id);
    uint64_t latest_ms =
        presence.state == SK_PRESENCE_OFFLINE ? latest_goodbye_ms(presence.since_ms, step) : step->now_ms;
    if (presence.state < SK_PRESENCE_OFFLINE || presence.since_ms <= latest_ms) return;
    bool moves = step->moves_readings && presence.since_ms >= step->dark.to_ms;
    presence.since_ms = sk_min(sk_minus(presence.since_ms, moves ? -(uint64_t)step->step_ms : 0), latest_ms);
    // A leap may have counted as darkness, and a time early in that would be taken for a guess, and moved to its end.
    sk_time_period dark;
    if (sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, presence.since_ms, &dark) &&
        presence.since_ms <= dark.from_ms + SK_GUESS_WAIT_MS)
        presence.since_ms = sk_min(presence.since_ms, dark.from_ms);
    sk_presence_put_row(keyspace, id, presence, silence_ms);
}

void sk_absences_follow_outage(sk_mqtt_change *change, const sk_outage *outage)
{
    if (change->totals.level < SK_LEVEL_6 || outage->kind != SK_OUTAGE_CONFIRMED || outage->step_ms > -SK_STEP_MIN_MS)
        return;
    sk_buffer id = {0};
    sk_value row;
    for (sk_slice next;
         sk_device_row_after(change->keyspace, SK_DEVICE_KEY(PRESENCE, sk_buffer_slice(&id)), &next, &row);) {
        sk_buffer_set(&id, next);
        redate(change->keyspace, sk_buffer_slice(&id), row.meta, outage);
        bool is_lost = sk_presence_of(change->keyspace, sk_buffer_slice(&id)).state == SK_PRESENCE_LOST;
        sk_presence_series_follow(change, sk_buffer_slice(&id), is_lost);
    }
    sk_buffer_deinit(&id);
}

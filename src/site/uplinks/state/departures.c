#include "site/uplinks/state/departures.h"

#include "redis/keyspace/site_time.h"
#include "site/series/state/absences.h"
#include "site/series/state/presence.h"
#include "wire/codec.h"

enum { HEAD = 'u', EPOCH_SIZE = 8 };
enum { LEAD_MS = 10 * 60 * 1000 }; // A time that is further ahead is a wrong date. It decides outcomes.

static sk_slice row_name(sk_buffer *out, sk_slice device)
{
    sk_buffer_append_byte(out, HEAD);
    sk_buffer_append_slice(out, device);
    return sk_buffer_slice(out);
}

static bool get_row(const sk_keyspace *keyspace, sk_slice device, sk_value *out)
{
    sk_buffer name = {0};
    bool found = sk_tree_get(&keyspace->metadata.tables[SK_TABLE_UPLINKS], row_name(&name, device), out);
    sk_buffer_deinit(&name);
    return found;
}

static bool has_epoch(sk_slice epochs, uint64_t epoch)
{
    for (size_t at = 0; at + EPOCH_SIZE <= epochs.size; at += EPOCH_SIZE) {
        if (sk_get_u64(epochs.data + at) == epoch) return true;
    }
    return false;
}

// An absence ends only what lies before it, and a clock may be a little fast.
static uint64_t behind(uint64_t time, uint64_t other, uint64_t now_ms)
{
    return other >= time && other < now_ms + LEAD_MS ? other + 1 : time;
}

void sk_departure_note(sk_keyspace *keyspace, const sk_uplink *uplink, const sk_series *series, bool has_left,
                       uint64_t wall_ms)
{
    sk_slice device = sk_labels_own_device(series->labels);
    sk_value old = {0};
    if (!get_row(keyspace, device, &old) && !has_left) return;
    sk_buffer name = {0}, epochs = {0};
    sk_uplink one;
    for (size_t i = 0; sk_uplink_at(keyspace, i, &one); i++) {
        if (one.epoch == uplink->epoch ? has_left : has_epoch(old.bytes, one.epoch)) sk_write_u64(&epochs, one.epoch);
    }
    uint64_t time = behind(behind(wall_ms, old.meta, wall_ms), series->newest.time, wall_ms);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_UPLINKS, row_name(&name, device), sk_buffer_slice(&epochs), time);
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&epochs);
}

// A selector such as {place!="attic"} goes on sending the device's presence, whose returns must not have the last word.
static uint64_t behind_presence(const sk_keyspace *keyspace, sk_slice device, uint64_t time, uint64_t now_ms)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series presence;
    sk_buffer key = {0};
    sk_presence_append_key(&key, device);
    bool found = sk_series_get(&store, sk_buffer_slice(&key), &presence);
    sk_buffer_deinit(&key);
    return found ? behind(time, presence.newest.time, now_ms) : time;
}

sk_absence sk_departure_of(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice device, uint64_t now_ms)
{
    sk_value row;
    if (!get_row(keyspace, device, &row)) return (sk_absence){0};
    uint64_t time = (uint64_t)sk_absence_true_time(sk_time_record(keyspace), (int64_t)row.meta);
    if (time > now_ms + LEAD_MS) time = sk_outage_latest(keyspace).now_ms; // The site's time has stepped back since.
    if (row.bytes.size) time = behind_presence(keyspace, device, time, now_ms);
    return (sk_absence){SK_ABSENCE_LOST, (int64_t)time,
                        has_epoch(row.bytes, uplink->epoch) ? INT64_MAX : (int64_t)time + 1};
}

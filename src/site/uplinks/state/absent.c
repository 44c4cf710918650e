#include "site/uplinks/state/absent.h"

#include "base/assert.h"
#include "base/numbers.h"
#include "redis/arguments.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/state/table.h"
#include "site/series/state/absences.h"
#include "site/series/state/index.h"
#include "site/series/state/presence.h"
#include "site/series/state/table.h"
#include "site/series/state/value.h"
#include "site/uplinks/state/departures.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/resend.h"
#include "site/uplinks/state/shortcut.h"

// A sender asks every minute, so older absences have gone out before its last ACK. The rest is for a guessed time.
enum { OVERLAP_MS = 60 * 60 * 1000 };
enum { DEVICES_MAX = 128 };            // One call looks at this many devices at most.
enum { RESENT_MS = 24 * 3600 * 1000 }; // For this long after UPLINK RESEND, its period's absences are told again.

typedef struct absence_walk {
    sk_command_call *call;
    const sk_uplink *uplink;
    sk_absence_records records;
    int64_t since_ms;
    size_t count; // The reply has this many devices.
} absence_walk;

static bool was_held(const sk_series *series, int64_t time)
{
    if (time == INT64_MAX) return sk_series_holds_on(series);
    sk_series_value value = sk_series_value_at(&(sk_value_setup){0}, series, (uint64_t)time);
    return value.state != SK_VALUE_NONE && sk_series_pace_ms(NULL, series, value.time, 0) == UINT64_MAX;
}

enum sent_values { SENDS_NONE, SENDS_PACED, SENDS_HELD };

// What the uplink sends of the device, by the pace that its series had shown at `time`. INT64_MAX: by now.
static enum sent_values values_sent(const absence_walk *walk, sk_slice id, int64_t time)
{
    const sk_keyspace *keyspace = walk->call->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_filter filter = {1, {{.name = sk_slice_text("device"), .values = id}}};
    sk_series_search search;
    enum sent_values sent = SENDS_NONE;
    for (sk_series_search_begin(&search, &store, &filter, NULL); sk_series_search_next(&search);) {
        if (!search.matches || sk_labels_are_of_copy(search.series.labels)) continue;
        if (!sk_uplink_selects(keyspace, walk->uplink, search.key, &search.series)) continue;
        if (was_held(&search.series, time)) return SENDS_HELD;
        sent = SENDS_PACED;
    }
    return sent;
}

// Returns when the earliest ongoing absence began, or INT64_MAX if there is none.
static int64_t beginning_of(const sk_reception *reception)
{
    int64_t from = INT64_MAX;
    for (size_t kind = SK_ABSENCE_LEFT; kind < SK_ABSENCE_KINDS; kind++) {
        if (reception->since[kind] != INT64_MIN && reception->since[kind] < from) from = reception->since[kind];
    }
    return from;
}

// Absences that touch become one. Returns how many times it has replied.
static size_t reply_times(const absence_walk *walk, sk_slice id, sk_absence departure)
{
    if (departure.end == INT64_MAX) {
        sk_reply_integer(&walk->call->reply, departure.from);
        return 1;
    }
    sk_buffer labels = {0};
    sk_labels_add(&labels, sk_slice_text("device"), id);
    sk_series_absences absences;
    sk_series_absences_init(&absences, &walk->records, (sk_slice){0}, &(sk_series){.labels = sk_buffer_slice(&labels)},
                            SK_HOLD_CHANGE);
    size_t count = 0;
    bool is_held = false, is_paced = false;
    for (int64_t time = walk->since_ms; time <= walk->records.now_ms;) {
        sk_reception reception = sk_series_reception(&absences, time);
        int64_t began = beginning_of(&reception);
        if (began != INT64_MAX && !is_held && !is_paced) {
            is_held = values_sent(walk, id, INT64_MAX) == SENDS_HELD;
            // The reading that ends an absence may be the one that shows a pace. The receiver still needs that end.
            is_paced = !is_held && values_sent(walk, id, began) != SENDS_HELD;
        }
        if (is_paced) reception = sk_reception_clear();
        if (time < departure.end) {
            sk_reception_limit(&reception, time < departure.from ? departure.from : departure.end);
            if (time >= departure.from) sk_reception_add(&reception, departure.kind, departure.from, true);
        }
        int64_t from = beginning_of(&reception);
        bool is_absent = from != INT64_MAX;
        if (is_absent != count % 2) sk_reply_integer(&walk->call->reply, count++ ? time : from);
        SK_ASSERT(reception.end > time);
        time = reception.end;
    }
    sk_buffer_deinit(&labels);
    return count;
}

// An open departure would end the held values that the uplink still sends, and hide the device's later absences.
static sk_absence departure_to_tell(const absence_walk *walk, sk_slice id)
{
    sk_absence departure = sk_departure_of(walk->call->keyspace, walk->uplink, id, (uint64_t)walk->records.now_ms);
    if (!departure.kind) return departure;
    enum sent_values sent = values_sent(walk, id, INT64_MAX);
    if (sent == SENDS_HELD) departure.end = departure.from + 1;
    return sent == SENDS_NONE && departure.end != INT64_MAX ? (sk_absence){0} : departure;
}

static void reply_device(absence_walk *walk, sk_slice id)
{
    sk_reply *reply = &walk->call->reply;
    size_t begin = reply->out->size;
    sk_buffer key = {0};
    sk_presence_append_key(&key, id);
    sk_reply_array(reply, 3);
    sk_reply_bulk(reply, sk_buffer_slice(&key));
    sk_reply_bulk(reply, id);
    sk_buffer_deinit(&key);
    size_t times = reply->out->size, count = reply_times(walk, id, departure_to_tell(walk, id));
    if (count) {
        sk_reply_insert_head(reply, times, sk_reply_array, count);
        walk->count++;
    } else {
        reply->out->size = begin;
    }
}

// Returns an empty id after the last device. A removed device has only its absences.
static sk_slice device_after(const sk_keyspace *site, sk_slice id)
{
    sk_slice known = {0}, away = sk_absence_device_after(site, id);
    if (!sk_device_row_after(site, SK_DEVICE_KEY(RECORD, id), &known, NULL)) return away;
    return away.size && sk_slice_compare(away, known) < 0 ? away : known;
}

// A series is left out until its samples have gone, since those would end the gap at the receiver. Returns the count.
static size_t reply_unread(sk_command_call *call, const sk_uplink *uplink)
{
    const sk_keyspace *keyspace = call->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_slice key;
    size_t count = 0;
    for (uint64_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_UNREAD, i, &key, &(sk_value){0}); i++) {
        uint64_t since_ms = sk_absence_unread_since(keyspace, key);
        if (!since_ms || !sk_series_get(&store, key, &series) || sk_labels_are_of_copy(series.labels)) continue;
        if (!sk_uplink_selects(keyspace, uplink, key, &series) || sk_uplink_series_waits(keyspace, uplink, key))
            continue;
        sk_reply_bulk(&call->reply, key);
        sk_reply_integer(&call->reply, (int64_t)(since_ms > series.newest.time ? since_ms : series.newest.time + 1));
        count += 2;
    }
    return count;
}

void sk_uplink_reply_absences(sk_command_call *call, const sk_uplink *uplink, uint64_t since_ms, sk_slice after)
{
    sk_machine *home = uplink->maker ? NULL : call->context->site;
    const sk_keyspace *site = home ? sk_keyspace_of(home) : call->keyspace;
    int64_t now_ms = sk_call_wall_ms(call);
    uint64_t told_ms = sk_minus(sk_min(uplink->acknowledged_ms, (uint64_t)now_ms), OVERLAP_MS);
    sk_resend resend;
    if (sk_uplink_last_resend(call->keyspace, uplink, &resend) && (uint64_t)now_ms < resend.said_ms + RESENT_MS)
        told_ms = sk_min(told_ms, resend.period.from);
    if (since_ms < told_ms) since_ms = told_ms;
    absence_walk walk = {call, uplink, sk_absence_records_of(site, NULL, now_ms), (int64_t)since_ms, 0};
    // While readings may still move, the end of the power cut may too.
    sk_outage outage = sk_outage_latest(call->keyspace);
    bool is_settled =
        uplink->kind == SK_UPLINK_SERIES && !sk_outage_may_move_readings(&outage, call->context->clock_ms);
    bool tells = is_settled && sk_uplink_may_know_devices(uplink);
    sk_slice id = tells ? after : (sk_slice){0};
    sk_reply_array(&call->reply, 4);
    size_t begin = call->reply.out->size;
    for (size_t i = 0; tells && i < DEVICES_MAX && (id = device_after(site, id)).size; i++) reply_device(&walk, id);
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, walk.count);
    sk_reply_bulk(&call->reply, id);
    begin = call->reply.out->size;
    size_t unread = is_settled && !id.size ? reply_unread(call, uplink) : 0;
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, unread);
    sk_reply_bulk(&call->reply, sk_uplink_name(uplink));
}

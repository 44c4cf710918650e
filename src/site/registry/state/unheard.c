#include "site/registry/state/unheard.h"

#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/state/publish.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/unfed_entities.h"
#include "site/series/format/origin.h"
#include "site/series/state/index.h"

// The bytes of a row, if it has any.
#define REFUSED  "refused"
#define RETURNED "returned"

bool sk_unheard_get(const sk_keyspace *keyspace, sk_slice id, sk_unheard *out)
{
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(UNHEARD, id), &row)) return false;
    *out = (sk_unheard){row.meta, sk_slice_equal(row.bytes, sk_slice_text(REFUSED)),
                        sk_slice_equal(row.bytes, sk_slice_text(RETURNED))};
    return true;
}

bool sk_device_has_feed(const sk_keyspace *keyspace, sk_slice id)
{
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        if (!entity.fields[SK_ENTITY_PROBLEM].size &&
            sk_entity_next(&entity.items, SK_ENTITY_FEED, &(sk_slice){0}, &(sk_slice){0}))
            return true;
    }
    return false;
}

void sk_unheard_begin(sk_keyspace *keyspace, sk_slice id)
{
    sk_device device;
    if (sk_device_get(keyspace, id, &device) && !device.fields[SK_DEVICE_ADOPTED].size &&
        sk_presence_of(keyspace, id).state == SK_PRESENCE_UNKNOWN)
        sk_device_row_put(keyspace, SK_DEVICE_KEY(UNHEARD, id), (sk_slice){0}, keyspace->clock_ms);
}

void sk_unheard_follow_entities(sk_mqtt_change *change, sk_slice id, bool had_feed)
{
    sk_keyspace *keyspace = change->keyspace;
    if (change->totals.level < SK_LEVEL_6) return;
    if (!sk_device_has_feed(keyspace, id)) sk_device_row_remove(keyspace, SK_DEVICE_KEY(UNHEARD, id));
    else if (!had_feed) sk_unheard_begin(keyspace, id);
}

void sk_unheard_note_refusal(sk_keyspace *keyspace, sk_slice id)
{
    sk_unheard unheard;
    if (sk_unheard_get(keyspace, id, &unheard) && !unheard.has_returned)
        sk_device_row_put(keyspace, SK_DEVICE_KEY(UNHEARD, id), sk_slice_text(REFUSED), unheard.since_ms);
}

static bool has_unheard(const sk_keyspace *keyspace)
{
    return sk_device_row_from(keyspace, SK_DEVICE_ROWS(UNHEARD), &(sk_slice){0}, NULL);
}

// ---- Boot loops ----

bool sk_presence_fits_loop(const sk_keyspace *keyspace, sk_unheard unheard, sk_presence presence, uint64_t now_ms)
{
    if (presence.state != SK_PRESENCE_LOST) return presence.state == SK_PRESENCE_ONLINE;
    if (unheard.has_returned || sk_minus(now_ms, presence.since_ms) < SK_LASTING_MS) return true;
    // An outage gives the device its time anew, unless the loss had lasted before.
    sk_outage outage = sk_outage_latest(keyspace);
    return sk_minus(outage.dark.from_ms, presence.since_ms) < SK_LASTING_MS &&
           sk_minus(now_ms, outage.now_ms) < SK_LASTING_MS;
}

void sk_unheard_follow_presence(sk_mqtt_change *change, sk_slice id, sk_presence old, enum sk_presence_state state)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_unheard unheard;
    if (!sk_unheard_get(keyspace, id, &unheard)) return;
    bool is_connection = state == SK_PRESENCE_ONLINE || state == SK_PRESENCE_LOST;
    uint64_t now_ms = keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms;
    if (is_connection && sk_presence_fits_loop(keyspace, unheard, old, now_ms)) return;
    if (is_connection && old.state == SK_PRESENCE_LOST)
        sk_device_row_put(keyspace, SK_DEVICE_KEY(UNHEARD, id), sk_slice_text(RETURNED), keyspace->clock_ms);
    else sk_device_row_remove(keyspace, SK_DEVICE_KEY(UNHEARD, id));
}

// Only a link gives a series a nesting. Others may be a program's, such as a set-point.
static bool has_readings(const sk_keyspace *keyspace, sk_slice id)
{
    enum { SERIES_MAX = 16 }; // it decides outcomes
    sk_series_store store = sk_series_store_of(keyspace);
    sk_slice keys[SERIES_MAX];
    sk_series series;
    if (sk_device_has_feed(keyspace, id)) return true;
    for (size_t i = 0, count = sk_series_of_device(&store, id, keys, SERIES_MAX).count; i < count; i++) {
        if (sk_series_get(&store, keys[i], &series) && series.nesting) return true;
    }
    return false;
}

bool sk_device_can_loop(const sk_keyspace *keyspace, sk_slice id)
{
    sk_device device;
    return sk_device_get(keyspace, id, &device) && !sk_device_every_s(&device) && !device.fields[SK_DEVICE_TOLD].size &&
           !device.fields[SK_DEVICE_ADOPTED].size && has_readings(keyspace, id);
}

bool sk_device_may_be_looping(const sk_keyspace *keyspace, sk_slice id)
{
    return sk_unheard_get(keyspace, id, &(sk_unheard){0}) && sk_presence_of(keyspace, id).state != SK_PRESENCE_UNKNOWN;
}

void sk_unheard_begin_loop(sk_mqtt_change *change, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    if (change->totals.level < SK_LEVEL_6 || sk_unheard_get(keyspace, id, &(sk_unheard){0}) ||
        !sk_device_can_loop(keyspace, id) || sk_presence_of(keyspace, id).state != SK_PRESENCE_ONLINE)
        return;
    sk_device_row_put(keyspace, SK_DEVICE_KEY(UNHEARD, id), (sk_slice){0}, keyspace->clock_ms);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_DEVICE, .name = id)); // the node with its next connection must time that
}

void sk_unheard_end_loop(sk_keyspace *keyspace, sk_slice id)
{
    if (sk_device_may_be_looping(keyspace, id)) sk_device_row_remove(keyspace, SK_DEVICE_KEY(UNHEARD, id));
}

// ---- Messages ----

// A bridge or a gateway may bring the same retained message again at any time, and an import brings one without a sender.
// A device that connects itself may well repeat its own.
static bool is_live(const sk_keyspace *keyspace, const sk_mqtt_message *message, sk_slice id)
{
    sk_mqtt_retained old;
    if (!message->payload.size) return false;
    if (sk_device_may_be_looping(keyspace, id)) return true;
    if (message->may_be_replay) return false;
    if (!message->retain) return true;
    return sk_mqtt_retained_get(keyspace, NULL, message->topic, &old)
               ? !sk_slice_equal(old.message.payload, message->payload)
               : message->publisher != 0;
}

// Goes on behind the FEED row `feed` to the next one of an unheard device that the message speaks for. Both results are
// borrowed from the table.
static bool find_reader(const sk_keyspace *keyspace, const sk_mqtt_message *message, sk_slice *feed, sk_slice *id)
{
    sk_slice topic = message->topic;
    if (!has_unheard(keyspace)) return false;
    for (sk_slice last = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(FEED, topic, *feed), feed, NULL); last = *id) {
        sk_slice path = *feed;
        sk_text_next(&path, '/', id);
        if (!sk_slice_equal(*id, last) && sk_unheard_get(keyspace, *id, &(sk_unheard){0}) &&
            is_live(keyspace, message, *id))
            return true;
    }
    return false;
}

bool sk_unheard_would_end(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    return find_reader(keyspace, message, &(sk_slice){0}, &(sk_slice){0});
}

void sk_unheard_hear(sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    sk_buffer kept = {0};
    for (sk_slice feed = {0}, id; find_reader(keyspace, message, &feed, &id); keyspace->machine.work++) {
        sk_buffer_set(&kept, feed);
        feed = sk_buffer_slice(&kept);
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(UNHEARD, sk_slice_make(feed.data, id.size)));
    }
    sk_buffer_deinit(&kept);
}

// ---- Samples ----

// An import's samples are older than the device's row, unless their times were read in a wrong zone or unit.
static bool is_since(const sk_keyspace *keyspace, const sk_series_event *event, uint64_t clock_ms)
{
    return sk_minus(event->to, event->wall_ms) <= SK_SERIES_OLD_MS &&
           sk_minus(event->wall_ms, event->to) <= sk_minus(keyspace->clock_ms, clock_ms);
}

// `skein device clear` writes a 0 behind a 1, and does so above all for a sensor that has died.
static bool may_be_clearing(const sk_series_event *event)
{
    sk_series_reader reader;
    sk_sample before;
    sk_series_reader_init(&reader, event->series);
    return event->count == 1 && event->series->newest.value == 0 &&
           sk_series_last_until(&reader, sk_minus(event->to, 1), &before) && before.value == 1;
}

// A link's sample may come from a replay, so its message decides, unless the device connects itself.
void sk_unheard_hear_samples(sk_keyspace *keyspace, const sk_series_event *event)
{
    bool is_linked = event->is_linked || event->kind == SK_SERIES_UNREADABLE;
    if (!is_linked && (event->kind != SK_SERIES_ADDED || event->is_history || !event->level)) return;
    if (event->step_ms || !has_unheard(keyspace)) return;
    sk_slice id = sk_labels_own_device(event->series->labels);
    sk_unheard unheard;
    if (!id.size || id.size > SK_DEVICE_WORD_MAX || !sk_unheard_get(keyspace, id, &unheard)) return;
    if (is_linked) {
        bool is_presence = sk_text_begins(event->key, sk_slice_text(SK_PRESENCE_METRIC "{"));
        if (!is_presence && (unheard.has_returned || !sk_device_has_feed(keyspace, id)))
            sk_unheard_end_loop(keyspace, id);
    } else if (is_since(keyspace, event, unheard.since_ms) &&
               sk_entities_feed(keyspace, id, event->key, false, &keyspace->machine.work) && !may_be_clearing(event)) {
        sk_device_row_remove(keyspace, SK_DEVICE_KEY(UNHEARD, id));
    }
}

#include "site/broker/state/moved.h"

#include "base/level.h"
#include "base/words.h"
#include "redis/keyspace/site_time.h"
#include "site/series/format/batch.h"
#include "site/broker/state/ahead.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/late_will.h"
#include "site/broker/state/publish.h"

typedef struct moved_range {
    uint64_t run, first, last;
} moved_range;

void sk_mqtt_origin_write(sk_buffer *out, const sk_mqtt_origin *origin)
{
    sk_write_varint(out, origin->node);
    sk_write_u64(out, origin->run);
    sk_write_varint(out, origin->skipped);
    sk_buffer_append_slice(out, origin->will);
}

bool sk_mqtt_origin_read(sk_slice bytes, sk_mqtt_origin *out)
{
    sk_reader reader = sk_reader_make(bytes);
    out->node = sk_read_varint(&reader);
    out->run = sk_read_u64(&reader);
    out->skipped = sk_read_varint(&reader);
    out->will = sk_read_bytes(&reader, sk_reader_left(&reader));
    return !reader.bad;
}

static bool read_range(sk_reader *reader, moved_range *out)
{
    out->run = sk_read_u64(reader);
    out->first = sk_read_u64(reader);
    out->last = sk_read_u64(reader);
    return !reader->bad;
}

static void write_range(sk_buffer *out, const moved_range *one)
{
    sk_write_u64(out, one->run);
    sk_write_u64(out, one->first);
    sk_write_u64(out, one->last);
}

static uint64_t first_number(const sk_mqtt_origin *origin, uint64_t number)
{
    return origin->skipped < number ? number - origin->skipped : number;
}

// False: the log has had this number. `first` is above 0, so subtracting 1 cannot wrap.
static bool note_number(sk_mqtt_change *change, const sk_mqtt_origin *origin, uint64_t number)
{
    moved_range grown = {origin->run, first_number(origin, number), number};
    moved_range others[SK_MQTT_MOVED_RANGES - 1];
    size_t count = 0;
    sk_value row;
    if (!sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(MOVED, origin->node), &row)) row = (sk_value){0};
    sk_reader reader = sk_reader_make(row.bytes);
    for (moved_range one; read_range(&reader, &one);) {
        if (one.run == grown.run && one.first <= number && number <= one.last) return false;
        if (one.run == grown.run && one.first - 1 <= grown.last && grown.first - 1 <= one.last) {
            if (one.first < grown.first) grown.first = one.first;
            if (one.last > grown.last) grown.last = one.last;
        } else if (count < SK_MQTT_MOVED_RANGES - 1) {
            others[count++] = one;
        }
    }
    sk_buffer_clear(&change->value);
    write_range(&change->value, &grown);
    for (size_t i = 0; i < count; i++) write_range(&change->value, &others[i]);
    sk_mqtt_put(change, SK_MQTT_KEY1(MOVED, origin->node), sk_buffer_slice(&change->value), 0);
    return true;
}

// Sends a retained message again, to subscribers that keep a topic's state. Links and groups have had the message, or
// will get it.
static void restate(sk_mqtt_change *change, const sk_mqtt_message *message, sk_slice bytes)
{
    uint64_t sequence = ++change->totals.sequence;
    sk_mqtt_tell(change,
                 SK_MQTT_RECORD(EVENT_MESSAGE, .sequence = sequence, .receivers = SK_MQTT_RESTATED, .bytes = bytes));
    sk_mqtt_tell_extension(change, message);
    if (message->qos)
        sk_mqtt_enqueue(change, sk_mqtt_routes_recall(change->keyspace, message->topic, &change->routes), sequence,
                        bytes);
}

// A lone message must stay with its note, which moves only if the site still guesses.
static enum sk_arrival_basis basis_of(const sk_keyspace *keyspace, enum sk_mqtt_record_kind kind)
{
    if (!sk_outage_latest(keyspace).kind) return SK_ARRIVAL_UNTOLD; // as always below level 6
    bool is_guessed = kind == SK_MQTT_STEP_LONE ? !sk_site_time_is_sure(keyspace) : kind == SK_MQTT_STEP_GUESSED;
    return is_guessed ? SK_ARRIVAL_GUESSED : SK_ARRIVAL_SURE;
}

// True: the message has gone ahead. Only its origin is sure to have moved all before it, so only its step forgets them.
static bool catch_up(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_origin *origin, uint64_t number)
{
    if (change->totals.level < SK_LEVEL_6 || !sk_mqtt_ahead_has(change->keyspace, origin->run, number)) return false;
    sk_value mover;
    if (sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(ATTACHMENT, attachment), &mover) &&
        sk_mqtt_value_number(&mover) == origin->node)
        sk_mqtt_ahead_forget(change, origin->run, number);
    return true;
}

static void tell_moved(sk_mqtt_change *change, const sk_mqtt_record *step, sk_mqtt_message message)
{
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(change->keyspace);
    if (!extension || change->totals.level < SK_LEVEL_6) return;
    if (step->kind != SK_MQTT_STEP_RESTATE) message.heard = step->heard;
    if (message.heard > change->totals.sequence) message.heard = 0; // it is no sequence of this log
    extension->moved(change, &message);
}

void sk_mqtt_take_moved(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step)
{
    bool at_level_4 = change->totals.level >= SK_LEVEL_4, is_behind = false;
    sk_mqtt_origin origin = {0};
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(step->bytes, &message)) return;
    if (step->kind == SK_MQTT_STEP_RESTATE) {
        if (at_level_4) restate(change, &message, step->bytes);
    } else {
        if (at_level_4 && step->number && sk_mqtt_origin_read(step->name, &origin)) {
            is_behind = catch_up(change, attachment, &origin, step->number);
            if (!note_number(change, &origin, step->number)) return;
        }
        if (change->totals.level >= SK_LEVEL_6 &&
            sk_mqtt_will_is_superseded(change->keyspace, origin.will, message.topic))
            return;
        if (step->kind == SK_MQTT_STEP_LONE && !is_behind) sk_time_note_unplaced(change->keyspace, message.arrived_ms);
        if (is_behind) sk_mqtt_publish_behind(change, step->bytes, step->heard);
        else sk_mqtt_publish_merged(change, step->bytes, step->heard, (uint8_t)basis_of(change->keyspace, step->kind));
    }
    if (message.retain)
        sk_mqtt_tell(change, &(sk_mqtt_record){is_behind ? SK_MQTT_EVENT_MOVED_BEHIND : SK_MQTT_EVENT_MOVED,
                                               .attachment = attachment, .sequence = change->totals.sequence,
                                               .name = origin.will, .bytes = step->bytes});
    tell_moved(change, step, message);
}

bool sk_mqtt_links_have_had(const sk_keyspace *keyspace, const sk_mqtt_origin *origin, uint64_t number)
{
    sk_value row;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(MOVED, origin->node), &row)) row = (sk_value){0};
    sk_reader reader = sk_reader_make(row.bytes);
    for (moved_range one; read_range(&reader, &one);) {
        if (one.run == origin->run && one.first <= number && number <= one.last) return true;
    }
    return sk_mqtt_ahead_has(keyspace, origin->run, number);
}

void sk_mqtt_take_ahead(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_mqtt_origin origin = {0};
    sk_mqtt_message message;
    if (change->totals.level < SK_LEVEL_6 || !step->name.size || !sk_mqtt_message_read(step->bytes, &message)) return;
    enum sk_mqtt_record_kind kind = (enum sk_mqtt_record_kind)step->name.data[0];
    if (kind == SK_MQTT_STEP_RESTATE) {
        sk_mqtt_tell_extension(change, &message);
    } else {
        if (!step->number || !sk_mqtt_origin_read(sk_text_after(step->name, 1), &origin) ||
            sk_mqtt_links_have_had(keyspace, &origin, step->number))
            return;
        sk_mqtt_ahead_add(change, origin.run, first_number(&origin, step->number), step->number);
        if (sk_mqtt_will_is_superseded(keyspace, origin.will, message.topic)) return;
        if (kind == SK_MQTT_STEP_LONE) sk_time_note_unplaced(keyspace, message.arrived_ms);
        sk_mqtt_publish_ahead(change, step->bytes, step->heard, (uint8_t)basis_of(keyspace, kind));
    }
    if (!message.retain || !sk_mqtt_extension_wants(keyspace, message.topic)) return;
    sk_mqtt_tell(change,
                 SK_MQTT_RECORD(EVENT_MOVED_AHEAD, .attachment = attachment, .sequence = change->totals.sequence,
                                .name = origin.will, .bytes = step->bytes));
}

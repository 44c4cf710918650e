#include "site/broker/state/publish.h"

#include "base/level.h"
#include "base/numbers.h"
#include "mqtt/order_mark.h"
#include "mqtt/topic.h"
#include "site/broker/state/bypassed.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/readings.h"
#include "site/broker/state/waiting.h"
#include "resp/number.h"
#include "site/series/state/excess.h"

// ---- Retained messages ----

static bool read_retained(const sk_value *row, const sk_mqtt_local *local, sk_slice topic, sk_mqtt_retained *out)
{
    if (row->bytes.size < 8) return false;
    *out = (sk_mqtt_retained){.stamp = {row->meta, sk_get_u64(row->bytes.data)},
                              .bytes = sk_slice_make(row->bytes.data + 8, row->bytes.size - 8)};
    sk_value newer;
    if (local && sk_tree_get(&local->overlay, topic, &newer)) {
        const uint8_t *at = newer.bytes.data;
        sk_mqtt_stamp stamp = {sk_get_u64(at), sk_get_u64(at + 8)};
        if (sk_mqtt_stamp_after(stamp, out->stamp))
            *out = (sk_mqtt_retained){.stamp = stamp,
                                      .overlaid = newer.bytes,
                                      .bytes = {at + SK_MQTT_OVERLAY_HEAD, newer.bytes.size - SK_MQTT_OVERLAY_HEAD}};
    }
    return sk_mqtt_message_read(out->bytes, &out->message);
}

static bool read_merged(const sk_value *value, sk_mqtt_retained *out)
{
    *out = (sk_mqtt_retained){.bytes = value->bytes};
    return sk_mqtt_message_read(out->bytes, &out->message) && out->message.payload.size;
}

bool sk_mqtt_retained_get(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_slice topic,
                          sk_mqtt_retained *out)
{
    sk_value row;
    if (sk_mqtt_get(keyspace, SK_MQTT_NAME(RETAINED, topic), &row)) return read_retained(&row, local, topic, out);
    return local && sk_tree_get(&local->merged, topic, &row) && read_merged(&row, out);
}

enum sk_mqtt_walked sk_mqtt_retained_next(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_slice filter,
                                          sk_buffer *from, sk_mqtt_retained *out)
{
    sk_mqtt_scan scan;
    sk_slice start = from->size ? sk_buffer_slice(from) : sk_mqtt_filter_prefix(filter);
    bool is_row = keyspace && sk_mqtt_first(&scan, keyspace, SK_MQTT_NAME(RETAINED, start), 0);
    bool is_merged = false;
    if (local && local->merged.count) {
        sk_slice topic;
        sk_value value;
        sk_tree_cursor cursor;
        sk_tree_seek(&cursor, &local->merged, start);
        is_merged = sk_tree_next(&cursor, &topic, &value) && (!is_row || sk_slice_compare(topic, scan.name) < 0);
        if (is_merged) scan = (sk_mqtt_scan){.name = topic, .value = value};
    }
    if (!is_row && !is_merged) return SK_MQTT_WALK_ENDED;
    if (!sk_mqtt_matches(filter, scan.name))
        return sk_mqtt_filter_seek(filter, scan.name, from) ? SK_MQTT_WALK_PASSED : SK_MQTT_WALK_ENDED;
    sk_buffer_set(from, scan.name);
    sk_buffer_append_byte(from, 0);
    bool found = is_merged ? read_merged(&scan.value, out) : read_retained(&scan.value, local, scan.name, out);
    return found ? SK_MQTT_WALK_FOUND : SK_MQTT_WALK_PASSED;
}

uint64_t sk_mqtt_retained_weight(const sk_mqtt_message *message)
{
    return 2 * (message->topic.size + message->account.size) + message->properties.size + message->payload.size +
           2 * (uint64_t)SK_MQTT_ROW_BYTES;
}

uint64_t sk_mqtt_retained_growth(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    if (!message->payload.size) return 0;
    sk_mqtt_retained old;
    uint64_t weight = sk_mqtt_retained_weight(message);
    if (!sk_mqtt_retained_get(keyspace, NULL, message->topic, &old)) return weight;
    old.message.account = message->account; // whoever replaces a message needs no room for its own name
    return weight > sk_mqtt_retained_weight(&old.message) ? weight - sk_mqtt_retained_weight(&old.message) : 0;
}

bool sk_mqtt_retained_is_full(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, const sk_mqtt_message *message)
{
    return totals->retained_bytes + sk_mqtt_retained_weight(message) > sk_mqtt_bytes_max(keyspace) &&
           sk_mqtt_retained_growth(keyspace, message);
}

uint64_t sk_mqtt_retained_by(const sk_keyspace *keyspace, sk_slice account)
{
    sk_value row;
    return account.size && sk_mqtt_get(keyspace, SK_MQTT_NAME(RETAINER, account), &row) ? row.meta : 0;
}

// The message may be borrowed from the table.
static void charge(sk_mqtt_change *change, const sk_mqtt_message *message, bool adds)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    if (!message->account.size) return;
    sk_slice account = sk_slice_make(memcpy(room, message->account.data, message->account.size), message->account.size);
    uint64_t held = sk_mqtt_retained_by(change->keyspace, account), weight = sk_mqtt_retained_weight(message);
    held = adds ? held + weight : sk_minus(held, weight);
    if (held) sk_mqtt_put(change, SK_MQTT_NAME(RETAINER, account), (sk_slice){0}, held);
    else sk_mqtt_remove(change, SK_MQTT_NAME(RETAINER, account));
}

// An empty payload removes it.
static void retain(sk_mqtt_change *change, sk_mqtt_stamp stamp, const sk_mqtt_message *message, sk_slice bytes)
{
    sk_mqtt_retained old;
    bool had = sk_mqtt_retained_get(change->keyspace, NULL, message->topic, &old), has = message->payload.size;
    if (had) change->totals.retained_bytes -= sk_mqtt_retained_weight(&old.message);
    if (had) charge(change, &old.message, false);
    if (has) charge(change, message, true);
    sk_mqtt_plan(change, SK_MQTT_TASK_RETAINED, message->topic, had ? old.message.expires_ms : 0,
                 has ? message->expires_ms : 0);
    if (!has) {
        sk_mqtt_remove(change, SK_MQTT_NAME(RETAINED, message->topic));
        return;
    }
    sk_buffer_clear(&change->value);
    sk_write_u64(&change->value, stamp.tick);
    sk_buffer_append_slice(&change->value, bytes);
    sk_mqtt_put(change, SK_MQTT_NAME(RETAINED, message->topic), sk_buffer_slice(&change->value), stamp.sequence);
    change->totals.retained_bytes += sk_mqtt_retained_weight(message);
}

void sk_mqtt_retained_rewrite(sk_mqtt_change *change, sk_mqtt_stamp stamp, sk_slice bytes)
{
    sk_mqtt_message message;
    if (sk_mqtt_message_read(bytes, &message)) retain(change, stamp, &message, bytes);
}

void sk_mqtt_retained_save(sk_mqtt_change *change, sk_mqtt_stamp stamp, sk_slice bytes)
{
    sk_mqtt_message message;
    sk_mqtt_retained old;
    if (!sk_mqtt_message_read(bytes, &message) || !message.payload.size) return;
    bool newer =
        sk_mqtt_retained_get(change->keyspace, NULL, message.topic, &old) && sk_mqtt_stamp_after(stamp, old.stamp);
    if (newer) retain(change, stamp, &message, bytes);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_SAVE, .stamp = stamp, .bytes = bytes));
}

void sk_mqtt_retained_fit_will(sk_mqtt_change *change, sk_mqtt_message *will)
{
    enum { STATE_SIZE_MAX = 64 }; // such as "offline", which may always replace "online"; it decides outcomes
    if (!will->retain || change->totals.level < SK_LEVEL_4) return;
    uint64_t growth = sk_mqtt_retained_growth(change->keyspace, will);
    uint64_t bound = sk_mqtt_bytes_max(change->keyspace), used = change->totals.retained_bytes;
    bool within_share = sk_mqtt_retained_by(change->keyspace, will->account) <= sk_account_share(bound, used);
    if (!growth || (within_share && used + growth <= bound / 4 * 5)) return;
    if (growth < sk_mqtt_retained_weight(will) && will->payload.size + will->properties.size <= STATE_SIZE_MAX) return;
    sk_excess_note(change->keyspace, SK_RESOURCE_RETAINED, will->account, will->topic);
    sk_mqtt_retained_remove(change, will->topic);
    will->retain = false;
}

void sk_mqtt_retained_add(sk_mqtt_change *change, sk_slice bytes)
{
    sk_mqtt_message message;
    if (sk_mqtt_message_read(bytes, &message))
        retain(change, (sk_mqtt_stamp){++change->totals.sequence, 0}, &message, bytes);
}

void sk_mqtt_retained_remove(sk_mqtt_change *change, sk_slice topic)
{
    retain(change, (sk_mqtt_stamp){0}, &(sk_mqtt_message){.topic = topic}, (sk_slice){0});
}

// ---- Links below level 4, where a write that cannot be done is dropped ----

// Leaves the reply in change->key.
static void apply_linked(sk_mqtt_change *change, sk_slice command)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_command_context context = {.clock_ms = keyspace->clock_ms,
                                  .wall_offset_ms = change->totals.wall_offset_ms,
                                  .level = SK_LEVEL_3,
                                  .resp = 2,
                                  .is_part = true};
    sk_buffer_clear(&change->key);
    keyspace->machine.ops->apply(&keyspace->machine, &context, command, &change->key);
}

static void add_to_series(sk_mqtt_change *change, uint64_t number, const sk_mqtt_message *message)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, number), &row)) return;
    sk_readings_link link = sk_readings_link_of(sk_mqtt_route_parse(row.bytes), row.meta);
    int64_t now_ms = (int64_t)keyspace->clock_ms + change->totals.wall_offset_ms;
    sk_readings readings;
    bool any = sk_readings_init(&readings, &link, message, now_ms > 0 ? (uint64_t)now_ms : 0), locked = false;
    for (size_t i = 1; any && i < readings.argc; i += 2) locked |= sk_keyspace_is_locked(keyspace, readings.argv[i]);
    keyspace->machine.work += 1 + readings.work;
    change->totals.unread += !readings.is_whole;
    if (any && !locked) {
        sk_buffer_clear(&change->value);
        sk_command_encode(&change->value, readings.argc, readings.argv);
        apply_linked(change, sk_buffer_slice(&change->value));
    }
    change->totals.dropped += any && (locked || !sk_readings_were_stored(sk_buffer_slice(&change->key)));
    sk_readings_deinit(&readings);
}

static void append_to_stream(sk_mqtt_change *change, uint64_t link, const sk_mqtt_message *message)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, link), &row)) return;
    sk_slice key = sk_mqtt_route_parse(row.bytes).name;
    if (sk_keyspace_is_locked(keyspace, key)) {
        change->totals.dropped++;
        return;
    }
    uint8_t length[24];
    const sk_slice argv[] = {sk_slice_text("xadd"),   key,
                             sk_slice_text("maxlen"), {length, sk_number_format(length, (int64_t)row.meta)},
                             sk_slice_text("*"),      sk_slice_text("topic"),
                             message->topic,          sk_slice_text("payload"),
                             message->payload};
    sk_buffer_clear(&change->value);
    sk_command_encode(&change->value, sizeof argv / sizeof *argv, argv);
    apply_linked(change, sk_buffer_slice(&change->value));
    change->totals.dropped += !change->key.size || change->key.data[0] == '-';
}

// ---- Publishing ----

static void follow_link(sk_mqtt_change *change, const sk_mqtt_route *route, const sk_mqtt_message *message,
                        bool is_spooled)
{
    // An origin may have heard of the level before the leader has.
    if (message->arrived_ms && !change->totals.level) change->totals.level = SK_LEVEL_4;
    if (change->totals.level >= SK_LEVEL_4) sk_mqtt_follow_link(change, route, message, is_spooled);
    else if (route->kind == SK_MQTT_ROUTE_STREAM) append_to_stream(change, route->number, message);
    else if (route->kind == SK_MQTT_ROUTE_SERIES) add_to_series(change, route->number, message);
}

static void tell_extension(sk_mqtt_change *change, const sk_mqtt_message *message, bool is_replay)
{
    if (!sk_mqtt_extension_wants(change->keyspace, message->topic)) return;
    sk_write_sized(&change->for_extension, message->topic);
    sk_write_sized(&change->for_extension, message->payload);
    sk_write_u64(&change->for_extension, message->publisher);
    sk_write_sized(&change->for_extension, message->account);
    sk_write_varint(&change->for_extension, message->user);
    sk_write_sized(&change->for_extension, message->properties);
    sk_write_u8(&change->for_extension, is_replay);
}

void sk_mqtt_tell_extension(sk_mqtt_change *change, const sk_mqtt_message *message)
{
    tell_extension(change, message, false);
}

// A bridge has connected again, and brings a retained order that is here already. It may yet have been given anew.
static bool is_replayed(const sk_mqtt_change *change, const sk_mqtt_message *message)
{
    sk_mqtt_retained old;
    return message->retain && message->properties.size && change->totals.level >= SK_LEVEL_6 &&
           sk_order_way_of(message->properties) == SK_WAY_LATE &&
           sk_mqtt_retained_get(change->keyspace, NULL, message->topic, &old) &&
           sk_slice_equal(old.message.payload, message->payload);
}

// ACCEPTED is LOGGED, and owed to its links. CLEARED is LOGGED, and known to bypass no value.
enum publishing { LOGGED, ACCEPTED, CLEARED, MERGED, BEHIND };

static void publish(sk_mqtt_change *change, sk_slice bytes, bool sent_directly, enum publishing way, uint8_t basis)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(bytes, &message)) return;
    if (message.arrived_ms) message.basis = basis;
    message.is_accepted = way == ACCEPTED || (way == MERGED && sk_mqtt_message_is_marked_will(bytes));
    uint64_t sequence = ++change->totals.sequence;
    bool is_replay = is_replayed(change, &message);
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(change->keyspace);
    if (extension) extension->overhear(change->keyspace, &message);
    bool is_logged = way == LOGGED || way == ACCEPTED || way == CLEARED;
    if (is_logged && message.retain && sk_mqtt_topic_valid(message.topic))
        retain(change, (sk_mqtt_stamp){sequence, 0}, &message, bytes);
    sk_mqtt_tell(change,
                 SK_MQTT_RECORD(EVENT_MESSAGE, .sequence = sequence, .receivers = sent_directly, .bytes = bytes));
    if (way == MERGED || (is_logged && !sent_directly)) tell_extension(change, &message, is_replay);
    if (!(message.qos ? change->totals.routes : change->totals.qos0_routes) && !sk_former_ways_exist(change->keyspace))
        return;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(change->keyspace, message.topic, &change->routes);
    if (way != CLEARED && way != BEHIND) sk_bypassed_mark(change, &message, routes);
    if (message.qos) sk_mqtt_enqueue(change, routes, sequence, bytes);
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        if (route->kind == SK_MQTT_ROUTE_GROUP && sk_mqtt_may_copy(change, bytes.size))
            sk_mqtt_enqueue_shared(change, route->number, message.qos, bytes);
        // What was spooled below level 4 has no arrival, and its origin has followed these.
        if (way == MERGED && !message.arrived_ms && sk_link_is_foreign(route->kind)) continue;
        if (way != BEHIND && sk_link_writes(route->kind)) follow_link(change, route, &message, way == MERGED);
    }
    sk_mqtt_make_room_early(change);
}

void sk_mqtt_publish_logged(sk_mqtt_change *change, sk_slice bytes, bool sent_directly)
{
    publish(change, bytes, sent_directly, LOGGED, SK_ARRIVAL_UNTOLD);
}

void sk_mqtt_publish_accepted(sk_mqtt_change *change, sk_slice bytes)
{
    publish(change, bytes, false, ACCEPTED, SK_ARRIVAL_UNTOLD);
}

void sk_mqtt_publish_step(sk_mqtt_change *change, const sk_mqtt_record *step)
{
    bool is_cleared = step->base && step->base == change->totals.routes_version;
    publish(change, step->bytes, false, is_cleared ? CLEARED : LOGGED, SK_ARRIVAL_UNTOLD);
}

static bool find_replaced(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t heard,
                          sk_mqtt_retained *out)
{
    return message->retain && sk_mqtt_retained_get(keyspace, NULL, message->topic, out) && out->stamp.sequence <= heard;
}

bool sk_mqtt_merged_replaces(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t heard)
{
    return find_replaced(keyspace, message, heard, &(sk_mqtt_retained){0});
}

static void replace_retained(sk_mqtt_change *change, const sk_mqtt_message *message, sk_slice bytes, uint64_t heard)
{
    sk_mqtt_retained old;
    if (!find_replaced(change->keyspace, message, heard, &old)) return;
    sk_mqtt_retained_remove(change, message->topic);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_REPLACED, .sequence = old.stamp.sequence, .bytes = bytes));
}

static void publish_merged(sk_mqtt_change *change, sk_slice bytes, uint64_t heard, enum publishing way, uint8_t basis)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(bytes, &message)) return;
    replace_retained(change, &message, bytes, heard);
    publish(change, bytes, true, way, basis);
}

void sk_mqtt_publish_merged(sk_mqtt_change *change, sk_slice bytes, uint64_t heard, uint8_t basis)
{
    publish_merged(change, bytes, heard, MERGED, basis);
}

void sk_mqtt_publish_behind(sk_mqtt_change *change, sk_slice bytes, uint64_t heard)
{
    publish_merged(change, bytes, heard, BEHIND, SK_ARRIVAL_UNTOLD);
}

void sk_mqtt_publish_ahead(sk_mqtt_change *change, sk_slice bytes, uint64_t heard, uint8_t basis)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(bytes, &message)) return;
    if (message.arrived_ms) message.basis = basis;
    message.is_accepted = sk_mqtt_message_is_marked_will(bytes);
    replace_retained(change, &message, bytes, heard);
    tell_extension(change, &message, is_replayed(change, &message));
    sk_mqtt_routes routes = sk_mqtt_routes_recall(change->keyspace, message.topic, &change->routes);
    sk_bypassed_mark(change, &message, routes);
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        if (sk_link_writes(route->kind) && (message.arrived_ms || !sk_link_is_foreign(route->kind)))
            follow_link(change, route, &message, true);
    }
}

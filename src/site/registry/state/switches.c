#include "site/registry/state/switches.h"

#include <math.h>
#include <stdio.h>
#include "base/json_read.h"
#include "base/level.h"
#include "base/words.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/state/publish.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/entity_readings.h"
#include "site/registry/state/last_stop.h"
#include "site/registry/state/motors.h"
#include "site/registry/state/siblings.h"
#include "site/registry/state/zigbee2mqtt.h"
#include "site/registry/state/zigbee_groups.h"
#include "site/series/format/description.h"
#include "site/series/format/text.h"
#include "site/series/state/series.h"
#include "site/series/state/stamps.h"
#include "site/series/state/wrong_date.h"

// These decide outcomes.
enum {
    LOOK_SOON_MS = 1000, // a link gathers the answer for half of that
    LOOK_LATER_MS = 5000,
    SETTLED_MS = 3000, // a device that has had the value already may not answer
    REPEAT_MS = 10000,
    PATIENCE_MS = 120000,   // for a shutter to arrive, or a broken connection to be noticed
    DOOR_MS = 30000,        // after that, whoever wanted a door opened may have left
    SENDS_MAX = 20,         // however often the device comes and goes
    LOOK_SELDOM_MS = 60000, // for a rule's order, once a person's would have expired
    SAMPLES_AT_ONCE = 64,
    AHEAD_MS = 60000, // a later sample is no report, but left by a wrong clock or an import
};

static const double rounding = 0.005; // of a number that a device reports back

#define SAY(why, ...) (void)snprintf(why, SK_ORDER_TEXT_SIZE, __VA_ARGS__)

// ---- Patches ----

// The registry must not hear its own messages.
static bool find(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_entity *out)
{
    if (!sk_entity_get(keyspace, id, key, out)) return false;
    sk_slice topic = out->fields[SK_ENTITY_COMMAND];
    return topic.size && topic.data[0] != '$' && !sk_devices_want(keyspace, topic);
}

// One that has had an order still counts when its entity is gone, so that the next order fails aloud.
bool sk_switch_exists(const sk_keyspace *keyspace, sk_slice id, sk_slice key)
{
    sk_device device;
    if (!sk_entity_key_is_valid(key) || !sk_device_get(keyspace, id, &device) || sk_orders_apply_to(&device))
        return false;
    return find(keyspace, id, key, &(sk_entity){0}) ||
           (sk_orders_are_of_switches(keyspace, id) &&
            sk_device_row_get(keyspace, SK_DEVICE_IN(ORDER, id, key), &(sk_value){0}));
}

sk_slice sk_switch_key(sk_slice name)
{
    return sk_slice_make(name.data + 1, name.size - 2);
}

bool sk_patch_names(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_member_filter *is_meant,
                    sk_buffer *others)
{
    if (patch.size > SK_TWIN_SIZE_MAX || !sk_json_read(patch, &patch) || sk_json_type_of(patch) != SK_JSON_OBJECT)
        return false;
    sk_buffer rest = {0};
    bool names = false;
    sk_buffer_append_byte(&rest, '{');
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        bool is_one = is_meant(keyspace, id, name, value);
        names |= is_one;
        if (is_one) continue;
        if (rest.size > 1) sk_buffer_append_byte(&rest, ',');
        sk_buffer_append_slice(&rest, name);
        sk_buffer_append_byte(&rest, ':');
        sk_buffer_append_slice(&rest, value);
    }
    sk_buffer_append_byte(&rest, '}');
    if (names && others) sk_buffer_append_slice(others, sk_buffer_slice(&rest));
    sk_buffer_deinit(&rest);
    return names;
}

static bool names_switch(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value)
{
    (void)value;
    return sk_switch_exists(keyspace, id, sk_switch_key(name));
}

bool sk_switches_are_named(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_buffer *others)
{
    return sk_device_is_word(id) &&
           (sk_device_row_count(keyspace, SK_DEVICE_GROUP(ENTITY, id)) || sk_orders_are_of_switches(keyspace, id)) &&
           sk_patch_names(keyspace, id, patch, names_switch, others);
}

static void append_limit(sk_buffer *text, const char *words, sk_slice limit)
{
    if (!limit.size || text->size + strlen(words) + limit.size >= SK_ORDER_TEXT_SIZE) return;
    sk_buffer_append_text(text, words);
    sk_buffer_append_slice(text, limit);
}

static void say_words(const sk_entity *entity, const char *value, char why[SK_ORDER_TEXT_SIZE])
{
    sk_buffer text = {0};
    sk_buffer_printf(&text, "it has no command for %s", value);
    size_t begin = text.size;
    for (sk_slice rest = entity->items, word, payload; sk_entity_next(&rest, SK_ENTITY_SEND, &word, &payload);) {
        if (sk_slice_equal(word, sk_slice_text("*"))) word = sk_slice_text("a number");
        if (text.size + word.size + sizeof "; try " > SK_ORDER_TEXT_SIZE) break;
        sk_buffer_append_text(&text, text.size > begin ? ", " : "; try ");
        sk_buffer_append_slice(&text, word);
    }
    append_limit(&text, " from ", sk_entity_item(entity, SK_ENTITY_LOW));
    append_limit(&text, " up to ", sk_entity_item(entity, SK_ENTITY_HIGH));
    *sk_slice_put((uint8_t *)why, sk_buffer_slice(&text)) = 0;
    sk_buffer_deinit(&text);
}

// Appends the message. False: `why` says why there is none.
static bool write_command(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *value, sk_buffer *out,
                          char why[SK_ORDER_TEXT_SIZE])
{
    sk_entity entity;
    sk_device device;
    sk_buffer payload = {0};
    *why = 0;
    if (!sk_device_get(keyspace, id, &device) || device.fields[SK_DEVICE_DISABLED].size) SAY(why, "it is disabled");
    else if (!find(keyspace, id, key, &entity)) SAY(why, "the device no longer has this switch");
    else if (!sk_entity_command(&entity, sk_slice_text(value), &payload)) say_words(&entity, value, why);
    else // it expires, or a stored session would deliver it long after its order has ended
        sk_mqtt_message_write(out, &(sk_mqtt_message){.topic = entity.fields[SK_ENTITY_COMMAND],
                                                      .payload = sk_buffer_slice(&payload),
                                                      .expires_ms = keyspace->clock_ms + REPEAT_MS,
                                                      .qos = 1});
    sk_buffer_deinit(&payload);
    return !*why;
}

bool sk_switch_has_command(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word,
                           char why[SK_ORDER_TEXT_SIZE])
{
    sk_buffer message = {0};
    bool has = write_command(keyspace, id, key, word, &message, why);
    sk_buffer_deinit(&message);
    return has;
}

bool sk_switch_can_send(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word)
{
    return sk_switch_exists(keyspace, id, key) &&
           sk_switch_has_command(keyspace, id, key, word, (char[SK_ORDER_TEXT_SIZE]){0});
}

// ---- What the device has reported ----

// Returns the hash of its key. 0: nothing is stored of the entity in this space. A series that does not exist yet is empty.
static uint64_t find_series(const sk_keyspace *keyspace, const sk_series_store *store, sk_slice id, sk_slice key,
                            sk_series *out, uint64_t *stamp)
{
    sk_buffer name = {0};
    sk_entity entity;
    sk_entity_get(keyspace, id, key, &entity);
    sk_slice items = entity.items;
    bool reports = !entity.fields[SK_ENTITY_PROBLEM].size && sk_entity_is_enabled(keyspace, id, key, &entity) &&
                   sk_entity_next(&items, SK_ENTITY_FEED, &(sk_slice){0}, &(sk_slice){0});
    bool is_own = reports && sk_entity_stored_in(keyspace, id, key, &entity, &name);
    bool exists = reports && sk_series_get(store, sk_buffer_slice(&name), out);
    if (!exists) *out = (sk_series){0};
    *stamp = exists ? sk_stamp_of_newest(keyspace, sk_buffer_slice(&name), out) : 0;
    uint64_t hash = exists || is_own ? sk_switch_series_hash(sk_buffer_slice(&name)) : 0;
    sk_buffer_deinit(&name);
    return hash;
}

static bool shows(const sk_series *series, double sample, const char *value)
{
    sk_description description = sk_description_of(series->description);
    sk_slice word;
    double number;
    bool is_word = sk_state_word(description.words, sample, &word);
    if (is_word && sk_slice_equal_nocase(word, value)) return true;
    return sk_sample_parse(sk_slice_text(value), &number) && fabs(sample - number) <= rounding * fabs(number);
}

static uint64_t latest_report_ms(const sk_mqtt_change *change)
{
    return change->keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms + AHEAD_MS;
}

static bool find_last_report(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_series *series,
                             sk_sample *out)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t wall_ms = keyspace->clock_ms + (uint64_t)change->totals.wall_offset_ms;
    *out = series->newest;
    if (!series->filled) return false;
    if (sk_is_wrong_date(keyspace, out->time)) {
        sk_buffer name = {0};
        sk_entity entity;
        sk_entity_get(keyspace, id, key, &entity);
        sk_entity_stored_in(keyspace, id, key, &entity, &name);
        sk_wrong_date_last(keyspace, sk_buffer_slice(&name), series, wall_ms, out);
        sk_buffer_deinit(&name);
        return true;
    }
    if (out->time <= latest_report_ms(change)) return true;
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    return sk_series_last_until(&reader, latest_report_ms(change), out);
}

// Whether the last report, which has this time, is new although it lies before the one that the order has seen.
static bool has_stepped_back(const sk_keyspace *keyspace, const sk_device_order *order, uint64_t time)
{
    return time && time < order->seen_ms && sk_is_wrong_date(keyspace, order->seen_ms);
}

// Any sample since the command counts, since a relay with a timer may have fallen back already.
// An earlier one that a step back has left ahead may hide a later one, so it confirms no stop. A start is not doubted,
// since one that has failed is given again when a hand or a timer stops the device.
static bool has_followed(const sk_mqtt_change *change, const sk_series *series, sk_sample last, sk_device_order *order,
                         uint64_t now_ms)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_series_reader reader;
    sk_sample sample;
    sk_series_reader_init(&reader, series);
    if (has_stepped_back(keyspace, order, last.time)) order->seen_ms = last.time - 1;
    if (last.time > latest_report_ms(change)) order->seen_ms = last.time; // so it is no answer, now or in its time
    for (int i = 0; i < SAMPLES_AT_ONCE && order->seen_ms < last.time &&
                    sk_series_first_from(&reader, order->seen_ms + 1, &sample);
         i++) {
        if (sk_is_wrong_date(keyspace, sample.time)) sample = last; // it may be older than the command
        if (shows(series, sample.value, order->value)) return true;
        order->is_spent |= order->former && order->former != sk_switch_mark(sample.value);
        order->seen_ms = sample.time;
    }
    bool may_hide_one = last.time == series->newest.time && sk_is_wrong_date(keyspace, last.time);
    if (may_hide_one && sk_word_stops(order->value)) return false;
    return now_ms >= order->sent_ms + SETTLED_MS && shows(series, last.value, order->value);
}

bool sk_switch_is_away(const sk_keyspace *keyspace, sk_slice id)
{
    sk_device device;
    sk_presence presence = sk_presence_of(keyspace, id);
    // One that is lost only by its silence may well hear a command.
    enum sk_presence_state state = presence.overruled ? presence.overruled : presence.state;
    sk_device_get(keyspace, id, &device);
    bool has_never_come =
        state == SK_PRESENCE_UNKNOWN && sk_device_has_credential(&device) && !device.fields[SK_DEVICE_VIA].size;
    // It has said that it is asleep. Other sleepers may be awake, or polled.
    bool is_asleep = state == SK_PRESENCE_SLEEPING && device.fields[SK_DEVICE_TOLD].size &&
                     sk_mqtt_totals_of(keyspace).level >= SK_LEVEL_6;
    return has_never_come || is_asleep || state == SK_PRESENCE_LOST || state == SK_PRESENCE_OFFLINE;
}

// ---- Zigbee groups ----

enum member_state { UNKNOWN, FOLLOWS, LAGS };

// Whether the member shows the word, or has done so since that time of the space's clock.
static enum member_state judge_member(const sk_mqtt_change *change, const sk_zigbee_members *member, uint64_t since_ms)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t offset_ms = (uint64_t)change->totals.wall_offset_ms;
    sk_slice id = sk_buffer_slice(&member->id), key = sk_buffer_slice(&member->key);
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_sample last;
    sk_device_order order = {.seen_ms = since_ms + offset_ms};
    snprintf(order.value, sizeof order.value, "%s", member->word);
    if (!key.size || !find_series(keyspace, &store, id, key, &series, &(uint64_t){0})) return UNKNOWN;
    if (find_last_report(change, id, key, &series, &last) && has_followed(change, &series, last, &order, SETTLED_MS))
        return FOLLOWS;
    // One that is away has an alarm of its own, so only a stop waits for it.
    return sk_switch_is_away(keyspace, id) && !sk_word_stops(member->word) ? UNKNOWN : LAGS;
}

static bool begin_walk(sk_zigbee_members *walk, const sk_mqtt_change *change, sk_slice id, sk_slice key,
                       const char *word, sk_buffer *command)
{
    return change->totals.level >= SK_LEVEL_6 && sk_zigbee_base(change->keyspace, id).size &&
           write_command(change->keyspace, id, key, word, command, (char[SK_ORDER_TEXT_SIZE]){0}) &&
           sk_zigbee_members_begin(walk, change, id, sk_buffer_slice(command), word);
}

// UNKNOWN: the device's own series has to tell, as for any that is no group.
static enum member_state judge_members(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word,
                                       uint64_t since_ms)
{
    sk_buffer command = {0};
    sk_zigbee_members walk = {0};
    size_t counts[LAGS + 1] = {0};
    (void)begin_walk(&walk, change, id, key, word, &command);
    while (sk_zigbee_members_next(&walk, change->keyspace)) counts[judge_member(change, &walk, since_ms)]++;
    sk_zigbee_members_end(&walk);
    sk_buffer_deinit(&command);
    return counts[LAGS] ? LAGS : counts[FOLLOWS] && !counts[UNKNOWN] ? FOLLOWS : UNKNOWN;
}

static bool is_stopped_since(const sk_keyspace *keyspace, const sk_zigbee_members *member, uint64_t since_ms)
{
    sk_device_order own;
    return member->key.size &&
           sk_order_get(keyspace, sk_buffer_slice(&member->id), sk_buffer_slice(&member->key), &own) &&
           own.stopped_ms > since_ms && own.stopped_ms != SK_STOPPED_LONG_AGO_MS;
}

enum sk_switch_members sk_switch_members_of(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *start)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer command = {0};
    sk_zigbee_members walk = {0};
    sk_device_order order;
    sk_order_get(keyspace, id, key, &order);
    bool is_group = begin_walk(&walk, change, id, key, start, &command), lags = false;
    while (!lags && sk_zigbee_members_next(&walk, keyspace))
        lags = judge_member(change, &walk, keyspace->clock_ms) == LAGS &&
               !is_stopped_since(keyspace, &walk, order.given_ms);
    if (is_group) keyspace->machine.work += walk.work;
    sk_zigbee_members_end(&walk);
    sk_buffer_deinit(&command);
    return lags ? SK_MEMBERS_LAG : is_group ? SK_MEMBERS_FOLLOW : SK_MEMBERS_NONE;
}

// The gateway derives no position from the members', so a group of blinds has one only by the multicast. Such a command
// is sent once anyway, and the members still have to confirm it.
static bool needs_multicast(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice message, const char *word)
{
    sk_entity entity;
    sk_zigbee_members walk;
    if (!sk_sample_parse(sk_slice_text(word), &(double){0}) || !sk_entity_get(change->keyspace, id, key, &entity) ||
        !sk_text_is_among(entity.fields[SK_ENTITY_COMPONENT], "cover"))
        return false;
    (void)sk_zigbee_members_begin(&walk, change, id, message, word);
    while (sk_zigbee_members_next(&walk, change->keyspace)) continue;
    sk_zigbee_members_end(&walk);
    return !walk.held;
}

// What is only sent again leaves out the members that a person has stopped since `given_ms`, and those that have
// followed since `sent_ms`. Either may be 0.
static void send_command(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice message, const char *word,
                         uint64_t given_ms, uint64_t sent_ms)
{
    sk_zigbee_members walk = {0};
    sk_buffer bytes = {0};
    if (needs_multicast(change, id, key, message, word) || !sk_zigbee_members_begin(&walk, change, id, message, word))
        sk_mqtt_publish_logged(change, message, false);
    while (sk_zigbee_members_next(&walk, change->keyspace)) {
        if (given_ms && !sk_word_stops(word) && is_stopped_since(change->keyspace, &walk, given_ms)) continue;
        if (sent_ms && judge_member(change, &walk, sent_ms) == FOLLOWS) continue;
        sk_buffer_clear(&bytes);
        sk_mqtt_message_write(&bytes, &walk.message);
        sk_mqtt_publish_logged(change, sk_buffer_slice(&bytes), false);
        sk_last_stop_note(change, sk_buffer_slice(&walk.id), sk_buffer_slice(&walk.key), word);
    }
    sk_last_stop_note(change, id, key, word);
    change->keyspace->machine.work += walk.work;
    sk_zigbee_members_end(&walk);
    sk_buffer_deinit(&bytes);
}

// ---- An order's life ----

// A garage door may have one command for open and closed. Repeating it would undo it.
static bool is_toggle(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *value)
{
    sk_entity entity;
    sk_buffer command = {0};
    size_t count = 0;
    if (find(keyspace, id, key, &entity) && sk_entity_command(&entity, sk_slice_text(value), &command)) {
        for (sk_slice rest = entity.items, word, payload; sk_entity_next(&rest, SK_ENTITY_SEND, &word, &payload);)
            count += sk_slice_equal(payload, sk_buffer_slice(&command));
    }
    sk_buffer_deinit(&command);
    return count > 1;
}

sk_switch_report sk_switch_report_of(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_sample last;
    sk_switch_report report = {.is_toggle = *word && is_toggle(keyspace, id, key, word)};
    report.series = find_series(keyspace, &store, id, key, &series, &report.stamp);
    if (!find_last_report(change, id, key, &series, &last) || isnan(last.value)) return report;
    report.mark = sk_switch_mark(last.value);
    report.time = last.time;
    report.is_ahead = last.time > latest_report_ms(change);
    report.lags = *word && judge_members(change, id, key, word, keyspace->clock_ms) == LAGS;
    report.shows = *word && (shows(&series, last.value, word) || sk_motor_is_stop(change, id, key, word));
    return report;
}

static bool is_unheard(const sk_device_order *order, uint64_t stamp)
{
    return order->stamp && order->stamp == stamp;
}

bool sk_switch_has_answered(const sk_keyspace *keyspace, const sk_switch_report *report, const sk_device_order *order)
{
    bool is_new = report->time > order->seen_ms || has_stepped_back(keyspace, order, report->time);
    return !report->lags && !report->is_ahead && is_new && !is_unheard(order, report->stamp);
}

// Presence can be wrong, and a valve must close all the same. Only a new report shows that such a command has arrived.
static bool try_while_away(const sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_order *order)
{
    uint64_t now_ms = change->keyspace->clock_ms;
    sk_switch_report report = sk_switch_report_of(change, id, key, order->value);
    if (order->writes && report.shows && sk_switch_has_answered(change->keyspace, &report, order)) {
        order->state = SK_ORDER_CONFIRMED;
        *order->why = 0;
        return false;
    }
    if (report.is_toggle || (order->writes && now_ms < order->sent_ms + (uint64_t)2 * REPEAT_MS)) return false;
    order->sent_ms = now_ms;
    order->seen_ms = report.time;
    order->stamp = report.stamp;
    return true;
}

// Moves the order on. True: the command is to be sent.
static bool advance(const sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_order *order)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t now_ms = keyspace->clock_ms;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    uint64_t stamp;
    bool stores = find_series(keyspace, &store, id, key, &series, &stamp), is_out = order->state == SK_ORDER_WRITING;
    sk_sample last;
    bool has_reported = find_last_report(change, id, key, &series, &last);
    bool is_once = sk_motor_is_told_once(change, id, key, order);
    if (is_out && !order->is_spent) order->is_spent = is_once || sk_motor_has_moved(change, id, key, order->sent_ms);
    if (!is_out && sk_motor_is_stop(change, id, key, order->value)) { // whatever presence says
        order->state = SK_ORDER_DELIVERED;
        return true;
    }
    enum member_state members = is_out ? judge_members(change, id, key, order->value, order->sent_ms) : UNKNOWN;
    bool is_shown =
        is_out && has_reported && !is_unheard(order, stamp) && has_followed(change, &series, last, order, now_ms);
    if (is_shown ? members != LAGS : members == FOLLOWS && now_ms >= order->sent_ms + SETTLED_MS) {
        order->state = SK_ORDER_CONFIRMED;
    } else if (!order->is_spent && sk_zigbee_group_forbids(change, id, key, order->value)) {
        order->state = order->is_wished ? SK_ORDER_GIVEN : SK_ORDER_FAILED;
        SAY(order->why, "a repair or a critical rule holds its Zigbee group off; switch or resume the group");
    } else if (!is_out && sk_siblings_hold_back(change, id, key, order)) {
        order->state = order->is_wished ? SK_ORDER_GIVEN : SK_ORDER_FAILED;
        SAY(order->why, "it is stopped for a repair, or a rule holds it: see skein device switch --resume");
    } else if (!is_out && !order->is_wished && now_ms >= order->expires_ms) {
        order->state = SK_ORDER_EXPIRED;
        SAY(order->why, "it was not switched to %s, since the device has stayed away", order->value);
    } else if (sk_switch_is_away(keyspace, id) && !order->is_spent) {
        order->state = SK_ORDER_GIVEN;
        SAY(order->why, "the device is away");
        return order->is_wished && !is_once && try_while_away(change, id, key, order);
    } else if (!is_out) {
        order->state = stores ? SK_ORDER_WRITING : SK_ORDER_DELIVERED;
        order->sent_ms = now_ms;
        order->seen_ms = has_reported ? last.time : 0;
        order->former = has_reported ? sk_switch_mark(last.value) : 0;
        order->stamp = order->is_wished ? stamp : 0;
        order->tries = 0;
        order->is_spent = is_once || is_toggle(keyspace, id, key, order->value);
        return true;
    } else if (now_ms >= order->sent_ms + PATIENCE_MS) {
        order->state = SK_ORDER_FAILED;
        SAY(order->why, "the device was told %s, and has not reported it", order->value);
    } else {
        if (!order->is_wished && now_ms >= order->expires_ms && sk_motor_opens_door(change, id, key, order->value))
            return false;
        // To the end, since a device whose node has died may take a minute to find another, and is never seen away.
        uint64_t pauses = order->tries > 2 ? 2 * (order->tries - 1) : order->tries;
        return !order->is_spent && now_ms >= order->sent_ms + pauses * REPEAT_MS;
    }
    return false;
}

void sk_switch_look(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_order *order)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_buffer message = {0};
    if (!write_command(keyspace, id, key, order->value, &message, order->why)) {
        order->state = SK_ORDER_FAILED;
    } else if (advance(change, id, key, order) && (order->is_wished || order->writes < SENDS_MAX)) {
        bool is_repeat = order->state == SK_ORDER_WRITING && order->tries;
        order->writes++;
        order->tries++;
        send_command(change, id, key, sk_buffer_slice(&message), order->value, is_repeat ? order->given_ms : 0,
                     is_repeat ? order->sent_ms : 0);
    }
    bool is_fresh = order->state == SK_ORDER_WRITING && keyspace->clock_ms < order->sent_ms + LOOK_LATER_MS;
    bool is_old = order->is_wished && order->state == SK_ORDER_GIVEN && keyspace->clock_ms >= order->expires_ms;
    uint64_t pause_ms = is_fresh ? LOOK_SOON_MS : is_old ? LOOK_SELDOM_MS : LOOK_LATER_MS;
    order->look_ms = order->state > SK_ORDER_WRITING ? 0 : keyspace->clock_ms + pause_ms;
    order->is_overdue |= order->is_wished && keyspace->clock_ms >= order->given_ms + PATIENCE_MS;
    if (order->is_overdue && order->look_ms && !*order->why)
        SAY(order->why, "the device has yet to report %s", order->value);
    sk_order_put(change, id, key, order);
    sk_buffer_deinit(&message);
}

void sk_switch_give(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, bool is_wished)
{
    uint64_t now_ms = change->keyspace->clock_ms;
    sk_device_order old, order = {.terms.mode = SK_ORDER_ONCE,
                                  .state = SK_ORDER_GIVEN,
                                  .is_wished = is_wished,
                                  .given_ms = now_ms,
                                  .expires_ms = now_ms + (uint64_t)SK_ORDER_ONCE_WITHIN_S * 1000};
    snprintf(order.value, sizeof order.value, "%s", word);
    bool opens_door = sk_motor_opens_door(change, id, key, word);
    if (opens_door && !is_wished) order.expires_ms = now_ms + DOOR_MS;
    if (sk_switch_can_send(change->keyspace, id, key, word)) sk_motor_end_other_orders(change, id, key, is_wished);
    if (!sk_orders_are_of_switches(change->keyspace, id))
        sk_device_row_put(change->keyspace, SK_DEVICE_KEY(DECLARED, id), (sk_slice){0}, SK_ORDERS_OF_SWITCHES);
    // A wish that is repeated must not put off the alarm of a device that never follows.
    if (sk_order_get(change->keyspace, id, key, &old) && old.look_ms && !old.is_spent &&
        !strcmp(old.value, order.value)) {
        old.tries = 0; // so it is sent at once
        old.is_wished |= is_wished;
        if (opens_door) old.expires_ms = order.expires_ms;
        sk_switch_look(change, id, key, &old);
        if (old.state != SK_ORDER_CONFIRMED) return;
    }
    // Nor must a rule's next order end that alarm.
    order.is_overdue = is_wished && sk_order_alarm_of(&old) == SK_ORDER_ALARM_FAILED;
    order.stopped_ms = old.stopped_ms;
    order.started_ms = old.started_ms;
    sk_switch_look(change, id, key, &order);
}

void sk_switch_repeat(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_buffer message = {0};
    sk_device_order order;
    sk_order_get(change->keyspace, id, key, &order);
    if (write_command(change->keyspace, id, key, word, &message, (char[SK_ORDER_TEXT_SIZE]){0}) &&
        !sk_zigbee_group_forbids(change, id, key, word))
        send_command(change, id, key, sk_buffer_slice(&message), word, order.given_ms, 0);
    sk_buffer_deinit(&message);
}

void sk_switch_disown(sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    sk_device_order order;
    if (!sk_order_get(change->keyspace, id, key, &order) || !order.is_wished) return;
    order.is_wished = false;
    if (sk_motor_opens_door(change, id, key, order.value)) order.expires_ms = order.given_ms + DOOR_MS;
    sk_order_put(change, id, key, &order);
}

void sk_switches_give(sk_mqtt_change *change, sk_slice id, sk_slice patch)
{
    enum { SWITCH_WORK = 32 };
    if (!sk_json_read(patch, &patch)) return;
    sk_device_row_put(change->keyspace, SK_DEVICE_KEY(DECLARED, id), (sk_slice){0}, SK_ORDERS_OF_SWITCHES);
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        if (!sk_switch_exists(change->keyspace, id, sk_switch_key(name))) continue;
        change->keyspace->machine.work += SWITCH_WORK;
        char word[SK_ORDER_VALUE_SIZE];
        sk_switch_word(value, word);
        if (sk_json_type_of(value) == SK_JSON_NULL) sk_order_put(change, id, sk_switch_key(name), NULL);
        else sk_switch_give(change, id, sk_switch_key(name), word, false);
    }
}

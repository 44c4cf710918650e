#include "site/registry/state/zigbee2mqtt.h"

#include "base/calendar.h"
#include "base/json_read.h"
#include "base/json_write.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "resp/number.h"
#include "site/broker/state/readers.h"
#include "site/registry/format/template.h"
#include "site/registry/state/announcement.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/hardware.h"
#include "site/series/state/series.h"
#include "site/series/state/stamps.h"

#define USUAL_BASE  "zigbee2mqtt"
#define BRIDGE_ID   "zigbee2mqtt_bridge" // the stick's address follows
#define STATE_TOPIC "/bridge/state"

enum { INFO_SIZE_MAX = 512 * 1024 }; // it decides outcomes

// ---- Messages ----

static sk_slice member(sk_slice object, const char *name)
{
    return sk_json_member(object, sk_slice_text(name));
}

static bool is(sk_slice value, const char *json)
{
    return sk_slice_equal(value, sk_slice_text(json));
}

static bool has_device_at_qos_0(sk_slice devices)
{
    if (sk_json_type_of(devices) != SK_JSON_OBJECT) return false;
    for (sk_slice own; sk_json_next(&devices, NULL, &own);) {
        if (is(member(own, "qos"), "0")) return true;
    }
    return false;
}

// Zigbee2MQTT publishes all settings, also those that have their defaults.
bool sk_zigbee_settings_read(sk_slice info, sk_zigbee_settings *out)
{
    *out = (sk_zigbee_settings){0};
    if (info.size > INFO_SIZE_MAX || !sk_json_read(info, &info)) return false;
    sk_slice config = member(info, "config"), advanced = member(config, "advanced");
    sk_slice client_id = member(member(config, "mqtt"), "client_id"), last_seen = member(advanced, "last_seen");
    sk_slice qos = member(member(config, "device_options"), "qos"), availability = member(config, "availability");
    out->has[SK_ZIGBEE_CLIENT_ID] = sk_json_type_of(client_id) == SK_JSON_STRING && !is(client_id, "\"\"");
    out->has[SK_ZIGBEE_QOS] = is(qos, "1") || is(qos, "2");
    out->has[SK_ZIGBEE_OWN_QOS] = !has_device_at_qos_0(member(config, "devices"));
    out->has[SK_ZIGBEE_LAST_SEEN] = sk_json_type_of(last_seen) == SK_JSON_STRING && !is(last_seen, "\"disable\"");
    out->has[SK_ZIGBEE_NO_SAVED_STATES] = is(member(advanced, "cache_state_persistent"), "false");
    // Version 1 has no `enabled`: any such section turns it on.
    out->has[SK_ZIGBEE_AVAILABILITY] =
        sk_json_type_of(availability) > SK_JSON_FALSE && !is(member(availability, "enabled"), "false");
    sk_slice homeassistant = member(config, "homeassistant");
    out->has[SK_ZIGBEE_HOMEASSISTANT] = !is(homeassistant, "false") && !is(member(homeassistant, "enabled"), "false");
    out->has[SK_ZIGBEE_STATUS_TOPIC] = true;
    out->status_topic = member(homeassistant, "status_topic");
    return sk_json_type_of(config) == SK_JSON_OBJECT;
}

static void append_status_topic(sk_buffer *out, const sk_zigbee_settings *settings)
{
    if (settings->status_topic.size) sk_json_append_unquoted(out, settings->status_topic);
    else sk_buffer_append_text(out, "homeassistant/status");
}

// An imported message has no sender.
bool sk_zigbee_settings_judge(const sk_keyspace *keyspace, const sk_mqtt_message *info, sk_zigbee_settings *out)
{
    if (!sk_zigbee_settings_read(info->payload, out)) return false;
    sk_buffer topic = {0};
    append_status_topic(&topic, out);
    out->has[SK_ZIGBEE_STATUS_TOPIC] =
        sk_mqtt_topic_valid(sk_buffer_slice(&topic)) &&
        (!sk_mqtt_has_sender(info) || sk_mqtt_sender_may(keyspace, info, SK_TOPIC_READ, sk_buffer_slice(&topic)));
    sk_buffer_deinit(&topic);
    return true;
}

uint64_t sk_zigbee_stamp(sk_slice json)
{
    sk_slice value = member(json, "last_seen");
    sk_date date;
    int64_t time_ms = 0;
    bool is_time =
        sk_json_type_of(value) == SK_JSON_STRING
            ? sk_date_read(sk_slice_make(value.data + 1, value.size - 2), &date) && sk_date_to_ms(&date, &time_ms)
            : sk_number_parse(value, &time_ms);
    return is_time && time_ms > 0 ? (uint64_t)time_ms : 0;
}

// It saves no `linkquality`, so that is null until it has heard the device. Only the device can have told of its battery.
// Most messages are not worth parsing for this.
bool sk_zigbee_is_saved(sk_slice payload)
{
    static const char unheard[] = "\"linkquality\":null";
    return payload.size >= sizeof unheard && memmem(payload.data, payload.size, unheard, strlen(unheard)) &&
           sk_json_read(payload, &payload) && sk_json_type_of(member(payload, "battery")) == SK_JSON_NUMBER;
}

// ---- A device's gateway ----

static bool has_state_suffix(sk_slice topic)
{
    return sk_text_has_suffix(topic, STATE_TOPIC);
}

bool sk_zigbee_is_state_topic(const sk_keyspace *keyspace, sk_slice topic)
{
    return has_state_suffix(topic) && sk_device_row_get(keyspace, SK_DEVICE_KEY(WATCHED, topic), &(sk_value){0});
}

// Empty: none of the device's availability topics is a gateway's.
sk_slice sk_zigbee_state_topic(const sk_keyspace *keyspace, sk_slice id)
{
    sk_device device;
    sk_value row;
    sk_device_get(keyspace, id, &device);
    sk_slice topic = device.fields[SK_DEVICE_WATCHED];
    for (size_t i = 0; topic.size && i < SK_AVAILABILITY_TOPICS_MAX; i++) {
        if (has_state_suffix(topic)) return topic;
        if (!sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, topic, id), &row)) break;
        topic = sk_availability_read(row.bytes).other;
    }
    return (sk_slice){0};
}

static sk_slice base_of(sk_slice state_topic)
{
    if (state_topic.size) state_topic.size -= strlen(STATE_TOPIC);
    return state_topic;
}

sk_slice sk_zigbee_base(const sk_keyspace *keyspace, sk_slice id)
{
    return base_of(sk_zigbee_state_topic(keyspace, id));
}

static bool find_retained(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_slice base, const char *rest,
                          sk_mqtt_retained *out)
{
    if (!base.size) return false;
    sk_buffer topic = {0};
    sk_buffer_set(&topic, base);
    sk_buffer_append_text(&topic, rest);
    bool found = sk_mqtt_retained_get(keyspace, local, sk_buffer_slice(&topic), out);
    sk_buffer_deinit(&topic);
    return found;
}

bool sk_zigbee_find_retained(const sk_keyspace *keyspace, sk_slice id, const char *rest, sk_mqtt_retained *out)
{
    return find_retained(keyspace, NULL, sk_zigbee_base(keyspace, id), rest, out);
}

bool sk_zigbee_changes_list(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    sk_slice topic = message->topic;
    sk_mqtt_retained old;
    return message->retain &&
           (sk_text_has_suffix(topic, "/bridge/devices") || sk_text_has_suffix(topic, "/bridge/groups")) &&
           sk_mqtt_retained_get(keyspace, NULL, topic, &old) && !sk_slice_equal(old.message.payload, message->payload);
}

bool sk_zigbee_is_online(sk_slice word)
{
    return is(word, "{\"state\":\"online\"}") || is(word, "online");
}

bool sk_zigbee_begins_run(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    return sk_zigbee_is_online(message->payload) && sk_zigbee_is_state_topic(keyspace, message->topic);
}

bool sk_zigbee_forgets(const sk_keyspace *keyspace, sk_slice id, uint64_t *scanned)
{
    sk_mqtt_retained info;
    sk_zigbee_settings settings;
    if (!sk_zigbee_find_retained(keyspace, id, "/bridge/info", &info)) return false;
    if (info.message.payload.size <= INFO_SIZE_MAX) *scanned += info.message.payload.size;
    return sk_zigbee_settings_read(info.message.payload, &settings) && settings.has[SK_ZIGBEE_NO_SAVED_STATES];
}

// ---- Dead devices ----

static bool read_timeout(sk_slice section, double *minutes)
{
    return sk_template_number(member(section, "timeout"), minutes) && *minutes > 0;
}

// What follows the first `mark`. Empty: there is none.
static sk_slice behind(sk_slice text, sk_slice mark)
{
    const uint8_t *at = text.size ? memmem(text.data, text.size, mark.data, mark.size) : NULL;
    return at ? sk_text_after(text, (size_t)(at - text.data) + mark.size) : (sk_slice){0};
}

// Empty: it is not listed. The list can have a megabyte, which is too much to parse for each device. But its members
// are sorted by name, and only a device's own address comes before its interview.
static sk_slice behind_address(sk_slice list, sk_slice address)
{
    sk_buffer mark = {0};
    sk_buffer_printf(&mark, "\"%.*s\",\"interview", (int)address.size, (const char *)address.data);
    sk_slice rest = behind(list, sk_buffer_slice(&mark));
    sk_buffer_deinit(&mark);
    return rest;
}

static sk_slice find_power_source(const sk_keyspace *keyspace, sk_slice base, sk_slice address)
{
    sk_mqtt_retained list;
    if (!find_retained(keyspace, NULL, base, "/bridge/devices", &list)) return (sk_slice){0};
    sk_slice rest = behind_address(list.message.payload, address), source = {0};
    rest.size -= behind(rest, sk_slice_text("\"ieee_address\"")).size;
    rest = behind(rest, sk_slice_text("\"power_source\":\""));
    return rest.size && sk_text_next(&rest, '"', &source) ? source : (sk_slice){0};
}

// After a replacement, a device's id has the address of other hardware.
static sk_slice address_of(const sk_keyspace *keyspace, sk_slice id)
{
    sk_slice hardware = id;
    sk_value row;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(HARDWARE, name), &name, &row);) {
        if (sk_slice_equal(row.bytes, id)) hardware = name;
    }
    return sk_text_begins(hardware, sk_slice_text(SK_ZIGBEE_DEVICE_ID))
               ? sk_text_after(hardware, strlen(SK_ZIGBEE_DEVICE_ID))
               : hardware;
}

// The ids of groups and of the gateway itself have no address.
bool sk_zigbee_is_unlisted(const sk_keyspace *keyspace, sk_slice id, uint64_t *scanned)
{
    sk_mqtt_retained list;
    sk_slice address = address_of(keyspace, id);
    if (!sk_text_begins(address, sk_slice_text("0x")) ||
        !sk_zigbee_find_retained(keyspace, id, "/bridge/devices", &list))
        return false;
    *scanned += list.message.payload.size;
    return !behind_address(list.message.payload, address).size;
}

// After its timeout, a device on mains power still waits for its turn to be pinged. Each device before it may be one that
// does not answer, which takes two attempts of ten seconds, and two pauses.
static uint64_t ping_wait_ms(sk_slice devices)
{
    enum { LEAST_MS = 5 * 60 * 1000, TURN_MS = 25 * 1000 };
    uint64_t wait_ms = LEAST_MS;
    if (sk_json_type_of(devices) != SK_JSON_OBJECT) return wait_ms;
    for (sk_slice own; sk_json_next(&devices, NULL, &own);) wait_ms += TURN_MS;
    return wait_ms;
}

// The gateway does not watch a device that has no availability topic of its own.
uint64_t sk_zigbee_timeout_ms(const sk_keyspace *keyspace, sk_slice id)
{
    enum { MINUTES_MAX = 1000 * 1000 };
    sk_mqtt_retained info;
    sk_zigbee_settings settings;
    sk_device device;
    sk_slice json, base = sk_zigbee_base(keyspace, id), address = address_of(keyspace, id);
    if (!sk_device_get(keyspace, id, &device) || has_state_suffix(device.fields[SK_DEVICE_WATCHED]) ||
        !find_retained(keyspace, NULL, base, "/bridge/info", &info) ||
        !sk_zigbee_settings_read(info.message.payload, &settings) || !settings.has[SK_ZIGBEE_LAST_SEEN] ||
        !sk_json_read(info.message.payload, &json))
        return 0;
    sk_slice source = find_power_source(keyspace, base, address);
    bool is_pinged = source.size && !is(source, "Battery") && !is(source, "Unknown");
    sk_slice config = member(json, "config"), own = sk_json_member(member(config, "devices"), address);
    double minutes;
    bool has_timeout = read_timeout(member(own, "availability"), &minutes) ||
                       read_timeout(member(member(config, "device_options"), "availability"), &minutes) ||
                       read_timeout(member(member(config, "availability"), is_pinged ? "active" : "passive"), &minutes);
    if (!has_timeout || minutes >= MINUTES_MAX) return 0;
    return (uint64_t)(minutes * 60000) + (is_pinged ? ping_wait_ms(member(config, "devices")) : 0);
}

sk_zigbee_reading sk_zigbee_last_reading(const sk_keyspace *keyspace, sk_slice id)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_zigbee_reading last = {0};
    sk_buffer name = {0};
    sk_entity entity;
    sk_series series;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        sk_entity_series(&name, id, key, &entity);
        uint64_t stamp_ms = sk_stamp_of_series(keyspace, sk_buffer_slice(&name)).time_ms;
        if (stamp_ms && sk_series_get(&store, sk_buffer_slice(&name), &series) && series.filled &&
            series.newest.time > last.arrival_ms)
            last = (sk_zigbee_reading){stamp_ms, series.newest.time};
    }
    sk_buffer_deinit(&name);
    return last;
}

// ---- States that nobody has announced ----

bool sk_zigbee_is_announced(const sk_keyspace *keyspace, sk_slice topic)
{
    return sk_device_row_from(keyspace, SK_DEVICE_GROUP(FEED, topic), &(sk_slice){0}, NULL);
}

bool sk_zigbee_is_unannounced(const sk_keyspace *keyspace, sk_slice state_topic, const sk_mqtt_message *message)
{
    sk_slice name = message->topic, base = base_of(state_topic), json;
    if (!sk_text_begins(name, base)) return false;
    name = sk_text_after(name, base.size);
    return sk_text_take(&name, "/") && !sk_text_take(&name, "bridge/") && sk_entities_have_topics(keyspace) &&
           !sk_zigbee_is_announced(keyspace, message->topic) && sk_json_read(message->payload, &json) &&
           sk_zigbee_stamp(json);
}

// A device that the gateway lists under this name, and that has no entities here, was left out on purpose.
bool sk_zigbee_is_left_out(const sk_keyspace *keyspace, sk_slice state_topic, sk_slice topic)
{
    sk_mqtt_retained list;
    sk_slice base = base_of(state_topic), address;
    if (!find_retained(keyspace, NULL, base, "/bridge/devices", &list)) return false;
    sk_buffer text = {0};
    sk_buffer_append_text(&text, "\"friendly_name\":");
    sk_json_append_string(&text, sk_text_after(topic, base.size + 1), SK_JSON_SHORTEST);
    sk_buffer_append_text(&text, ",\"ieee_address\":\"");
    sk_slice rest = behind(list.message.payload, sk_buffer_slice(&text));
    bool is_listed = rest.size && sk_text_next(&rest, '"', &address);
    sk_buffer_set(&text, sk_slice_text(SK_ZIGBEE_DEVICE_ID));
    if (is_listed) sk_buffer_append_slice(&text, address);
    (void)sk_hardware_identify(keyspace, &text);
    bool is_read = sk_entity_after(keyspace, sk_buffer_slice(&text), &(sk_slice){0}, &(sk_entity){0});
    sk_buffer_deinit(&text);
    return is_listed && !is_read;
}

// ---- All gateways ----

// Each gateway announces itself as a device. The usual gateway is found even if its owner has removed that device.
static bool next_base(const sk_keyspace *keyspace, sk_slice *id, sk_slice *base)
{
    if (!id->size) {
        *id = sk_slice_text(BRIDGE_ID);
        *base = sk_slice_text(USUAL_BASE);
        if (sk_device_row_get(keyspace, SK_DEVICE_KEY(WATCHED, sk_slice_text(USUAL_BASE STATE_TOPIC)), &(sk_value){0}))
            return true;
    }
    while (sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, *id), id, NULL) &&
           sk_text_begins(*id, sk_slice_text(BRIDGE_ID))) {
        *base = sk_zigbee_base(keyspace, *id);
        if (!is(*base, USUAL_BASE)) return true;
    }
    return false;
}

bool sk_zigbee_next(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_zigbee_walk *walk)
{
    sk_mqtt_retained info;
    for (sk_slice base; next_base(keyspace, &walk->id, &base);) {
        if (!find_retained(keyspace, local, base, "/bridge/info", &info)) continue;
        walk->info = info.message;
        return true;
    }
    return false;
}

bool sk_zigbee_next_state_topic(const sk_keyspace *keyspace, sk_slice *id, sk_buffer *topic)
{
    sk_slice base;
    if (!next_base(keyspace, id, &base)) return false;
    sk_buffer_set(topic, base);
    sk_buffer_append_text(topic, STATE_TOPIC);
    return true;
}

bool sk_zigbee_has_settings(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_slice state_topic)
{
    sk_mqtt_retained info;
    return find_retained(keyspace, local, base_of(state_topic), "/bridge/info", &info) &&
           sk_zigbee_settings_read(info.message.payload, &(sk_zigbee_settings){0});
}

// ---- The greeting ----

// The gateway's settings may have been imported, and then have no sender.
static bool has_spoken(const sk_keyspace *keyspace, sk_slice base, uint64_t publisher)
{
    sk_mqtt_retained said;
    return (find_retained(keyspace, NULL, base, "/bridge/info", &said) && said.message.publisher == publisher) ||
           (find_retained(keyspace, NULL, base, STATE_TOPIC, &said) && said.message.publisher == publisher);
}

// At its very first start, a gateway sends its states and subscribes before it has announced anything.
static bool find_own_base(const sk_keyspace *keyspace, uint64_t publisher, sk_slice *base)
{
    *base = sk_slice_text(USUAL_BASE);
    for (sk_slice id = {0}; !has_spoken(keyspace, *base, publisher);) {
        if (!next_base(keyspace, &id, base)) return false;
    }
    return true;
}

bool sk_zigbee_is_gateway(const sk_keyspace *keyspace, uint64_t publisher)
{
    return find_own_base(keyspace, publisher, &(sk_slice){0});
}

static void append_greeting_topic(const sk_keyspace *keyspace, sk_slice base, sk_buffer *out)
{
    sk_zigbee_settings settings;
    sk_mqtt_retained info;
    if (find_retained(keyspace, NULL, base, "/bridge/info", &info) &&
        sk_zigbee_settings_read(info.message.payload, &settings) && settings.has[SK_ZIGBEE_LAST_SEEN])
        append_status_topic(out, &settings);
}

void sk_zigbee_greeting_topic(const sk_keyspace *keyspace, uint64_t publisher, sk_buffer *out)
{
    sk_slice base;
    if (find_own_base(keyspace, publisher, &base)) append_greeting_topic(keyspace, base, out);
}

void sk_zigbee_greeting_topic_of(const sk_keyspace *keyspace, sk_slice state_topic, sk_buffer *out)
{
    append_greeting_topic(keyspace, base_of(state_topic), out);
}

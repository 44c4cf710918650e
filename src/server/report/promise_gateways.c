#include "server/report/promise_gateways.h"

#include "base/level.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/called.h"
#include "site/registry/state/zigbee2mqtt.h"
#include "site/rules/state/retired.h"
#include "site/series/format/origin.h"
#include "site/series/state/stamps.h"

#define CANNOT_BE_ASKED "cannot be asked for the reports that the site has missed"

static const struct {
    const char *name, *harm, *line, *section, *also;
} advice[SK_ZIGBEE_SETTINGS] = {
    [SK_ZIGBEE_CLIENT_ID] = {"client_id", "can look offline after its machine has lost power", "client_id: zigbee2mqtt",
                             "mqtt", ", with another id for each gateway"},
    [SK_ZIGBEE_QOS] = {"qos", "loses the reports that it sends while a machine dies", "qos: 1", "device_options", ""},
    [SK_ZIGBEE_OWN_QOS] = {"device_qos",
                           "loses the reports of a device that has its own \"qos: 0\" while a machine dies", "qos: 1",
                           "devices", ", in place of each such line"},
    [SK_ZIGBEE_LAST_SEEN] = {"last_seen", CANNOT_BE_ASKED, "last_seen: epoch", "advanced", ""},
    [SK_ZIGBEE_NO_SAVED_STATES] = {"cache_state_persistent",
                                   "can bring back a state from before a crash, or have a report taken for one",
                                   "cache_state_persistent: false", "advanced", ", delete its state.json"},
    [SK_ZIGBEE_AVAILABILITY] = {"availability", "does not say when a device has died", "enabled: true", "availability",
                                ""},
    [SK_ZIGBEE_HOMEASSISTANT] = {"homeassistant", CANNOT_BE_ASKED, "enabled: true", "homeassistant", ""},
    [SK_ZIGBEE_STATUS_TOPIC] = {"status_topic", CANNOT_BE_ASKED ", since its login may not read its status topic",
                                "status_topic: homeassistant/status", "homeassistant",
                                ", see that its login has the right topic=homeassistant/#"},
};

// The recipe of 0.5.0 lacks these settings, so a site that began with it stays well without them (P4).
static void add_setting(unsigned founded_level, const char *name, const char *text, sk_promises *out)
{
    if (founded_level < SK_LEVEL_6) sk_promises_add(out, (sk_promise){SK_PROMISE_ADVICE, name, "", text});
    else sk_promises_add(out, (sk_promise){SK_PROMISE_NOTED, name, "Zigbee2MQTT's settings can lose alarms", text});
}

static void judge_settings(const sk_keyspace *keyspace, const sk_mqtt_local *local, unsigned founded_level,
                           sk_promises *out)
{
    size_t count = 0, lacking[SK_ZIGBEE_SETTINGS] = {0};
    sk_zigbee_settings settings;
    for (sk_zigbee_walk walk = {0}; sk_zigbee_next(keyspace, local, &walk);) {
        if (!sk_zigbee_settings_judge(keyspace, &walk.info, &settings)) continue;
        count++;
        for (size_t i = 0; i < SK_ZIGBEE_SETTINGS; i++) lacking[i] += !settings.has[i];
    }
    for (size_t i = 0; i < SK_ZIGBEE_SETTINGS; i++) {
        if (!lacking[i]) continue;
        const char *which = count > 1 ? sk_promises_print(out, " (%zu of %zu)", lacking[i], count) : "";
        const char *text = sk_promises_print(
            out, "Zigbee2MQTT%s %s: stop it, put \"%s\" under \"%s:\" in its configuration.yaml%s, and start it", which,
            advice[i].harm, advice[i].line, advice[i].section, advice[i].also);
        add_setting(founded_level, sk_promises_print(out, "gateways/%s", advice[i].name), text, out);
    }
}

// Without its settings, the site does not ask a gateway for its states. One that retains nothing shows that by its "online".
static void judge_retention(const sk_keyspace *keyspace, const sk_mqtt_local *local, unsigned founded_level,
                            sk_promises *out)
{
    bool is_unretained = false, is_unknown = false;
    sk_buffer topic = {0};
    sk_mqtt_retained state;
    for (sk_slice id = {0}; sk_zigbee_next_state_topic(keyspace, &id, &topic);) {
        sk_slice name = sk_buffer_slice(&topic);
        if (!sk_zigbee_is_online(sk_availability_last_word(keyspace, name))) continue;
        is_unretained |=
            !(sk_mqtt_retained_get(keyspace, local, name, &state) && sk_zigbee_is_online(state.message.payload));
        is_unknown |= !sk_zigbee_has_settings(keyspace, local, name);
    }
    sk_buffer_deinit(&topic);
    if (is_unretained)
        add_setting(founded_level, "gateways/force_disable_retain",
                    "Zigbee2MQTT retains nothing, so the site does not know its settings: "
                    "stop it, take \"force_disable_retain\" out of its configuration.yaml, and start it",
                    out);
    else if (is_unknown)
        add_setting(founded_level, "gateways/settings",
                    "Zigbee2MQTT " CANNOT_BE_ASKED ", since its settings are no longer retained: restart it", out);
}

void sk_promises_judge_gateways(const sk_keyspace *keyspace, const sk_mqtt_local *local, unsigned founded_level,
                                sk_promises *out)
{
    if (!keyspace) return;
    judge_settings(keyspace, local, founded_level, out);
    judge_retention(keyspace, local, founded_level, out);
}

static void add_held_dangers(const sk_keyspace *keyspace, sk_promises *out)
{
    sk_series series;
    sk_slice key;
    for (uint64_t i = 0; sk_stamp_held_at(keyspace, i, &key); i++) {
        sk_series_store store = sk_series_store_of(keyspace);
        if (!sk_series_get(&store, key, &series) || series.newest.value == 0 ||
            sk_series_retired_since(keyspace, key, &series))
            continue;
        sk_slice id = sk_labels_own_device(series.labels), name = sk_device_called_in(keyspace, id);
        const char *text =
            sk_promises_print(out,
                              "%.*s: its all-clear may be an old state, since Zigbee2MQTT has reconnected. So its "
                              "alarm stays. Look, and if "
                              "the danger is over, say skein device clear %.*s",
                              (int)name.size, (const char *)name.data, (int)id.size, (const char *)id.data);
        sk_promises_add(
            out, (sk_promise){SK_PROMISE_BROKEN,
                              sk_promises_print(out, "gateways/held/%.*s", (int)key.size, (const char *)key.data),
                              "An all-clear is in doubt", text});
    }
}

static void add_old_files(const sk_keyspace *keyspace, sk_promises *out)
{
    sk_buffer topic = {0};
    for (sk_slice id = {0}; sk_zigbee_next_state_topic(keyspace, &id, &topic);) {
        if (!sk_availability_has_old_file(keyspace, sk_buffer_slice(&topic))) continue;
        const char *name =
            sk_promises_print(out, "gateways/state_file/%.*s", (int)topic.size, (const char *)topic.data);
        sk_promises_add(out, (sk_promise){SK_PROMISE_BROKEN, name, "Zigbee2MQTT sends old states",
                                          "Zigbee2MQTT sends old states as if they were new: stop it, delete the file "
                                          "state.json beside its configuration.yaml, and start it"});
    }
    sk_buffer_deinit(&topic);
}

static void add_unannounced(const sk_keyspace *keyspace, sk_promises *out)
{
    sk_buffer topic = {0};
    for (sk_slice id = {0}; sk_zigbee_next_state_topic(keyspace, &id, &topic);) {
        sk_slice unread = sk_availability_unannounced(keyspace, sk_buffer_slice(&topic));
        if (!unread.size) continue;
        const char *name =
            sk_promises_print(out, "gateways/unannounced/%.*s", (int)topic.size, (const char *)topic.data);
        const char *text = sk_promises_print(
            out,
            "Zigbee2MQTT has not announced the device that reports on %.*s, so no rule sees its readings. It was "
            "probably renamed or paired while the site was away. Look at the device, and restart Zigbee2MQTT",
            (int)unread.size, (const char *)unread.data);
        sk_promises_add(out, (sk_promise){SK_PROMISE_BROKEN, name, "A Zigbee device is not read", text});
    }
    sk_buffer_deinit(&topic);
}

void sk_promises_add_gateway_alarms(const sk_keyspace *keyspace, sk_promises *out)
{
    if (!keyspace) return;
    add_held_dangers(keyspace, out);
    add_old_files(keyspace, out);
    add_unannounced(keyspace, out);
}

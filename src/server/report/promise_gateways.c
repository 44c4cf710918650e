#include "server/report/promise_gateways.h"

#include "site/registry/state/zigbee2mqtt.h"

static const struct {
    const char *name, *harm, *line, *section, *also;
} advice[SK_ZIGBEE_SETTINGS] = {
    [SK_ZIGBEE_CLIENT_ID] = {"client_id", "can look offline after its machine has lost power", "client_id: zigbee2mqtt",
                             "mqtt", ", with another id for each gateway"},
    [SK_ZIGBEE_QOS] = {"qos", "loses the reports that it sends while a machine dies", "qos: 1", "device_options", ""},
    [SK_ZIGBEE_LAST_SEEN] = {"last_seen", "cannot be asked for the reports that the site has missed",
                             "last_seen: epoch", "advanced", ""},
    [SK_ZIGBEE_NO_SAVED_STATES] = {"cache_state_persistent",
                                   "can end an alarm with a state from before a crash, or have a report taken for one",
                                   "cache_state_persistent: false", "advanced", ", delete its state.json"},
    [SK_ZIGBEE_AVAILABILITY] = {"availability", "does not say when a device has died", "enabled: true", "availability",
                                ""},
};

void sk_promises_judge_gateways(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_promises *out)
{
    size_t count = 0, lacking[SK_ZIGBEE_SETTINGS] = {0};
    sk_zigbee_settings settings;
    for (sk_zigbee_walk walk = {0}; keyspace && sk_zigbee_next(keyspace, local, &walk);) {
        if (!sk_zigbee_settings_read(walk.info.payload, &settings)) continue;
        count++;
        for (size_t i = 0; i < SK_ZIGBEE_SETTINGS; i++) lacking[i] += !settings.has[i];
    }
    for (size_t i = 0; i < SK_ZIGBEE_SETTINGS; i++) {
        if (!lacking[i]) continue;
        const char *which = count > 1 ? sk_promises_print(out, " (%zu of %zu)", lacking[i], count) : "";
        const char *text = sk_promises_print(
            out, "Zigbee2MQTT%s %s: stop it, put \"%s\" under \"%s:\" in its configuration.yaml%s, and start it", which,
            advice[i].harm, advice[i].line, advice[i].section, advice[i].also);
        sk_promises_add(out, (sk_promise){SK_PROMISE_NOTED, sk_promises_print(out, "gateways/%s", advice[i].name),
                                          "Zigbee2MQTT's settings can lose alarms", text});
    }
}

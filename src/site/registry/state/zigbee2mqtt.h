// What the site knows of Zigbee2MQTT beyond its announcements. That gateway keeps its devices' states. It drops what it
// cannot send, and repeats all states half a minute after it has read Home Assistant's greeting. Below its base topic:
//
//     BASE/bridge/state   retained: "online" after each connection. Every device has it among its availability topics
//     BASE/bridge/info    retained: its settings
//     BASE/bridge/devices retained: a list of its devices
//     BASE/bridge/groups  retained: a list of its groups, with their members
//     BASE/NAME           a device's whole state. `last_seen` in it is its stamp (site/series/state/stamps.h)
#ifndef SK_SITE_REGISTRY_STATE_ZIGBEE2MQTT_H
#define SK_SITE_REGISTRY_STATE_ZIGBEE2MQTT_H

#include "site/broker/state/publish.h"
#include "site/registry/state/table.h"

#define SK_ZIGBEE_DEVICE_ID "zigbee2mqtt_" // the device's address follows

// The gateway begins to repeat its states after half a minute, and sends one at a time. This decides outcomes.
enum { SK_ZIGBEE_REPEATS_MS = 5 * 60 * 1000 };

// The settings without which alarms are lost.
enum sk_zigbee_setting {
    SK_ZIGBEE_CLIENT_ID,
    SK_ZIGBEE_QOS,
    SK_ZIGBEE_OWN_QOS, // no device has a lower QoS of its own
    SK_ZIGBEE_LAST_SEEN,
    SK_ZIGBEE_NO_SAVED_STATES,
    SK_ZIGBEE_AVAILABILITY,
    SK_ZIGBEE_HOMEASSISTANT, // without this, the gateway awaits no greeting
    SK_ZIGBEE_STATUS_TOPIC,  // its login may read the greeting; only sk_zigbee_settings_judge finds fault with that
    SK_ZIGBEE_SETTINGS
};

typedef struct sk_zigbee_settings {
    bool has[SK_ZIGBEE_SETTINGS];
    sk_slice status_topic; // where it awaits the greeting: a JSON value, borrowed from the message
} sk_zigbee_settings;

bool sk_zigbee_settings_read(sk_slice info, sk_zigbee_settings *out); // false: that message has no settings

// The same for a gateway's own message, whose sender's rights count too.
bool sk_zigbee_settings_judge(const sk_keyspace *keyspace, const sk_mqtt_message *info, sk_zigbee_settings *out);

// A walk over the gateways that have devices here. Begin with zeros; the results are borrowed from the tables.
// `local` may be NULL.
typedef struct sk_zigbee_walk {
    sk_slice id;
    sk_mqtt_message info;
} sk_zigbee_walk;

bool sk_zigbee_next(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_zigbee_walk *walk);

// The same walk, also over those whose settings are not retained. Begin with an empty id.
bool sk_zigbee_next_state_topic(const sk_keyspace *keyspace, sk_slice *id, sk_buffer *topic);
bool sk_zigbee_is_online(sk_slice word); // `word` is the payload of a state topic
bool sk_zigbee_has_settings(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_slice state_topic);

bool sk_zigbee_is_gateway(const sk_keyspace *keyspace, uint64_t publisher); // by what this client has retained
// If this client is a gateway that stamps its states, this appends the topic on which it awaits the greeting.
void sk_zigbee_greeting_topic(const sk_keyspace *keyspace, uint64_t publisher, sk_buffer *out);
void sk_zigbee_greeting_topic_of(const sk_keyspace *keyspace, sk_slice state_topic, sk_buffer *out); // of that gateway

// Whether a message of the gateway with this state topic is a device's state that no entity reads.
bool sk_zigbee_is_unannounced(const sk_keyspace *keyspace, sk_slice state_topic, const sk_mqtt_message *message);
bool sk_zigbee_is_left_out(const sk_keyspace *keyspace, sk_slice state_topic, sk_slice topic); // of such a message

// Whether a gateway retains another list of its devices or groups. Entries read those, so it cannot wait for the minute
// that other changes at QoS 0 do.
bool sk_zigbee_changes_list(const sk_keyspace *keyspace, const sk_mqtt_message *message);

// For a node that looks for dead devices (site/registry/node/deadlines.h).
typedef struct sk_zigbee_reading {
    uint64_t stamp_ms, arrival_ms; // by the gateway's clock, and by the site's
} sk_zigbee_reading;

bool sk_zigbee_is_saved(sk_slice payload); // true: this state is certainly from before the gateway's start
bool sk_zigbee_is_state_topic(const sk_keyspace *keyspace, sk_slice topic); // of a gateway that has devices here
sk_slice sk_zigbee_state_topic(const sk_keyspace *keyspace, sk_slice id);   // of its gateway; borrowed from the table
sk_zigbee_reading sk_zigbee_last_reading(const sk_keyspace *keyspace, sk_slice id); // zeroed: none has a stamp
// After what silence the gateway has given the device up. 0: it never does, or does not tell whenever it hears it.
uint64_t sk_zigbee_timeout_ms(const sk_keyspace *keyspace, sk_slice id);

// These decide outcomes, from level 6 on.
uint64_t sk_zigbee_stamp(sk_slice json); // in milliseconds since 1970; 0: the message has none
bool sk_zigbee_begins_run(const sk_keyspace *keyspace, const sk_mqtt_message *message); // it is a gateway's "online"
bool sk_zigbee_is_announced(const sk_keyspace *keyspace, sk_slice topic);               // an entity has this topic
// Whether the device's gateway begins each run without states. It adds the bytes that it has read to `scanned`.
bool sk_zigbee_forgets(const sk_keyspace *keyspace, sk_slice id, uint64_t *scanned);
// Whether the gateway's list of devices lacks this one. It adds to `scanned` too.
bool sk_zigbee_is_unlisted(const sk_keyspace *keyspace, sk_slice id, uint64_t *scanned);
// The base topic of the device's gateway, or nothing, and a message below that. Both are borrowed from the tables.
sk_slice sk_zigbee_base(const sk_keyspace *keyspace, sk_slice id);
bool sk_zigbee_find_retained(const sk_keyspace *keyspace, sk_slice id, const char *rest, sk_mqtt_retained *out);

#endif

// What the site knows of Zigbee2MQTT beyond its announcements. That gateway keeps its devices' states. It drops what it
// cannot send, and repeats all states half a minute after it has read Home Assistant's greeting. Below its base topic:
//
//     BASE/bridge/state   retained: "online" after each connection. Every device has it among its availability topics
//     BASE/bridge/info    retained: its settings
//     BASE/bridge/devices retained: a list of its devices
//     BASE/NAME           a device's whole state. `last_seen` in it is its stamp (site/series/state/stamps.h)
#ifndef SK_SITE_REGISTRY_STATE_ZIGBEE2MQTT_H
#define SK_SITE_REGISTRY_STATE_ZIGBEE2MQTT_H

#include "site/broker/state/publish.h"
#include "site/registry/state/table.h"

// The settings without which alarms are lost.
enum sk_zigbee_setting {
    SK_ZIGBEE_CLIENT_ID,
    SK_ZIGBEE_QOS,
    SK_ZIGBEE_LAST_SEEN,
    SK_ZIGBEE_NO_SAVED_STATES,
    SK_ZIGBEE_AVAILABILITY,
    SK_ZIGBEE_SETTINGS
};

typedef struct sk_zigbee_settings {
    bool has[SK_ZIGBEE_SETTINGS];
    sk_slice status_topic; // where it awaits the greeting: a JSON value, borrowed from the message
} sk_zigbee_settings;

bool sk_zigbee_settings_read(sk_slice info, sk_zigbee_settings *out); // false: that message has no settings

// A walk over the gateways that have devices here. Begin with zeros; the results are borrowed from the tables.
// `local` may be NULL.
typedef struct sk_zigbee_walk {
    sk_slice id;
    sk_mqtt_message info;
} sk_zigbee_walk;

bool sk_zigbee_next(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_zigbee_walk *walk);

// If this client is a gateway that stamps its states, this appends the topic on which it awaits the greeting.
void sk_zigbee_greeting_topic(const sk_keyspace *keyspace, uint64_t publisher, sk_buffer *out);

// It says "offline" only once, even if it has no connection then. But it goes on repeating that device's state. This
// finds the online device of such a message: one whose stamp the site has had for longer than the gateway's timeout.
// It is for a node, and `id` is borrowed from the table.
bool sk_zigbee_has_given_up(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t now_ms, sk_slice *id);
bool sk_zigbee_may_be_stamped(sk_slice payload); // a quick look, which spares other messages that search

// These decide outcomes, from level 6 on.
uint64_t sk_zigbee_stamp(sk_slice json); // in milliseconds since 1970; 0: the message has none
// A number that rises whenever the device's gateway says "online". 0: it has none, or that is not its last word.
uint64_t sk_zigbee_run(const sk_keyspace *keyspace, sk_slice id);
// Whether that gateway begins each run without states. It adds the bytes that it has read to `scanned`.
bool sk_zigbee_forgets(const sk_keyspace *keyspace, sk_slice id, uint64_t *scanned);

#endif

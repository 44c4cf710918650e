// What the files of a relay (relay.h) share.
#ifndef SK_CLI_BRIDGE_WORK_H
#define SK_CLI_BRIDGE_WORK_H

#include "cli/bridge/relay.h"
#include "cli/bridge/suspect.h"
#include "client/mqtt.h"

#define SK_RELAY_ANSWER_TIME (20 * SK_S)

// What the other broker has turned out not to take in a CONNECT.
enum sk_relay_concession {
    SK_RELAY_NO_MARK = 1, // Mosquitto's mark of a bridge
    SK_RELAY_NO_RETAIN = 2,
    SK_RELAY_NO_QOS = 4, // in its will
    SK_RELAY_NO_WILL = 8,
};

typedef struct sk_bridging {
    const sk_bridge *bridge;
    sk_connector *connector;
    sk_endpoint endpoints[2], node_endpoint;
    sk_mqtt_remote ends[2];
    sk_remote node;
    char ids[2][SK_RELAY_ID_SIZE];
    bool local_is_new; // its session was not there, and the other broker has not been told
    bool lacks_keys;   // its user may not read them, and each attempt would be logged as a refusal
    bool is_losing;    // it has left a message out since the last that crossed
    unsigned concessions;
    uint16_t local_receive_max;
    sk_suspect suspect;
    uint64_t left_out; // messages
    char problem[2 * SK_REMOTE_PROBLEM_MAX], told[2 * SK_REMOTE_PROBLEM_MAX];
} sk_bridging;

static inline sk_mqtt_version sk_relay_version(const sk_bridging *job, int side)
{
    return side == SK_BRIDGE_LOCAL ? SK_MQTT_5 : job->bridge->version;
}

// ---- relay.c ----

void sk_relay_log(const sk_bridging *job, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool sk_relay_fail(sk_bridging *job, const char *format, ...) __attribute__((format(printf, 2, 3))); // returns false

// ---- ends.c. False: see `problem`, and nothing is open ----

// The cluster queues from now on, even if the other broker has never been reached. Chooses the ids.
bool sk_relay_begin_session(sk_bridging *job);
bool sk_relay_open_local(sk_bridging *job, uint16_t window);
bool sk_relay_open_far(sk_bridging *job, bool is_test); // tries each address
void sk_relay_tell(sk_bridging *job, int side, const char *state);
bool sk_relay_may_retain(const sk_bridging *job, int side);

enum sk_relay_retained { SK_RELAY_NONE_RETAINED, SK_RELAY_OWN_RETAINED, SK_RELAY_ALL_RETAINED };

// A SUBSCRIBE for each `topic` line that goes from that side. ALL: only for those that go both ways, and without No
// Local, so that also those retained messages come that the bridge has brought. Returns how many.
size_t sk_relay_subscribe(sk_bridging *job, int side, uint8_t qos_max, enum sk_relay_retained retained);
const sk_bridge_topic *sk_relay_subscribed(const sk_bridging *job, uint16_t packet_id); // NULL: it is no such id

// ---- cross.c ----

enum sk_relay_ending {
    SK_RELAY_FAILED,
    SK_RELAY_BROKE,   // after it had carried something, or had lasted
    SK_RELAY_REPLANS, // both connections are sound, but the next are to be different
    SK_RELAY_RETRIES, // likewise, and the rejected messages are to be sent again first
};

enum sk_relay_ending sk_relay_cross(sk_bridging *job); // while both ends are open

// ---- notes.c ----

// Sets the remote id to the one in its key, or else stores a new one. `had_session`: it has run before, without a key.
bool sk_relay_choose_id(sk_bridging *job, bool had_session);
// `message` has the other broker's topic. False: it could not be kept.
bool sk_relay_set_aside(sk_bridging *job, const sk_mqtt_publish *message, const char *why);
bool sk_relay_is_asked_to_retry(sk_bridging *job);
void sk_relay_retry(sk_bridging *job); // while neither end is open

#endif

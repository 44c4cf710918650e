// What the files of a relay (relay.h) share.
#ifndef SK_CONNECTORS_BRIDGE_WORK_H
#define SK_CONNECTORS_BRIDGE_WORK_H

#include "connectors/bridge/suspect.h"
#include "connectors/runner/connector.h"
#include "import/mosquitto/bridges.h"
#include "client/mqtt.h"

#define SK_RELAY_ANSWER_TIME (20 * SK_S)

enum { SK_RELAY_ID_SIZE = SK_BRIDGE_ID_MAX + 32 };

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
    unsigned concessions;
    uint16_t local_receive_max;
    sk_suspect suspect;
    sk_ns heard_at;    // 0, or when this connection last heard the other broker, once it was running
    uint64_t left_out; // messages
    sk_ns lost_at;     // 0, or when the last of QoS 1 or 2 was left out and not kept
    char loss[128];    // why
    char problem[2 * SK_REMOTE_PROBLEM_MAX], told[2 * SK_REMOTE_PROBLEM_MAX];
} sk_bridging;

static inline sk_mqtt_version sk_relay_version(const sk_bridging *job, int side)
{
    return side == SK_BRIDGE_LOCAL ? SK_MQTT_5 : job->bridge->version;
}

// Its client id in the cluster; or with REMOTE, the id in the topic of its state there.
void sk_relay_usual_id(const sk_bridge *bridge, enum sk_bridge_side side, char out[SK_RELAY_ID_SIZE]);
void sk_relay_log(const sk_bridging *job, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool sk_relay_fail(sk_bridging *job, const char *format, ...) __attribute__((format(printf, 2, 3))); // returns false

#endif

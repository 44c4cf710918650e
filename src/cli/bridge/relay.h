// One bridge at work: a client of both brokers, which keeps nothing. A message crosses with its packet id, and so do
// PUBACK, PUBREC, PUBREL and PUBCOMP. So the two brokers' sessions run the protocol with each other, and QoS 1 and 2 hold
// whenever this process dies. If either connection ends, both are made anew, and each broker sends again what is open.
//
//     relay.c    tries again and again        ends.c       connects and subscribes
//     cross.c    passes packets               suspect.c    finds a message that ends every connection
//     notes.c    its keys in the cluster
#ifndef SK_CLI_BRIDGE_RELAY_H
#define SK_CLI_BRIDGE_RELAY_H

#include "cli/connector/connector.h"
#include "cli/mosquitto/bridges.h"

// A `connection` section, ready to run.
typedef struct sk_relay_setup {
    const sk_bridge *bridge;
    sk_connector *connector; // gets its state and its log; NULL: standard error gets the log
    sk_endpoint node, local; // the RESP and MQTT ports of this machine's node
    sk_credentials far;      // the other broker's login and TLS
} sk_relay_setup;

// Behind bridge:NAME, the keys of a bridge. No name has a #.
#define SK_RELAY_KEY_ID       "#id"       // its client id at the other broker, unless its section gives one
#define SK_RELAY_KEY_REJECTED "#rejected" // a stream of the messages that the other broker would not take
#define SK_RELAY_KEY_RETRY    "#retry"    // 1: send those again

enum { SK_RELAY_ID_SIZE = SK_BRIDGE_ID_MAX + 32 };

// Its client id in the cluster; or with REMOTE, the id in the topic of its state there.
void sk_relay_usual_id(const sk_bridge *bridge, enum sk_bridge_side side, char out[SK_RELAY_ID_SIZE]);
_Noreturn void sk_relay_run(const sk_relay_setup *setup);
bool sk_relay_test(const sk_relay_setup *setup); // as sk_connector_kind.test

#endif

// One bridge at work: a client of both brokers, which keeps nothing. A message crosses with its packet id, and so do
// PUBACK, PUBREC, PUBREL and PUBCOMP. So the two brokers' sessions run the protocol with each other, and QoS 1 and 2 hold
// whenever this process dies. If either connection ends, both are made anew, and each broker sends again what is open.
#ifndef SK_CLI_BRIDGE_RELAY_H
#define SK_CLI_BRIDGE_RELAY_H

#include "cli/mosquitto/bridges.h"
#include "client/remote.h"

// `local`: the cluster's MQTT port. `far`: the other broker's login and TLS.
_Noreturn void sk_relay_run(const sk_bridge *bridge, const sk_endpoint *local, sk_credentials far);

#endif

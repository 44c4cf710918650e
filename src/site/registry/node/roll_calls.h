// Finds the entities that new firmware has taken from an ESPHome device. From level 6 on.
//
// ESPHome withdraws no announcement. But on each connection it announces all its entities, and tries again until each
// is sent. That is its *roll call*. An entity's value lapses (state/lapses.h) if all of this is true:
//
//   - Its unique id has one of ESPHome's forms. Other firmware may announce only once.
//   - The device's own connection has announced another entity, and not this one.
//   - That connection has outlived its last announcement: by a minute and two keep-alives, or by five seconds and a goodbye.
//   - No state has come for it since the connection began. ESPHome sends those also where discovery is turned off.
//
// Only the connection's node knows what it has sent, whatever becomes of that in a failover. A roll call that the node
// has not heard from its beginning is not judged.
#ifndef SK_SITE_REGISTRY_NODE_ROLL_CALLS_H
#define SK_SITE_REGISTRY_NODE_ROLL_CALLS_H

#include "site/registry/node/state.h"

// The node must be attached for these three.
void sk_roll_call_open(sk_devices *devices, const sk_mqtt_connection *connection);
void sk_roll_call_hear(sk_devices *devices, const sk_mqtt_message *message);
void sk_roll_call_close(sk_devices *devices, const sk_mqtt_connection *connection);

void sk_roll_calls_turn(sk_devices *devices);
sk_ns sk_roll_calls_deadline(const sk_devices *devices);

#endif

// The device registry's part on a node (docs/internals/mqtt.md). What is replicated lies in site/registry/state. This room stands
// above the broker, whose hooks it fills.
//
//   devices.c    the hooks; which messages need an entry; INFO and metrics
//   login.h      who a device is, and which topics are its own
//   kept.h       logins for a node that restarts while it is cut off
//   guarded.h    the switches whose retained commands such a node holds back
//   login_snapshots.h  keeps an ended login out when the only log is damaged
//   presence.h   which changes of presence to log, and when
//   life_signs.h  which messages show that an announced device is alive
//   wills.h      which connection with a shared login is a device's
//   gateways.h   the Zigbee2MQTT gateways here, and asking them for their states
//   roll_calls.h  the entities that an ESPHome device no longer announces
//   visits.h     each device's last connections
//   state.h      what those share
#ifndef SK_SITE_REGISTRY_NODE_DEVICES_H
#define SK_SITE_REGISTRY_NODE_DEVICES_H

#include "site/registry/node/state.h"

void sk_devices_init(sk_devices *devices, sk_broker *broker, const sk_cut_out_finder *cut_outs);
void sk_devices_start(sk_devices *devices);  // after the broker
void sk_devices_deinit(sk_devices *devices); // after the broker
void sk_devices_turn(sk_devices *devices);   // before the broker's
sk_ns sk_devices_deadline(const sk_devices *devices);
bool sk_devices_are_idle(const sk_devices *devices); // nothing is on its way to the disk
bool sk_devices_have_stopped_rollout(const sk_devices *devices);

void sk_devices_append_info(const sk_devices *devices, sk_buffer *out);
void sk_devices_append_metrics(const sk_devices *devices, sk_buffer *out);

#endif

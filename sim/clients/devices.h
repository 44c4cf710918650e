// MQTT clients, for the workload `mqtt`; sim/invariants/mqtt.h judges what they get. They publish, change their
// subscriptions, acknowledge late, and leave by DISCONNECT, by closing, or by falling silent, to return at any node.
//
// Once all is healed they stay until nothing is owed any more. Then all but the first go away, so that their wills
// come, and at last the sessions end.
#ifndef SIM_CLIENTS_DEVICES_H
#define SIM_CLIENTS_DEVICES_H

#include "sim/clients/connection.h"

enum { SIM_DEVICES_WAKE = 2 }; // `b` of their SIM_WORLD_CLIENT events

typedef struct sim_devices sim_devices;

sim_devices *sim_devices_open(sim_connections *connections, uint32_t client); // NULL: the workload has none
void sim_devices_close(sim_devices *devices);
void sim_devices_wake(sim_devices *devices, const sim_event *event, bool founded);
void sim_devices_output(sim_devices *devices, sim_connection *connection, sk_buffer *out); // takes all of it
void sim_devices_closed(sim_devices *devices, sim_connection *connection);                 // by the node
const char *sim_devices_missing(const sim_devices *devices);                               // NULL: they have finished

#endif

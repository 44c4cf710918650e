// The MQTT clients of the workload `site`: sensors that publish numbered readings in bursts, and stored and shared
// subscribers. They keep to the standard, prefer one gateway, and move when it does not serve them. What they send and
// get goes into sim/invariants/conservation.h.
//
// Once all is healed each sensor gets one more reading through. Nobody gives up any more, and all stay connected.
#ifndef SIM_CLIENTS_SENSORS_H
#define SIM_CLIENTS_SENSORS_H

#include "sim/clients/connection.h"

enum { SIM_SENSORS_WAKE = 3 }; // `b` of their SIM_WORLD_CLIENT events

typedef struct sim_sensors sim_sensors;

sim_sensors *sim_sensors_open(sim_connections *connections, uint32_t client); // NULL: the workload has none
void sim_sensors_close(sim_sensors *sensors);
void sim_sensors_wake(sim_sensors *sensors, const sim_event *event);
void sim_sensors_output(sim_sensors *sensors, sim_connection *connection, sk_buffer *out); // takes all of it
void sim_sensors_closed(sim_sensors *sensors, sim_connection *connection);                 // by the node

#endif

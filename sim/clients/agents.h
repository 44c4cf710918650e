// Agents: clients whose requests block or subscribe, and so do not fit a history of calls and returns. They run beside
// the ordinary clients, speak RESP3, and hear a reply the moment the node writes it, even if they have just hung up. A
// role (sim/roles/role.h) says what they ask and judges what they hear.
#ifndef SIM_CLIENTS_AGENTS_H
#define SIM_CLIENTS_AGENTS_H

#include "sim/clients/connection.h"

typedef struct sim_agents sim_agents;

// NULL if no workload of this run has a role. _close, _node_stopped and _missing accept NULL. `client`: in whose name
// they connect.
sim_agents *sim_agents_open(sim_connections *connections, uint32_t client);
void sim_agents_close(sim_agents *agents);
void sim_agents_call_back(sim_agents *agents); // after they have left: their role is asked again what is missing
// A SIM_WORLD_CLIENT whose `b` is 1. `founded`: the space of the run exists.
void sim_agents_wake(sim_agents *agents, const sim_event *event, bool founded);
void sim_agents_output(sim_agents *agents, sim_connection *connection, sk_buffer *out);
void sim_agents_closed(sim_agents *agents, sim_connection *connection); // by the node
void sim_agents_node_stopped(sim_agents *agents, sk_node_id id);
// What is missing, now that all is healed; NULL: nothing, and they have left.
const char *sim_agents_missing(const sim_agents *agents);

#endif

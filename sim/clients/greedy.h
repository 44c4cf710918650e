// Abusive clients, active during storms. Only their effect on other clients is checked.
//
//   costly      pipeline many reads of many values
//   unread      the same, and never read the replies
//   unfinished  open many connections and send only the start of a large request
#ifndef SIM_CLIENTS_GREEDY_H
#define SIM_CLIENTS_GREEDY_H

#include "sim/clients/connection.h"

// A node's memory limit for all clients. The workload's own clients need less than half of it.
enum { SIM_GREEDY_MEMORY_MAX = 2 * 1024 * 1024 };
// Fails the run if clients hold more than that, allowing for the replies made in the last turn.
void sim_greedy_check(sim_connections *connections, const sim_computer *computer);
// Sometimes starts a greedy client, which connects under the id `client`.
void sim_greedy_act(sim_connections *connections, uint32_t client, sk_prng *prng);
void sim_greedy_leave(sim_connections *connections);
void sim_greedy_closed(sim_connection *connection); // by the node
void sim_greedy_output(sim_connection *connection, sk_buffer *out);

#endif

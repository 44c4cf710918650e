// Clients that ask for as much as they can. Nobody judges what they get: only what they do to others.
//
//   costly      hundreds of reads of hundreds of values in one go, behind a write or not
//   unread      the same, and the replies stay where they are
//   unfinished  many connections with the beginning of a large request
//
// They come in storms, and go when it is calm.
#ifndef SIM_CLIENTS_GREEDY_H
#define SIM_CLIENTS_GREEDY_H

#include "sim/clients/connection.h"

// What all clients together may hold of a node's memory. Those of the workload need less than a half.
enum { SIM_GREEDY_MEMORY_MAX = 2 * 1024 * 1024 };
// Do they hold more, after a turn? What was made in that turn is not counted: nobody could read it yet.
void sim_greedy_check(sim_connections *connections, const sim_computer *computer);
// Perhaps one more of them. `client`: in whose name they connect.
void sim_greedy_act(sim_connections *connections, uint32_t client, sk_prng *prng);
void sim_greedy_leave(sim_connections *connections);
void sim_greedy_closed(sim_connection *connection); // by the node
void sim_greedy_output(sim_connection *connection, sk_buffer *out);

#endif

// The host's side of relayed links, as src/host/tunnel.c has it. The nodes themselves carry the bytes. In place of TLS,
// each write becomes a numbered record, so a byte that is lost, repeated, moved or from another circuit fails the run.
#ifndef SIM_HOST_CIRCUITS_H
#define SIM_HOST_CIRCUITS_H

#include "sim/world/world.h"

sim_circuits *sim_circuits_open(sim_world *world, sk_prng prng);
void sim_circuits_close(sim_circuits *circuits);
void sim_circuits_event(sim_circuits *circuits, sk_node_id self, sk_node_id peer);

// These take NULL, for a world without relays.
bool sim_circuits_send(sim_circuits *circuits, sk_node_id self, sk_node_id peer, sk_slice frames); // false: not relayed
void sim_circuits_cut(sim_circuits *circuits, sk_node_id self, sk_node_id peer);
void sim_circuits_replaced(sim_circuits *circuits, sk_node_id self, sk_node_id peer); // by a direct link
void sim_circuits_stopped(sim_circuits *circuits, sk_node_id self);

// The node's calls.
void sim_circuit_open(sk_node_host *host, sk_node_id peer, bool dials);
bool sim_circuit_input(sk_node_host *host, sk_node_id peer, sk_slice bytes);
void sim_circuit_resume(sk_node_host *host, sk_node_id peer);
void sim_circuit_close(sk_node_host *host, sk_node_id peer);

#endif

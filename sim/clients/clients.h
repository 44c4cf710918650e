// Clients that speak RESP to any node and record their operations. Connections may be slow, fragmented or abandoned.
// CLUSTERDOWN and OOM mean that an operation failed; UNKNOWN, a timeout or a lost connection leave its outcome open.
//
// After healing, every client must complete a write. Then an auditor reads every key.
#ifndef SIM_CLIENTS_CLIENTS_H
#define SIM_CLIENTS_CLIENTS_H

#include "sim/history/history.h"
#include "sim/history/judge.h"
#include "sim/world/world.h"

enum sim_clients_stage {
    SIM_CLIENTS_WORK,  // until told otherwise
    SIM_CLIENTS_PROVE, // finish what is under way; one write each must succeed
    SIM_CLIENTS_AUDIT, // the auditor reads all keys
    SIM_CLIENTS_FOUND, // first, if the data has its own space: the auditor creates the space
};

sim_clients *sim_clients_open(sim_world *world, sk_prng prng);
void sim_clients_close(sim_clients *clients);
void sim_clients_stage_set(sim_clients *clients, enum sim_clients_stage stage);
// Adds `size` bytes to client 0's next write of its own key.
void sim_clients_write_long(sim_clients *clients, size_t size);
// Does not wait for the clients of node `hung` (0: none).
bool sim_clients_stage_done(const sim_clients *clients, sk_node_id hung);
void sim_clients_calm(sim_clients *clients, bool calm);
// Describes what a stuck stage is waiting for.
void sim_clients_describe(const sim_clients *clients, char *out, size_t size);
// Checks the whole history after the audit.
void sim_clients_check(sim_clients *clients);
size_t sim_clients_operations(const sim_clients *clients);     // asked for
uint64_t sim_clients_acknowledged(const sim_clients *clients); // answered with a result
// Was any operation acknowledged that began at `start` or later?
bool sim_clients_acknowledged_since(const sim_clients *clients, sk_ns start);
const sim_judge_counts *sim_clients_judged(const sim_clients *clients);

void sim_clients_event(sim_clients *clients, const sim_event *event); // CLIENT, REQUEST, REPLY, SLOW_READ

// The node's disk is about to lose everything after `since`. Marks its writes that no other node has as doubtful.
// If it is gone for good, also those of nodes gone before it, where it had the last copy.
void sim_clients_doubt(sim_clients *clients, sk_node_id id, sk_ns since);
// The same for churn keys (sim/history/churn.h), whether or not another node has them.
void sim_clients_doubt_churn(sim_clients *clients, sk_node_id id, sk_ns since);
// An acknowledged write was lost, so clients that hold a token start new sessions.
void sim_clients_tokens_lost(sim_clients *clients);

// Called from the node's host operations.
void sim_clients_output(sim_clients *clients, void *handle, sk_buffer *out);
void sim_clients_node_closes(sim_clients *clients, void *handle, sk_buffer *out);
void sim_clients_node_resumes(sim_clients *clients, void *handle);
void sim_clients_check_memory(sim_clients *clients, const sim_computer *computer); // it has just turned
void sim_clients_stopped(sim_clients *clients, sk_node_id id);                     // its process is gone
void sim_clients_resumed(sim_clients *clients, sk_node_id id);                     // it runs again after a pause

#endif

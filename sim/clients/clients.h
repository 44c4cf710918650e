// The workload: clients that speak RESP to any node over connections that may be slow, cut up and abandoned,
// and write down what they asked and got. `CLUSTERDOWN` and `OOM` are certain refusals; `UNKNOWN`, a client's
// own time limit and a lost connection leave the outcome open.
//
// At the end, when all is healed, every client must get a write through; then an auditor reads every key ever
// used.
#ifndef SIM_CLIENTS_CLIENTS_H
#define SIM_CLIENTS_CLIENTS_H

#include "sim/history/history.h"
#include "sim/history/judge.h"
#include "sim/world/world.h"

enum sim_clients_stage {
    SIM_CLIENTS_WORK,  // until told otherwise
    SIM_CLIENTS_PROVE, // finish what is under way; one write each must succeed
    SIM_CLIENTS_AUDIT, // the auditor reads all keys
    SIM_CLIENTS_FOUND, // before all else, where there is a mergeable space: the auditor creates it, the others wait
};

sim_clients *sim_clients_open(sim_world *world, sk_prng prng);
void sim_clients_close(sim_clients *clients);
void sim_clients_stage_set(sim_clients *clients, enum sim_clients_stage stage);
// The next write of a client of its own key has a value of so many bytes.
void sim_clients_write_long(sim_clients *clients, size_t size);
// those at a node whose disk hangs are not waited for; 0: all are
bool sim_clients_stage_done(const sim_clients *clients, sk_node_id hung);
void sim_clients_calm(sim_clients *clients, bool calm);
// Says who has not got through; for a run that is stuck.
void sim_clients_describe(const sim_clients *clients, char *out, size_t size);
// The whole history, when the audit is over.
void sim_clients_check(sim_clients *clients);
size_t sim_clients_operations(const sim_clients *clients);     // asked for
uint64_t sim_clients_acknowledged(const sim_clients *clients); // answered with a result
// Has anything been, of what was asked at `start` or later?
bool sim_clients_acknowledged_since(const sim_clients *clients, sk_ns start);
const sim_judge_counts *sim_clients_judged(const sim_clients *clients);

void sim_clients_event(sim_clients *clients, const sim_event *event); // CLIENT, REQUEST, REPLY, SLOW_READ

// The disk of this node loses what came after `since`; its process is about to die. What nobody else has of it may be
// lost.
void sim_clients_doubt(sim_clients *clients, sk_node_id id, sk_ns since);
// Likewise, in spaces that come and go (sim/history/churn.h), whoever has it.
void sim_clients_doubt_churn(sim_clients *clients, sk_node_id id, sk_ns since);
// Something that was answered is lost: whoever holds a token begins another session.
void sim_clients_tokens_lost(sim_clients *clients);

// What the node's host operations lead to.
void sim_clients_output(sim_clients *clients, void *handle, sk_buffer *out);
void sim_clients_node_closes(sim_clients *clients, void *handle, sk_buffer *out);
void sim_clients_node_resumes(sim_clients *clients, void *handle);
void sim_clients_check_memory(sim_clients *clients, const sim_computer *computer); // it has just turned
void sim_clients_stopped(sim_clients *clients, sk_node_id id);                     // its process is gone
void sim_clients_resumed(sim_clients *clients, sk_node_id id);                     // it runs again after a pause

#endif

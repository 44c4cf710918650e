// What clients do. A workload is a row of the table and a function that draws the next operation; how an operation is
// written and answered is sim/history/request.c and sim/history/answer.c, how a key's history is judged
// sim/history/judge.c.
//
//   register  SET and GET of values never repeated
//   cas       compare-and-set (SET ... IFEQ), SET and GET
//   counter   INCR and GET
//   append    APPEND of tokens never repeated: a list
//   set       APPEND of tokens that may be repeated: a client that does not know the outcome asks again with the same one
//   expiry    SET with PX, once a key, and GET
//   script    counter and append, most of it in scripts that read, then set; never part of a mixture
//   space     SPACE CREATE and DROP with prefixes of the other workloads' keys
//
// The others need a space of a mergeable protocol (crdt, causal); how they are judged is said in
// sim/invariants/merge_check.h:
//   merge-register, merge-counter, merge-set, merge-map, merge-expiry
//   merge-session  SET and GET, and sessions that move (sim/workload/sessions.h)
//   merge-rule     merge-register where the space's rule chooses among values that were written apart; never part of a mixture
//   operator       spaces that come and go, and keys that must not go with them (sim/history/churn.h)
//
// A new one: a function in a file of its own, a line in the table, and a kind of key (sim/history/keys.h) if none of
// these will do.
#ifndef SIM_WORKLOAD_WORKLOAD_H
#define SIM_WORKLOAD_WORKLOAD_H

#include "sim/config/swarm.h"
#include "sim/history/keys.h"

typedef struct sim_workload_draw {
    sim_keys *keys;
    sk_prng *prng;
    const sim_swarm *swarm;
    uint32_t slot; // of the key, where the workload has slots
    bool read;     // the lot says: read
} sim_workload_draw;

typedef struct sim_workload {
    const char *name;
    const char *help;
    sim_operation (*draw)(const sim_workload_draw *draw); // kind, key and what belongs to the kind
} sim_workload;

sim_operation sim_workload_register(const sim_workload_draw *draw);
sim_operation sim_workload_cas(const sim_workload_draw *draw);
sim_operation sim_workload_mailbox(const sim_workload_draw *draw);
sim_operation sim_workload_counter(const sim_workload_draw *draw);
sim_operation sim_workload_append(const sim_workload_draw *draw);
sim_operation sim_workload_set(const sim_workload_draw *draw);
sim_operation sim_workload_expiry(const sim_workload_draw *draw);
sim_operation sim_workload_space(const sim_workload_draw *draw);
sim_operation sim_workload_merge_register(const sim_workload_draw *draw);
sim_operation sim_workload_merge_counter(const sim_workload_draw *draw);
sim_operation sim_workload_merge_set(const sim_workload_draw *draw);
sim_operation sim_workload_merge_map(const sim_workload_draw *draw);
sim_operation sim_workload_merge_expiry(const sim_workload_draw *draw);
sim_operation sim_workload_merge_session(const sim_workload_draw *draw);
sim_operation sim_workload_collections(const sim_workload_draw *draw);
sim_operation sim_workload_transaction(const sim_workload_draw *draw);
sim_operation sim_workload_bank(const sim_workload_draw *draw);
sim_operation sim_workload_types(const sim_workload_draw *draw);
sim_operation sim_workload_operator(const sim_workload_draw *draw);
sim_operation sim_workload_script(const sim_workload_draw *draw);

bool sim_workload_merges(uint32_t index);

const sim_workload *sim_workload_at(uint32_t index); // NULL behind the last
// Its index; SIM_WORKLOADS_MAX: there is none of that name.
uint32_t sim_workload_find(const char *name);
// An operation of one of the workloads that the seed has drawn, by their weights.
sim_operation sim_workload_next(sim_keys *keys, sk_prng *prng, const sim_swarm *swarm);

#endif

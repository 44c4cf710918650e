// Exports a run for TLC: the state of the default space's Raft replicas at each start and after each turn that changed
// it. spec/RaftTrace.tla checks that this is a behaviour of spec/Raft.tla. Messages and disks are left for the
// specification to infer, and a replica's claim of what is durable is trusted.
#ifndef SIM_INVARIANTS_TRACE_TLA_H
#define SIM_INVARIANTS_TRACE_TLA_H

#include <stdio.h>
#include "sim/world/world.h"

// What to falsify, once, so that the run is no behaviour of Raft any more.
enum sim_trace_tla_lie {
    SIM_TRACE_TLA_TRUE,
    SIM_TRACE_TLA_VOTE,   // a vote for somebody else
    SIM_TRACE_TLA_ROLE,   // a candidate leads at once
    SIM_TRACE_TLA_COMMIT, // a leader commits what it has only just written
    SIM_TRACE_TLA_LOG,    // a follower's newest entry is of another term
    SIM_TRACE_TLA_FORGET, // a restart without the newest entry that was durable before
    SIM_TRACE_TLA_LIE_END,
};

// Writes module Run of at most `lines_max` states to `out`, which stays the caller's and must outlive it.
sim_trace_tla *sim_trace_tla_open(FILE *out, uint32_t node_count, uint32_t lines_max, enum sim_trace_tla_lie lie);
// How many states were written; `lied`: whether there was anything to falsify.
uint32_t sim_trace_tla_close(sim_trace_tla *trace, bool *lied);
// The computer's node has turned, or has just started.
void sim_trace_tla_look(sim_trace_tla *trace, const sim_computer *computer, bool started);
enum sim_trace_tla_lie sim_trace_tla_lie_find(const char *name); // SIM_TRACE_TLA_LIE_END: none of that name

#endif

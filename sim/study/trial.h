// Runs one kind of space on a simulated site with given links and disks, under a given load, and measures it
// (docs/programming/spaces.md). Processor time is not modelled.
#ifndef SIM_STUDY_TRIAL_H
#define SIM_STUDY_TRIAL_H

#include "sim/study/site.h"

enum { SIM_TRIAL_CLIENTS_MAX = 64, SIM_TRIAL_VALUE_MAX = 16 * 1024 };
#define SIM_TRIAL_PATIENCE (20 * SK_S) // a client gives up a request, with its retries, after this long

typedef struct sim_trial_setup {
    uint32_t nodes;
    uint32_t numbers[SIM_SITE_NODES_MAX + 1];                         // of nodes 1, 2, ... in the real cluster
    sk_ns round_trip[SIM_SITE_NODES_MAX + 1][SIM_SITE_NODES_MAX + 1]; // by node ids
    sk_ns sync[SIM_SITE_NODES_MAX + 1];
    uint64_t bytes_per_s; // of each link
    uint32_t clients;     // on each node; each has one request under way
    uint32_t reads;       // percent of the requests
    uint32_t shared;      // percent of the requests that are for any client's key instead of the client's own
    uint32_t value_size;
    uint64_t seed;
} sim_trial_setup;

typedef struct sim_latency {
    sk_ns p50, p99; // 0: there was no such request
} sim_latency;

typedef struct sim_trial {
    char problem[200]; // not empty: why there are no figures
    sim_latency write, read;
    sk_ns mean; // of all requests
    uint64_t per_second;
    uint64_t link_bytes; // per request, on all links
    // These two are SK_NEVER if a client gave up.
    sk_ns staleness;      // the longest time from a write's answer until reads on another node showed it
    sk_ns pause;          // the longest write on another node after a node was killed
    uint32_t write_alone; // nodes that take writes while they are cut off
} sim_trial;

// `create`: the words of SPACE CREATE after PROTOCOL.
sim_trial sim_trial_run(const sim_trial_setup *setup, sk_slice create);

#endif

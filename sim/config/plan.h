// The numbered faults of a run, so that another run can replay a subset. Each fault keeps its time, kind and random
// draws.
//
// The unmodified run of the seed records the plan. Replaying all of it gives the same trace hash.
#ifndef SIM_CONFIG_PLAN_H
#define SIM_CONFIG_PLAN_H

#include <stdbool.h>
#include <stdio.h>
#include "base/prng.h"
#include "base/time.h"
#include "sim/config/fault.h"

enum {
    SIM_PLAN_FAULTS_MAX = 1024, // later ones are left out
    SIM_PLAN_TRIES_MAX = 4,
};

typedef struct sim_plan_try { // a kind of fault and its generator
    enum sim_fault fault;
    sk_prng prng;
} sim_plan_try;

typedef struct sim_plan_fault {
    uint32_t number;                        // from 1
    uint32_t phase;                         // from 1; 0: removed
    sk_ns offset;                           // into the phase
    enum sim_fault fault;                   // what struck: the last try; SIM_FAULT_END: nothing could be broken
    sim_plan_try tries[SIM_PLAN_TRIES_MAX]; // failed tries may have side effects too
    uint32_t try_count;
    sk_prng looked, done; // the nemesis's generator before and after
} sim_plan_fault;

typedef struct sim_plan {
    sim_plan_fault list[SIM_PLAN_FAULTS_MAX];
    uint32_t count;
} sim_plan;

void sim_plan_note(FILE *notes, const sim_plan_fault *fault);
void sim_plan_read(sim_plan *plan, FILE *notes); // all, from the start

#endif

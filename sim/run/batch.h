// Runs many seeds in worker processes. A crash or an endless loop fails only its own seed.
#ifndef SIM_RUN_BATCH_H
#define SIM_RUN_BATCH_H

#include "sim/history/judge.h"
#include "sim/world/world.h"

enum { SIM_BATCH_JOBS_MAX = 64, SIM_BATCH_FAILURES_MAX = 64 };

typedef struct sim_batch_failure {
    uint64_t seed;
    enum sim_verdict verdict;
    char problem[400];
} sim_batch_failure;

// A schedule counts as "full" with at least this many events, kinds of fault and acknowledged operations.
enum { SIM_FULL_EVENTS_MIN = 10000, SIM_FULL_KINDS_MIN = 3, SIM_FULL_OPERATIONS_MIN = 100 };

typedef struct sim_batch_totals {
    uint64_t schedules, full, events, virtual_ns, checked;
    uint64_t operations, acknowledged;
    sim_judge_counts judged;
    sim_finding findings[SIM_PROPERTIES];
    uint64_t faults[SIM_FAULT_END];          // times fired
    uint64_t fault_schedules[SIM_FAULT_END]; // schedules in which it did
    uint64_t sometimes[SIM_SOMETIMES_END];   // schedules that reached it
    uint64_t led_after_max;                  // thousandths of lead_max, the slowest leader after healing
    uint64_t led_after_seed;
} sim_batch_totals;

typedef struct sim_batch_options {
    uint64_t first, last; // seeds
    uint32_t seconds;     // begin no seed after so many of real time; 0: no limit
    uint32_t jobs;
    sim_swarm_options given;
    uint64_t events_max;
    uint32_t seconds_max; // of processor time for one seed: then it counts as stuck
    enum sim_plant plant;
    bool keep_going; // after a failure
    bool progress;   // a line on stderr while it runs
} sim_batch_options;

typedef struct sim_batch_report {
    sim_batch_totals totals;
    sim_batch_failure failures[SIM_BATCH_FAILURES_MAX]; // by seed
    uint32_t failure_count;                             // including those that do not fit in the list
    uint64_t last;                                      // all seeds up to here were run
    double seconds, cpu_seconds;
} sim_batch_report;

// Runs all seeds, or as many as the time allows; SIGINT ends it after the seeds that are under way. The report is the
// caller's memory.
void sim_batch_run(const sim_batch_options *options, sim_batch_report *report);

#endif

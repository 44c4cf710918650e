// A run's trace: a running hash, which must be the same in every run of a seed, and optional lines of text.
#ifndef SIM_BASE_TRACE_H
#define SIM_BASE_TRACE_H

#include <stdbool.h>
#include <stdio.h>
#include "base/time.h"

typedef struct sim_trace {
    uint64_t hash;
    FILE *lines; // NULL: none wanted
    const sk_ns *now;
} sim_trace;

void sim_trace_mix(sim_trace *trace, uint64_t kind, uint64_t a, uint64_t b);
void sim_trace_line(const sim_trace *trace, const char *format, ...) __attribute__((format(printf, 2, 3)));

// Formats nothing when no lines are wanted.
#define SIM_TRACE(trace, ...) ((trace)->lines ? sim_trace_line((trace), __VA_ARGS__) : (void)0)

#endif

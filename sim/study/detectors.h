// Measures the completeness and accuracy of the failure detectors. docs/programming/leadership.md explains the table.
#ifndef SIM_STUDY_DETECTORS_H
#define SIM_STUDY_DETECTORS_H

#include <stdio.h>
#include "sim/study/mesh.h"

enum sim_condition { SIM_CALM, SIM_LOSSY, SIM_ONE_WAY, SIM_SLOW, SIM_PAUSED, SIM_CONDITION_END };

typedef struct sim_detection {
    sk_ns p50, p99;                          // from a crash until a healthy node calls it dead
    uint64_t missed;                         // how often one had not done so after 90 s
    uint64_t false_suspicions, false_deaths; // about healthy nodes, summed over all observers
    uint64_t messages;
} sim_detection;

// `nodes` is at least 3, `minutes` at least 3.
sim_detection sim_detection_measure(const sk_detect_method *method, enum sim_condition condition, uint32_t nodes,
                                    uint32_t minutes, uint64_t seed);
void sim_detection_print(FILE *out, uint32_t nodes, uint32_t minutes, uint64_t seed);

#endif

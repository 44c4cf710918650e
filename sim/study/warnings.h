// Measures how early a node sees a failure coming (node/health/risk.h), and how often it is wrong. The readings are made
// up: a gateway that is short of room, with a disk that fills and is cleaned, noisy memory, stalls and a lossy link.
#ifndef SIM_STUDY_WARNINGS_H
#define SIM_STUDY_WARNINGS_H

#include <stdio.h>
#include "node/health/risk.h"

typedef struct sim_warnings {
    uint32_t trials, warned;
    sk_ns least, median; // from the warning to the limit, of those warned
    double false_a_day;  // risks that began before anything went wrong
} sim_warnings;

// After some healthy hours `cause` goes to its limit within `length`. SK_RISK_NONE: the node crashes instead.
sim_warnings sim_warnings_measure(enum sk_risk_cause cause, sk_ns length, uint32_t trials, uint64_t seed);
void sim_warnings_print(FILE *out, uint64_t seed);

#endif

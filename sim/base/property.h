// The three properties of consensus, as a run judges them.
//
//   termination  Once the faults have ended, a leader is found, each client completes a write, and all nodes catch up.
//   agreement    Replicas that have applied a log to the same position have the same digest. Where each key is decided
//                by itself, there is no log: the answers of all nodes must fit one order of that key's values.
//   validity     Each value that a client reads was proposed for that key (sim/history/validity.h).
//
// A property holds only in a run that has reached its end, and has counted something for it.
#ifndef SIM_BASE_PROPERTY_H
#define SIM_BASE_PROPERTY_H

#include <stdint.h>

enum sim_property { SIM_TERMINATION, SIM_AGREEMENT, SIM_VALIDITY, SIM_PROPERTIES };

// What one run or many have shown of a property.
typedef struct sim_finding {
    uint64_t held, violated; // runs; the others did not judge it
    uint64_t evidence;       // operations, digests, keys or values
} sim_finding;

#endif

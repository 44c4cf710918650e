// Events and happens-before (Lamport, Time, clocks and the ordering of events, 1978), with the vector time of each
// event (Fidge 1988; Mattern 1989).
//
//      process 0   ---e1--------e4------->        e1 -> e3, because a message says so;
//                    \         ^                  e2 and e1 are concurrent.
//      process 1   ---e2---e3--/---------->       time of e3: [1,2]: one event of process 0 and two of its own
//
// A process's events are numbered 1, 2, 3, ...; events of all processes have numbers of their own in the order in
// which they were added, which is some order that happens-before allows. Component p of an event's vector time says
// how many events of process p it could know of, itself included. So a -> b iff b's time counts a.
//
// Limits: 80 processes; 4 bytes for each pair of event and process, for as long as the run is looked at.
#ifndef SIM_BASE_CAUSALITY_H
#define SIM_BASE_CAUSALITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SIM_CAUSALITY_PROCESSES_MAX = 88 };

enum sim_causal_kind { SIM_CAUSAL_INTERNAL, SIM_CAUSAL_SEND, SIM_CAUSAL_RECEIVE };

typedef struct sim_causal_event {
    enum sim_causal_kind kind;
    uint32_t process;
    uint32_t number;  // among its process's: 1, 2, ...
    uint32_t sent_by; // RECEIVE: the SEND; else 0
} sim_causal_event;

typedef struct sim_causal_line { // a process's events in order; [0] is its number 1
    uint32_t *events;
    uint32_t count, capacity;
} sim_causal_line;

typedef struct sim_causality {
    uint32_t process_count;
    sim_causal_event *events; // by number; [0] unused
    uint32_t count;           // the newest event's number
    uint32_t capacity;
    uint32_t *times; // process_count each
    sim_causal_line lines[SIM_CAUSALITY_PROCESSES_MAX];
} sim_causality;

enum sim_causal_order { SIM_CAUSAL_SAME, SIM_CAUSAL_BEFORE, SIM_CAUSAL_AFTER, SIM_CAUSAL_CONCURRENT };

void sim_causality_init(sim_causality *causality, uint32_t process_count);
void sim_causality_deinit(sim_causality *causality);
// The new event's number. `sent_by`: for a RECEIVE, an earlier SEND (one may be received twice, or never); else 0.
uint32_t sim_causality_add(sim_causality *causality, enum sim_causal_kind kind, uint32_t process, uint32_t sent_by);
// process_count numbers; valid until the next is added.
const uint32_t *sim_causality_time(const sim_causality *causality, uint32_t event);
bool sim_causality_before(const sim_causality *causality, uint32_t a, uint32_t b); // a -> b
enum sim_causal_order sim_causality_order(const sim_causality *causality, uint32_t a, uint32_t b);
// Writes a chain of events from a to b, each linked to the next by process order or by a message. A capacity of 2 *
// process_count is always enough. Returns its length, or 0 unless a -> b.
size_t sim_causality_chain(const sim_causality *causality, uint32_t a, uint32_t b, uint32_t *out, size_t capacity);
void sim_causality_check(const sim_causality *causality); // aborts if an invariant does not hold

#endif

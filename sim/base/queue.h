// The simulator's event queue: earliest time first, and among equal times the one pushed first. So a run
// depends on nothing but its seed.
#ifndef SIM_BASE_QUEUE_H
#define SIM_BASE_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include "base/time.h"

typedef struct sim_event {
    sk_ns time;
    uint64_t sequence; // set by push
    uint32_t kind;     // the owner's
    uint32_t a, b;
    uint64_t c;
    void *pointer;
} sim_event;

typedef struct sim_heap {
    sim_event *list;
    size_t count, capacity;
} sim_heap;

// Most events in the queue are timers far ahead, and most that pass through it are due soon. Those have a heap of their
// own, which stays small. Zero-initialised is empty.
typedef struct sim_queue {
    sim_heap soon, later;
    sk_ns now; // of the last event popped
    uint64_t sequence;
} sim_queue;

void sim_queue_push(sim_queue *queue, sim_event event);
bool sim_queue_pop(sim_queue *queue, sim_event *out); // false: empty
void sim_queue_deinit(sim_queue *queue);              // does not free what events point to

#endif

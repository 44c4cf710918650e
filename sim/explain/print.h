// Selects events from a timeline and prints them.
#ifndef SIM_EXPLAIN_PRINT_H
#define SIM_EXPLAIN_PRINT_H

#include "sim/explain/timeline.h"

// A range of virtual time, optionally only its last events.
typedef struct sim_window {
    sk_ns from, to; // 0, SK_NEVER: all
    uint32_t last;  // 0: all
} sim_window;

typedef struct sim_selection { // in order
    uint32_t *events;
    uint32_t count;
    uint32_t mark; // the first mark to print
} sim_selection;

sim_selection sim_select_window(const sim_timeline *timeline, const sim_window *window);
// Selects as much of the failure's causal past as fits in `lines_max` lines. Prefers crashes, role changes and events
// on the problem's keys, then votes and entries, then heartbeats; among equals, the newest. A delivered message takes
// one line.
sim_selection sim_select_excerpt(const sim_timeline *timeline, uint32_t failure, const char *problem,
                                 uint32_t lines_max);
void sim_selection_deinit(sim_selection *selection);

// "e17 12.345678 n2 send VOTE term 5 -> n3 [3,7,0]"
void sim_print_event(const sim_timeline *timeline, uint32_t event, FILE *out);
// Every event of the selection with its vector time, the marks at their places.
void sim_print_window(const sim_timeline *timeline, const sim_selection *selection, FILE *out);
// The same, but prints a delivered message only at its arrival. Returns the number of lines.
uint32_t sim_print_excerpt(const sim_timeline *timeline, const sim_selection *selection, FILE *out);
// Whether a happened before b, and a chain of events that proves it.
void sim_print_order(const sim_timeline *timeline, uint32_t a, uint32_t b, FILE *out);

// Joins adjacent marks into one line, such as "cut n1|n2 n3". Returns the next mark.
uint32_t sim_print_marks(const sim_timeline *timeline, uint32_t mark, sk_buffer *out);
// For each node id, the lowest id in its connected component after the first `marks` marks. `groups` has SK_NODES_MAX
// + 1 entries.
void sim_timeline_groups(const sim_timeline *timeline, uint32_t marks, uint32_t groups[]);

#endif

// A timeline as lines for people, and the part of it that a failure's reader needs.
#ifndef SIM_EXPLAIN_PRINT_H
#define SIM_EXPLAIN_PRINT_H

#include "sim/explain/timeline.h"

// Which events: of a stretch of virtual time, or the last so many of it.
typedef struct sim_window {
    sk_ns from, to; // 0, SK_NEVER: all
    uint32_t last;  // 0: all
} sim_window;

typedef struct sim_selection { // in order
    uint32_t *events;
    uint32_t count;
    uint32_t mark; // the first to be told with them
} sim_selection;

sim_selection sim_select_window(const sim_timeline *timeline, const sim_window *window);
// Of the causal past of `failure` what fits into `lines_max` lines with the marks before it: crashes, changes of role
// and what names the problem's keys first, then votes and entries, heartbeats last; of what is alike the newest. A
// message that arrived counts as one line, though both its events are selected.
sim_selection sim_select_excerpt(const sim_timeline *timeline, uint32_t failure, const char *problem,
                                 uint32_t lines_max);
void sim_selection_deinit(sim_selection *selection);

// "e17 12.345678 n2 send VOTE term 5 -> n3 [3,7,0]"
void sim_print_event(const sim_timeline *timeline, uint32_t event, FILE *out);
// Every event of the selection with its vector time, the marks at their places.
void sim_print_window(const sim_timeline *timeline, const sim_selection *selection, FILE *out);
// Likewise, but a message that arrived is told once, at its arrival. Returns how many lines.
uint32_t sim_print_excerpt(const sim_timeline *timeline, const sim_selection *selection, FILE *out);
// Whether a happened before b, and a chain of events that proves it.
void sim_print_order(const sim_timeline *timeline, uint32_t a, uint32_t b, FILE *out);

// Marks that stand together become one line: "cut n1|n2 n3", "fault 3 power-cut". The next mark after those told.
uint32_t sim_print_marks(const sim_timeline *timeline, uint32_t mark, sk_buffer *out);
// With the cuts among the first `marks` marks: the least node of those that each node reaches one way or the other,
// directly or not, by id (room for SK_VOTERS_MAX + 1).
void sim_timeline_groups(const sim_timeline *timeline, uint32_t marks, uint32_t groups[]);

#endif

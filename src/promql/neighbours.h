// The readings on both sides of a meter's step, by which it is judged (meter.h). Equal readings in a row count as one, so
// a meter that is mostly idle is compared with the times at which it ran.
#ifndef SK_PROMQL_NEIGHBOURS_H
#define SK_PROMQL_NEIGHBOURS_H

#include "promql/cursor.h"

enum { SK_NEIGHBOURS_MAX = 64 };
enum { SK_SIDE_BEFORE, SK_SIDE_AFTER, SK_SIDES };

// From the step outwards. The first reading is the step's own.
typedef struct sk_neighbour_side {
    size_t count, passed;
    int64_t reached;
    double readings[SK_NEIGHBOURS_MAX];
    int64_t intervals_ms[SK_NEIGHBOURS_MAX]; // the time in which the previous reading changed to this one
} sk_neighbour_side;

typedef struct sk_neighbours {
    size_t side; // the side being read
    sk_neighbour_side sides[SK_SIDES];
} sk_neighbours;

// Begins with the few that the cursor has at hand, and does not move it.
void sk_neighbours_glance(sk_neighbours *all, const sk_sample_cursor *cursor, sk_promql_sample before,
                          sk_promql_sample after);
// Goes on until each side has `count`, or a bounded search finds no more. Moves the cursor, and may pause.
bool sk_neighbours_read(sk_neighbours *all, sk_sample_cursor *cursor, size_t count);

#endif

// A mergeable space has no log in which a series could note its late runs (state/late_runs.h). But what comes behind a
// newer sample can only fall into a *hole*: a time without samples that the leader has seen. So for an input of such a
// space it remembers the last hole and the longest others, and looks whether they have been filled.
//
// A new leader cannot see that a hole has been filled before it. So the input's place (backlog.h) also has the holes, and
// the beginning of a silence that still lasts. A stored hole may be out of date, but only by being too large.
#ifndef SK_SITE_RULES_NODE_HOLES_H
#define SK_SITE_RULES_NODE_HOLES_H

#include "site/series/state/series.h"

enum { SK_HOLES_MAX = 6, SK_HOLES_SIZE_MAX = SK_HOLES_MAX * 2 * 8 };

typedef struct sk_hole_span {
    uint64_t from, to; // both included
    uint64_t samples;  // how many samples the span had at the last look
} sk_hole_span;

// Zeroed, it has seen nothing.
typedef struct sk_holes {
    uint64_t seen; // 1 + the time of the last sample that it has seen
    size_t count;
    sk_hole_span list[SK_HOLES_MAX];
} sk_holes;

// At each look. `filled` gets the runs of samples that have come into holes, each only once. Returns their number.
size_t sk_holes_follow(sk_holes *holes, const sk_series *series, uint64_t wall_ms, sk_hole_span filled[SK_HOLES_MAX],
                       uint64_t *work);

sk_slice sk_holes_encode(const sk_holes *holes, uint8_t room[SK_HOLES_SIZE_MAX]);
// After sk_holes_follow. Nobody has judged the samples in the `stored` holes, or those from `from` on. The next look
// takes them for runs that have come into holes.
void sk_holes_resume(sk_holes *holes, const sk_series *series, sk_slice stored, uint64_t from, uint64_t *work);

#endif

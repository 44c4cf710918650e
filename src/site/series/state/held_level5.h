// Frozen: it gives the replies of TS.RANGE within entries of level 5. All others come from walker.h.
//
// Follows the value that a series holds (promql/pace.h) through a window of its timeline. That gives the area under it,
// the time for which it is known, and notes of gaps and guesses. No value holds beyond the present.
#ifndef SK_SITE_SERIES_STATE_HELD_LEVEL5_H
#define SK_SITE_SERIES_STATE_HELD_LEVEL5_H

#include "promql/notes.h"
#include "promql/pace.h"
#include "site/series/state/timeline.h"

// Must not be moved once it is open.
typedef struct sk_held_reader {
    sk_timeline *timeline;
    uint64_t present;
    int64_t paced_at; // the pace has the intervals before the piece that ends at this time; -1: of none
    sk_pace pace;
    bool has_presence;
    sk_series presence; // see presence.h
    sk_series_reader presence_reader;
} sk_held_reader;

typedef struct sk_held_sum {
    sk_window rest; // that has not been followed yet
    double area;    // in value * milliseconds
    uint64_t known_ms;
} sk_held_sum;

// `timeline` is borrowed, and others may read it between the calls. A failure is left in it.
void sk_held_reader_open(sk_held_reader *reader, sk_timeline *timeline, const sk_series_store *store, uint64_t wall_ms);

// Goes on until the timeline's work reaches `work_max`. True: it has come to the end. `notes` may be NULL. With
// `wants_area` they also tell where the area was not kept.
bool sk_held_follow(sk_held_reader *reader, sk_held_sum *sum, uint64_t work_max, sk_notes *notes, bool wants_area);
// A time in the window before which no value holds (`back`: after which). False: none holds in it.
bool sk_held_first(sk_held_reader *reader, sk_window window, bool back, uint64_t *out);

#endif

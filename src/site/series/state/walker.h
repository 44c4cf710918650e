// Gives the windows of TS.RANGE to PromQL's walk (promql/walk.h), for increase, mean, integral, lowest and highest, and
// for the gaps of any aggregator. It has no arithmetic of its own.
//
// A sample on an edge closes the earlier window. That of a view or of a rule's destination does not, since its time is only
// the start of the bucket that it stands for.
#ifndef SK_SITE_SERIES_STATE_WALKER_H
#define SK_SITE_SERIES_STATE_WALKER_H

#include "promql/notes.h"
#include "site/series/state/query.h"

typedef struct sk_walker sk_walker;
typedef struct sk_series_source sk_series_source;

// What stays the same for all series of a query. All are borrowed.
typedef struct sk_walker_setup {
    const sk_series_query *query;
    sk_series_source *source;
    sk_notes *notes;             // may be NULL
    uint64_t *work;              // The walker adds its work here.
    sk_flash_failures *failures; // is set if a file cannot be read, after which the walker can only be closed
} sk_walker_setup;

sk_walker *sk_walker_open(const sk_walker_setup *setup);
void sk_walker_close(sk_walker *walker); // Accepts NULL.
// `store` counts the source's spaces. Borrows the key and the series. No value holds beyond `present`.
void sk_walker_take_series(sk_walker *walker, size_t store, sk_slice key, const sk_series *series, uint64_t present);

// Works for about `budget` samples. False: call it again. With one of Redis's aggregators it only notes gaps.
bool sk_walker_cover(sk_walker *walker, enum sk_aggregator aggregator, sk_window window, uint64_t budget);
bool sk_walker_value(sk_walker *walker, double *out); // Gives the covered window's value. False: it has none.
uint64_t sk_walker_reached(const sk_walker *walker);

// A time in `rest` before which no window has a value (in a reverse query: after which). False: none has.
bool sk_walker_find(sk_walker *walker, sk_window rest, uint64_t *out);

#endif

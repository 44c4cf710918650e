// The series of one space that a selector may mean, each once. The caller matches them (selection.h).
//
// The index is searched with the guides that have one value, once for each value of one further guide. If that guide is
// `kind`, `name` or `place`, it is also searched once for each device that has the value. Then the selector's names are
// looked up as keys, since the index does not know the names of series that have no __name__.
#ifndef SK_SITE_SERIES_STATE_CANDIDATES_H
#define SK_SITE_SERIES_STATE_CANDIDATES_H

#include "promql/source.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/index.h"

typedef struct sk_candidates {
    bool is_found; // the last step has found `key` and `series`
    sk_slice key;  // borrowed from the store or a guide
    sk_series series;
    uint64_t work; // units so far; the caller may reset it

    const sk_series_store *store;
    const sk_device_labels *devices;
    sk_slice prefix;
    const sk_promql_guide *varying, *names; // each may be NULL
    bool by_device, is_searching;
    size_t turn;      // counts the values of `varying`, and then those of `names`
    sk_slice device;  // This device was tried last for the current value.
    bool has_stored;  // the series that store this value have been searched for
    sk_filter filter; // with `varying`, its last condition changes
    sk_series_search search;
} sk_candidates;

// Borrows all arguments. `prefix` is shown before the keys that serve as names.
void sk_candidates_begin(sk_candidates *self, const sk_series_store *store, sk_slice prefix,
                         const sk_device_labels *devices, const sk_promql_guide *guides, size_t count);
bool sk_candidates_step(sk_candidates *self); // a bounded piece of work; false: there are no more

#endif

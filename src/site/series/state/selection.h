// Which series a selector means. A series has the labels that a query sees (format/shown.h, promql_labels.h). The selector
// comes from sk_selector_parse, or is part of a parsed query.
//
//     sk_selector_scope scope = {.devices = sk_device_labels_of(keyspace)};
//     for (sk_selection_begin(&selection, selector, &scope, &store); sk_selection_step(&selection);) {
//         if (selection.matches) use(selection.found.key, &selection.found.series);
//     }
//
// The results and their order depend only on the arguments, so an entry may use them.
#ifndef SK_SITE_SERIES_STATE_SELECTION_H
#define SK_SITE_SERIES_STATE_SELECTION_H

#include "site/series/format/selector.h"
#include "site/series/state/candidates.h"

// Where the series lie. Zeroed, it is the default space, without devices.
typedef struct sk_selector_scope {
    sk_slice space;  // for the label skein_space; empty: none
    sk_slice prefix; // This is shown before the keys that serve as names.
    sk_device_labels devices;
} sk_selector_scope;

// Reads only the series' labels and description. With __state__, a state matches if one of its words does. Adds units to
// `work`, unless that is NULL.
bool sk_selector_matches(const sk_expr *selector, const sk_selector_scope *scope, sk_slice key, const sk_series *series,
                         uint64_t *work);

typedef struct sk_selection {
    bool matches;        // the last step has found one of the series
    sk_candidates found; // its key and series, and the work so far
    const sk_expr *selector;
    const sk_selector_scope *scope;
} sk_selection;

// Borrows all, and holds nothing that must be freed. Series without samples are found too.
void sk_selection_begin(sk_selection *self, const sk_expr *selector, const sk_selector_scope *scope,
                        const sk_series_store *store);
bool sk_selection_step(sk_selection *self); // a bounded piece of work; false: there are no more

#endif

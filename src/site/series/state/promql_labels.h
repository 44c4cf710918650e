// The labels that a series has in PromQL only when the query names them. A stored label of the same name wins.
//
//     kind, name, place              from its device (device_labels.h)
//     __type__, __unit__, __title__  from its description, if it has one
//     __site__                       of another site's copy: that site (format/site_scope.h)
//     __state__                      in a selector that has it, a state counts as one series for each word. That is 1
//                                    while the state is that word, else 0. A word that it has never had is always 0
#ifndef SK_SITE_SERIES_STATE_PROMQL_LABELS_H
#define SK_SITE_SERIES_STATE_PROMQL_LABELS_H

#include "promql/source.h"
#include "site/series/state/device_labels.h"

// Zeroed, the query names none.
typedef struct sk_promql_labels {
    sk_device_labels devices;      // held
    unsigned of_device, of_fields; // bits of those that are named
    bool of_origin;
    const sk_promql_guide *states; // of the search under way; NULL: its selector has no __state__
    sk_promql_found state;         // whose words are being given, without its labels
    sk_slice words;                // of that
    size_t words_left;
    sk_buffer stored, shown, original, pieces;
} sk_promql_labels;

void sk_promql_labels_name(sk_promql_labels *self, sk_slice name);
void sk_promql_labels_search(sk_promql_labels *self, const sk_promql_guide *guides, size_t count);
bool sk_promql_label_is_described(sk_slice name); // it is derived, so no index can answer for it

// The series' labels (labels.h) with those that are named. Valid until the next call.
sk_slice sk_promql_labels_of(sk_promql_labels *self, const sk_series *series);
// Call it for each series that is found. If it is a state that counts for each word, `found` becomes the first of those,
// and sk_promql_labels_next_word gives the others. The series' store must be held.
void sk_promql_labels_expand(sk_promql_labels *self, const sk_series *series, sk_promql_found *found);
bool sk_promql_labels_next_word(sk_promql_labels *self, sk_promql_found *out); // false: there are no more

// Turns the block of a series that has `word` (sk_promql_stored) into ones and zeros. Valid until the next call.
void sk_promql_labels_compare(sk_promql_labels *self, unsigned word, sk_promql_block *block);
double sk_promql_word_value(double value, unsigned word); // the same for one value
void sk_promql_labels_deinit(sk_promql_labels *self);

#endif

// Each evaluation of a group is compared with the results that hold (held_results.h), and the difference becomes findings.
//
// A result that the query gives is true. One that it no longer gives is false, unless an input behind it is missing. Then
// it is unknown, and its alarm stays as it is. A rule that switches asks more closely (gaps.h).
#ifndef SK_SITE_RULES_NODE_RESULTS_H
#define SK_SITE_RULES_NODE_RESULTS_H

#include "site/rules/node/held_results.h"

// One evaluation. Set the first five, and zero the rest.
typedef struct sk_result_diff {
    sk_rule_results *results;
    const sk_rule_values *values;
    sk_look *look;
    sk_moment moment;
    bool is_past;      // the moment says nothing of the present
    bool is_last_step; // see unjudged.h
    unsigned trials;   // a bit for each trial that has run without clashes

    sk_buffer clashes; // see promql/clashes.h
    bool is_cut;       // a result has found no room
    sk_buffer name, labels;
    sk_ordered low_counts; // the index of low_counts.h
} sk_result_diff;

// The query gives this label set. Without `may_begin` that only keeps a result which holds already.
void sk_result_diff_add(sk_result_diff *comparison, sk_slice set, double value, bool may_begin);
void sk_result_diff_add_tried(sk_result_diff *comparison, sk_slice set, double value,
                              bool may_begin); // a trial gives it; these come first
void sk_result_diff_end(sk_result_diff *comparison);
void sk_result_diff_deinit(sk_result_diff *comparison);

#endif

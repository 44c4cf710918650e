// The results for which a query holds, as the rule's rows will have them once the findings so far are ordered. Each
// evaluation of a group is compared with them, and the difference becomes findings.
//
// A result that the query gives is true. One that it no longer gives is false, unless an input behind it is missing. Then
// it is unknown, and its alarm stays as it is. A rule that switches asks more closely (gaps.h).
#ifndef SK_SITE_RULES_NODE_RESULTS_H
#define SK_SITE_RULES_NODE_RESULTS_H

#include "site/rules/node/backlog.h"
#include "site/rules/node/departures.h"
#include "site/rules/node/values.h"

// Set the first two, and zero the rest.
typedef struct sk_rule_results {
    sk_rule_backlog *backlog;
    uint64_t for_ms; // the rule's FOR; 0 below level 6
    sk_ordered held; // the results, keyed by group and hash of the name
    uint64_t evaluations;
    bool has_gained_input, has_lost_input; // since the last look that evaluated, if the rule switches
    bool has_regained_input;               // likewise: one is back for which no value has stood
    sk_ordered departures;                 // likewise, for any rule
    sk_ordered ended;                      // by the first look, with the keys of `held` (unjudged.h)
    // What the trials give (values.h), with the keys of `held`.
    sk_ordered filled, fresh, resumed, recent, unvetoed, present, bridged, heard; // in the evaluation under way
    sk_ordered undeleted, run_out, levels, left;                                  // likewise
    sk_ordered filled_before; // `filled` of each group's last evaluation
    sk_buffer
        by_last_values; // in the evaluation under way, what may begin by G1 of gaps.h: values and sized label sets
} sk_rule_results;

void sk_rule_results_load(sk_rule_results *results, const sk_keyspace *keyspace, uint64_t rule,
                          const sk_label_choice *group, bool start_waits);
void sk_rule_results_wake(const sk_rule_results *results, sk_ordered *moments); // adds the present of their groups
// After each judgement of an input. `are_known`: this is not the first look.
void sk_rule_results_follow_input(sk_rule_results *results, const sk_rule_gaps *gaps, bool are_known,
                                  const sk_watched_input *before, const sk_watched_input *input);
void sk_rule_results_clear(sk_rule_results *results);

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

// A rule's query, parsed, and what each of its selectors has to do with its results.
//
//     avg by (place) (temperature) - on (place) setpoint > 3
//
// A result of this shares only `place` with the series behind it. So a hash of that label leads from a series to its
// results and back, and each place is a *group* that can be evaluated without the others.
#ifndef SK_SITE_RULES_STATE_CONDITION_H
#define SK_SITE_RULES_STATE_CONDITION_H

#include "promql/syntax.h"
#include "site/rules/state/lacks.h"
#include "site/rules/state/measure.h"

// The labels in a list (`keeps`), or all others. A metric's name and metadata are never among them, and the
// site of a copy always is (other_sites.h). Zeroed: all labels.
typedef struct sk_label_choice {
    sk_label_names list;
    bool keeps;
} sk_label_choice;

bool sk_label_choice_has(const sk_label_choice *choice, sk_slice name);
uint64_t sk_label_choice_hash(const sk_label_choice *choice, sk_slice set); // hashes the set's chosen labels
// Leaves in `choice` the labels that `other` has too.
void sk_label_choice_narrow(sk_arena *arena, sk_label_choice *choice, sk_label_choice other);

typedef struct sk_condition_selector {
    const sk_expr *expr;
    sk_label_choice shared;   // a result has the same values for these as the series behind it
    sk_label_choice possible; // and it has no other labels than these
    sk_label_choice pairing;  // if it is paired: its series meet their partners by these (node/partners.h)
    bool is_paired;           // it is on one side of a comparison, a calculation or an `and`
    bool is_renamed;          // on the way to the result, labels may be added
    bool reads_present;       // it stands for its series' present values, and not for their samples
    bool is_input;            // the rule cannot know its answer without these series
    bool is_required;         // the rule cannot hold without such series
    bool
        may_be_missing; // the query provides for having no such series: behind `unless`, in absent(), before `or vector`
    bool needs_history;      // its look-back needs more than a series' newest sample, which no retention takes
    bool counts;             // a window without samples is an answer
    bool is_counted;         // it is in a count that the query compares (empty_windows.h)
    bool is_operand;         // the query weighs the level of its look-back against other series, with no fallback
    bool is_of_rise;         // it weighs that level against the same metric, as against a baseline
    bool is_evidence;        // its values count, and not only whether there are any
    bool has_veto;           // the query may give a result only because such a series is missing (vetoes.h)
    const sk_expr *join;     // the join that takes it as one side, with unchanged labels; NULL: none
    uint64_t extra_reach_ms; // how far the subqueries around it reach back
    uint64_t look_back_ms;   // that reach, plus its own window and all offsets
    enum sk_measure measure; // what the query takes from the look-back
    enum sk_measure window_measure; // and from its own window, whatever lies around that
    enum sk_lack lack;              // which lack of its samples may make the query give a result
    enum sk_divisor divisor;        // if it is a meter whose window ends at the present
} sk_condition_selector;

typedef struct sk_condition {
    sk_syntax syntax;
    const sk_expr *expr;
    sk_condition_selector *selectors;
    size_t count;
    sk_buffer counted; // the addresses of the windows of those counts
    sk_label_choice group;
    sk_label_choice meeting; // series meet only if these are equal. It stays if a query puts all into one group
    bool is_momentary;       // it depends on present values alone, so time does not change it
} sk_condition;

static inline bool sk_function_counts_samples(enum sk_function_code code)
{
    return code == SK_FN_COUNT_OVER_TIME || code == SK_FN_SUM_OVER_TIME || code == SK_FN_PRESENT_OVER_TIME ||
           code == SK_FN_CHANGES || code == SK_FN_RESETS;
}

static inline enum sk_measure sk_function_measure(enum sk_function_code code)
{
    if (code == SK_FN_AVG_OVER_TIME || code == SK_FN_MIN_OVER_TIME || code == SK_FN_MAX_OVER_TIME ||
        code == SK_FN_LAST_OVER_TIME || code == SK_FN_QUANTILE_OVER_TIME)
        return SK_MEASURE_LEVEL;
    bool is_difference = code == SK_FN_RATE || code == SK_FN_INCREASE || code == SK_FN_DELTA || code == SK_FN_DERIV;
    return is_difference ? SK_MEASURE_DIFFERENCE : SK_MEASURE_TOTAL;
}

bool sk_selectors_may_be_namesakes(const sk_expr *one, const sk_expr *other);

// False: `why` has gained what is wrong. It must be deinitialised either way.
bool sk_condition_init(sk_condition *condition, sk_slice text, sk_buffer *why);
void sk_condition_deinit(sk_condition *condition); // also accepts a zeroed condition

// The longest time between two evaluations with which each reading is in a window of some, even if it or they are a
// little late. It is at most `every_ms`.
uint64_t sk_condition_period_ms(const sk_condition *condition, uint64_t every_ms);

// False: no series of this selector is behind a result with this label set.
bool sk_condition_may_give(const sk_condition_selector *selector, sk_slice set);

#endif

// What a query that switches makes of an input whose last reading has been deleted (site/series/state/last_deleted.h).
// As in a plain rule (state/revalued.h), a deletion may stop a device at once, but starts none and releases no cut-out.
// So the query is also tried with the deleted values in place.
//
// Invariants
//   D1  A cut-out that had tripped before the deletion does not end while that trial gives it.
//   D2  The deleted value leaves the trial when an input of another selector reports, since a set-point may never be
//       written again. It stays if only its date was wrong, and an emptied series keeps the value that it ended with.
//   D3  A result that the trial does not give starts nothing, if its word is one that waits (state/starts.h). If the series
//       has no value left that holds, any input's report then takes the deleted one out of the trial.
//   D4  A window is tried with the deleted value alone. A total, or a value that was not valid, stays as it is. So the
//       release and the start also wait for any input's report. They do so too if the deleted sample lay ahead, since the
//       present one may have gone with it. After a wrong date, the release waits for the series' own report.
//       While a total lacks the deleted reading, no other series' report ends the wait of a release, or of a start on too
//       little.
//   D5  So it does if such a series was emptied, unless the other inputs have since given the result by themselves.
//   D6  If all series of a selector are emptied, the query can give nothing. A cut-out then trips by the trial, once
//       another input has reported. So it keeps its last limit.
#ifndef SK_SITE_RULES_NODE_DELETIONS_H
#define SK_SITE_RULES_NODE_DELETIONS_H

#include "site/rules/node/gaps.h"
#include "site/rules/node/look_for_unknown.h"

// When the inputs of a group have last reported. Zero it first.
typedef struct sk_group_reports {
    size_t selector; // of the latest report
    uint64_t latest_ms;
    uint64_t other_ms; // the latest of any other selector
} sk_group_reports;

// What the deletions behind a result ask of it. Zeroed: nothing.
typedef struct sk_deletion_doubts {
    uint64_t deleted_ms;  // the latest that has changed a value
    uint64_t untried_ms;  // a report must be later than this, by D4
    uint64_t emptied_ms;  // the latest of D5
    uint64_t reported_ms; // the latest report of an input without a deletion
    bool is_misdated, is_untried_misdated;
    bool holds_start; // D3
    bool has_final;   // an emptied series is tried with the value that it ended with
} sk_deletion_doubts;

// At each judgement of an input. `keyspace` has the series, and is NULL if that is gone, retired or of a mergeable space.
void sk_deletions_follow(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                         const sk_keyspace *keyspace, const sk_series *series, sk_watched_input *input);
// Whether the rule goes on without the input since that judgement. An emptied series still counts for a cut-out.
bool sk_deletions_has_lost(const sk_watched_input *before, const sk_watched_input *input);

void sk_group_reports_add(sk_group_reports *reports, const sk_watched_input *input);
bool sk_deletions_can_try(const sk_rule_gaps *gaps, const sk_watched_input *input);
// D2, for an input that can be tried. NaN: it has its own value in the trial.
double sk_deletions_tried_value(const sk_rule_gaps *gaps, const sk_group_reports *reports,
                                const sk_watched_input *input, uint64_t wall_ms);

sk_deletion_doubts sk_deletion_doubts_of(const sk_rule_gaps *gaps, const sk_watched_input *input, uint64_t wall_ms);
void sk_deletion_doubts_merge(sk_deletion_doubts *all, const sk_deletion_doubts *more);
// `is_tried`: the trial gives the result. `outlasted_ms` was its `emptied_ms` when it was last given.
bool sk_deletions_hold_release(const sk_deletion_doubts *doubts, bool is_tried, uint64_t outlasted_ms);
bool sk_deletions_hold_start(const sk_deletion_doubts *doubts, bool is_tried);
// D6. `own` are the doubts of one selector, and `all` those of the result.
bool sk_deletions_have_emptied(const sk_deletion_doubts *own, const sk_deletion_doubts *all);

#endif

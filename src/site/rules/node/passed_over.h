// Has a rule passed over a sample that would have changed its verdict? Then it warns in its alarm SK_SUBJECT_CLOCK, and
// judges as before. Such a sample is
//
//     the last one of a suspect series (state/stuck_clock.h), which may be the present value,
//     one from a clock that has fallen back, if older samples share its window and may change the result,
//     part of an old upload (state/old_uploads.h), or
//     part of a late run (state/late_runs.h), if the rule is a query that judges no backlog of this input.
//
// The first two also blind an urgent cut-out with a safe word, if they are beyond the limit. The last two must be dated
// after the rule was given its limit. Their warning lasts a day.
// The same alarm carries the warnings of samples_ahead_warning.h.
//
// Where one series can fire a query alone, its *stand-in* answers at once, and names the very series. That is the plain
// rule that the query is to this input:
//
//     max(avg_over_time(t[10m])) > 8 or leak == 1        t > 8 WINDOW 10m AGGREGATION avg
//
// For any other old upload, and for late runs, the query itself is evaluated (upload_search.h).
#ifndef SK_SITE_RULES_NODE_PASSED_OVER_H
#define SK_SITE_RULES_NODE_PASSED_OVER_H

#include "site/rules/node/look.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/old_uploads.h"

// Call it after the input has been judged. Returns the wall time at which to look again. `subject` is empty for an input
// that is not needed, such as a flag behind `unless`. That has no alarm for its silence, and warns only of uploads
// and of a start that waits.
uint64_t sk_look_at_passed_over(sk_look *look, const sk_rule *rule, sk_watched_input *input, const sk_rule_input *how,
                                bool may_tell, sk_slice subject);
sk_slice sk_look_name_clock_alarm(sk_look *look, sk_slice key); // replaces the look's text

enum { SK_BACKLOG_BEHIND = 64, SK_BACKLOG_IN_ORDER = 128 }; // as `passed_by`, for the period of a late run

typedef struct sk_upload_periods {
    size_t count;
    sk_old_period list[SK_OLD_PERIODS_MAX + SK_LATE_RUNS_MAX];
    bool is_coming;             // an old upload may still be growing, and is left out
    uint64_t ripe_ms, until_ms; // the wall times at which the list gains or loses some; SK_RULE_NEVER: it does not
} sk_upload_periods;

// The series' periods of these kinds that the rule may have to warn of.
sk_upload_periods sk_passed_over_periods(const sk_hearing *hearing, const sk_rule *rule, const sk_keyspace *keyspace,
                                         sk_slice key, const sk_series *series, unsigned kinds);

#endif

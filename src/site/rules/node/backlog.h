// A query with windows is evaluated for the present. Readings that are older than a window when they arrive are in no
// such evaluation, so they are its *backlog*. The query is then *replayed*: it is evaluated for their times too, in steps
// of a tenth of its shortest window. Each step is a late moment (moments.h), for the results of those inputs alone.
#ifndef SK_SITE_RULES_NODE_BACKLOG_H
#define SK_SITE_RULES_NODE_BACKLOG_H

#include "site/rules/node/inputs.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/journal.h"

enum { SK_LATE_MAX_MS = 24 * 60 * 60 * 1000 }; // as in state/arrivals.c

// Zeroed, the query is never replayed.
typedef struct sk_rule_backlog {
    uint64_t step_ms;
    uint64_t looks; // that have begun
    bool waits;     // some input may have one
} sk_rule_backlog;

sk_rule_backlog sk_rule_backlog_of(const sk_condition *condition, uint64_t every_ms);
void sk_backlog_hear(sk_rule_backlog *backlog, const sk_condition *condition, sk_watched_input *input,
                     const sk_series_news *news, uint64_t wall_ms);
// For an input of another space, of which no journal tells. `seen` is 1 + the time of its newest sample at the last look.
void sk_backlog_find(sk_rule_backlog *backlog, const sk_condition *condition, sk_watched_input *input,
                     const sk_series *series, uint64_t seen, uint64_t wall_ms);
// More of it is to be expected, so the present does not yet say how it has ended.
bool sk_backlog_goes_on(const sk_watched_input *input, uint64_t wall_ms);
// Takes the group's earliest step, and sets `is_replayed` in the inputs that it is for. False: there is none.
bool sk_backlog_take(sk_rule_backlog *backlog, const sk_rule_inputs *inputs, uint64_t group, uint64_t wall_ms,
                     uint64_t *time);

#endif

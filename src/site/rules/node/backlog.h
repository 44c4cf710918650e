// A query with windows is evaluated for the present. Readings that are older than a window when they arrive are in no
// such evaluation, so they are its *backlog*. The query is then *replayed*: it is evaluated for their times too, in steps
// of a tenth of its shortest window. Each step is a late moment (moments.h), for the results of those inputs alone.
//
// The journal tells of a backlog as it comes. What has come before this leader, or into another space, is found from the
// series' late runs (state/late_runs.h). So it is for a query that each reading wakes, whose steps are those readings.
// A mergeable space has no runs, but holes (holes.h). What another space has got in order, each survey finds by its times.
//
// An input's place is stored ahead of each change of a result that it is behind. A new leader may therefore repeat steps,
// but only the last one that has changed something and those since, which change nothing a second time.
#ifndef SK_SITE_RULES_NODE_BACKLOG_H
#define SK_SITE_RULES_NODE_BACKLOG_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/node/moments.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/journal.h"

// Zeroed, the query is never replayed.
typedef struct sk_rule_backlog {
    uint64_t step_ms, for_ms;
    sk_ordered *moments; // NULL unless each reading wakes the query
    bool switches;       // the rule switches a device
    uint64_t looks;      // how many looks have begun
    bool waits;          // some input may have a backlog
    bool owes;           // some input may have `owes_place` set
    bool is_urgent;      // places must be stored when this look ends
    sk_ns stored_at;     // when places were last stored
    uint64_t changed_ms; // the latest time for which a result has changed
    bool takes_over;     // this look is the first of a leader or of a definition
    bool is_current;     // nothing has been written since the look began
} sk_rule_backlog;

sk_rule_backlog sk_rule_backlog_of(const sk_condition *condition, uint64_t every_ms);
void sk_backlog_hear(sk_rule_backlog *backlog, const sk_condition *condition, sk_watched_input *input,
                     const sk_series_news *news, uint64_t wall_ms);
// Whether the query is evaluated for the input's late readings of the last day. Otherwise see passed_over.h.
bool sk_backlog_is_judged(const sk_rule_backlog *backlog, const sk_condition *condition, const sk_look *look,
                          const sk_watched_input *input);
// Whether the input may have a part in the result with these labels.
bool sk_backlog_is_behind(const sk_condition *condition, const sk_watched_input *input, sk_slice set);
// For an input of another space, or one that lacks news. `before` is the input as the last look has left it.
void sk_backlog_find(sk_rule_backlog *backlog, const sk_condition *condition, sk_watched_input *input,
                     const sk_series *series, const sk_watched_input *before, const sk_look *look);
// For an input of a mergeable space, in place of sk_backlog_follow_runs.
void sk_backlog_follow_holes(sk_rule_backlog *backlog, const sk_condition *condition, sk_watched_input *input,
                             const sk_series *series, sk_look *look);
// For deferred readings that a guess has reached before anything has shown how late they were.
void sk_backlog_follow_guess(sk_rule_backlog *backlog, sk_watched_input *input, const sk_watched_input *before,
                             const sk_keyspace *keyspace, const sk_series *series, const sk_look *look);
// Whenever the input is judged, and after sk_backlog_find. `keyspace` has its series.
void sk_backlog_follow_runs(sk_rule_backlog *backlog, const sk_condition *condition, sk_watched_input *input,
                            const sk_keyspace *keyspace, sk_look *look);
// The result with these labels is about to change at this moment.
void sk_backlog_before_change(sk_rule_backlog *backlog, const sk_condition *condition, sk_look *look, sk_moment moment,
                              sk_slice set);
void sk_backlog_end_look(sk_rule_backlog *backlog, sk_look *look); // adds the places that have moved to its findings
void sk_backlog_give_up(const sk_rule_inputs *inputs); // findings are lost, so the stored places count again
// Whether more of the input's backlog is expected, so that the present does not yet say how it has ended.
bool sk_backlog_goes_on(const sk_watched_input *input, uint64_t wall_ms);
// Takes the group's earliest step, and sets `is_replayed` in the inputs that it is for. False: there is none.
bool sk_backlog_take(sk_rule_backlog *backlog, const sk_rule_inputs *inputs, uint64_t group, uint64_t wall_ms,
                     uint64_t *time);
// The result with these labels needs the step after this one too, even if that has been judged before.
void sk_backlog_prolong(sk_rule_backlog *backlog, const sk_condition *condition, sk_look *look, sk_moment step,
                        sk_slice set);

#endif

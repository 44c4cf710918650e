// A rule's query at the leader, for as long as its definition stays. Each look (look_for_unknown.h) brings the inputs up to date, and
// evaluates the groups for which something has changed.
//
//     survey.h, inputs.h     which series it reads     moments.h   for which times it must be evaluated
//     values.h               what an evaluation sees   results.h   what becomes of its results
//     gather.h               how that is taken from the inputs
//     gaps.h                 what a rule that switches makes of missing inputs
//     backlog.h              windows over readings that have come late
//     upload_search.h        late readings that it has not judged
//     meters.h               answers that leave out some of a meter's use
//
// From level 6 on a momentary condition is evaluated for each reading, unless the rule's EVERY is longer than usual. Since that costs as
// much as the reading's group, a large group is evaluated only each EVERY, and when a contact changes.
#ifndef SK_SITE_RULES_NODE_QUERY_H
#define SK_SITE_RULES_NODE_QUERY_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/journal.h"

typedef struct sk_rule_query sk_rule_query;

sk_rule_query *sk_rule_query_open(const sk_rule *rule, sk_rule_inputs *inputs, unsigned level); // borrows `inputs`
void sk_rule_query_close(sk_rule_query *query);

// False: it is *polled*. It has a look each period, for which the inputs that are due wait.
bool sk_rule_query_is_woken(const sk_rule_query *query);
uint64_t sk_rule_query_period_ms(const sk_rule_query *query); // EVERY, or less for a short window (state/condition.h)
// True: the readings wait to be evaluated. Else the caller makes the input due.
bool sk_rule_query_hear(sk_rule_query *query, sk_watched_input *input, const sk_series_news *news);
// The same for a query that readings do not wake. If the last will have left a short window about by the next look, it
// returns how long that still takes, and otherwise 0.
sk_ns sk_rule_query_hear_polled(sk_rule_query *query, sk_watched_input *input, const sk_series_news *news,
                                uint64_t wall_ms);
bool sk_rule_query_has_work(const sk_rule_query *query);

// WAITS: for the disk. After FAILED `why` has gained a sentence, and the look's findings are void. After ENDED it may have
// too, if they are not complete.
enum sk_rule_query_state { SK_QUERY_GOES_ON, SK_QUERY_WAITS, SK_QUERY_ENDED, SK_QUERY_FAILED };
enum sk_rule_query_state sk_rule_query_slice(sk_rule_query *query, sk_look *look, const sk_rule *rule, sk_buffer *why);
bool sk_rule_query_loses_space(const sk_rule_query *query); // the look must be given up in this turn
// The look, or its findings, have come to nothing. The next must be a survey.
void sk_rule_query_give_up(sk_rule_query *query);
void sk_rule_query_forget(sk_rule_query *query);          // frees its results and moments; it must not look again
uint64_t sk_rule_query_bytes(const sk_rule_query *query); // about what those take

#endif

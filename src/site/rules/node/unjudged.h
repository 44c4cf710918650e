// A leader may die before it has judged the last readings: a survey finds those of another space only every ten seconds.
// So the next leader of a query that each reading wakes judges the last ones again, as late moments (moments.h).
//
// That repeats no alarm, since each group stores when a result has last ended, and only what follows is judged. It
// delays no switching, since it waits for the second survey and passes by the groups that have a result by then.
//
// A query with windows gets one *last step* (backlog.h) instead, for the last moment before an outage. A later one would
// take the outage for a lack of readings. The step follows the present in the first look, and so delays no switching
// either. It begins only what did not hold a little earlier, and what that look has not ended. It cannot try a
// lost input as it last was, so a group in which one could hold the rule back (G9 of gaps.h) has no such step.
#ifndef SK_SITE_RULES_NODE_UNJUDGED_H
#define SK_SITE_RULES_NODE_UNJUDGED_H

#include "site/rules/node/gaps.h"
#include "site/rules/node/moments.h"

// The times of the readings that may be unjudged. There are none if `to` is 0.
typedef struct sk_unjudged {
    uint64_t from, to;
} sk_unjudged;

// At the end of each survey. Returns what the next one has to judge.
sk_unjudged sk_unjudged_after(sk_look *look, bool was_first);
// Call this for each input that a survey finds. `has_result` says whether the input's group has a result.
void sk_unjudged_follow(sk_unjudged unjudged, sk_look *look, sk_watched_input *input, bool has_result,
                        sk_ordered *moments);
void sk_unjudged_note_end(sk_look *look, sk_moment moment); // before the finding that ends a result

typedef struct sk_last_step {
    sk_ordered_key next; // where the search for a group goes on
    uint64_t group, time;
    uint64_t judged_ms; // the old leader has seen what held at this time
} sk_last_step;

// In the first look, with `step` zeroed at first. It moves on to the next group that has a last step, and sets
// `is_replayed` in the inputs that the step is for. False: there is none.
bool sk_unjudged_next_step(const sk_look *look, const sk_rule *rule, const sk_rule_gaps *gaps, uint64_t period_ms,
                           sk_last_step *step);

#endif

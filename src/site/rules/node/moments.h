// The moments for which a query has yet to be evaluated, group by group (state/condition.h). Each reading is one, so a
// query misses no peak that a plain rule sees, however late the leader comes to it.
#ifndef SK_SITE_RULES_NODE_MOMENTS_H
#define SK_SITE_RULES_NODE_MOMENTS_H

#include "site/rules/node/look_for_unknown.h"

#define SK_MOMENT_PRESENT UINT64_MAX

typedef struct sk_moment {
    uint64_t group;
    uint64_t time;           // the reading's time, or SK_MOMENT_PRESENT
    sk_watched_input *input; // the reading's input; NULL: there is no reading, or the input has gone
    bool is_late;            // the reading came after a newer one
    bool is_early;           // for the present moment: a reading has come with a future time
} sk_moment;

// Whether the input's group is too large to be evaluated for each reading.
bool sk_moments_are_spared(const sk_rule_inputs *inputs, const sk_watched_input *input);
// Whether a contact has changed since the input was as `before`. That is judged even in such a group.
bool sk_moments_has_toggle(const sk_watched_input *before, const sk_series *series);
// Adds a moment for each of the input's samples from `from` to `to`.
void sk_moments_add(sk_ordered *moments, sk_watched_input *input, uint64_t from, uint64_t to, bool are_late);
void sk_moments_add_present(sk_ordered *moments, uint64_t group);

// The earliest moment of the first group from `group` on, without its input. False: there is none.
bool sk_moments_peek(const sk_ordered *moments, uint64_t group, sk_moment *out);
// Removes that moment, which must exist.
sk_moment sk_moments_take(sk_ordered *moments, uint64_t group, const sk_look *look);
// Moves `time` to the input's first sample after it and before `end`. False: there is none.
bool sk_moments_find_next(const sk_look *look, const sk_watched_input *input, uint64_t *time, uint64_t end);

#endif

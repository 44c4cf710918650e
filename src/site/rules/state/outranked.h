// A sample that is stamped ahead is *outranked* once a present reading has come after it. It says nothing of the present,
// even when its time has come. Times do not show the order of arrival, so from level 6 on such a series has a row.
//
//     ----x------x---------o----------o----->    x a reading, o outranked
//              present              newest
#ifndef SK_SITE_RULES_STATE_OUTRANKED_H
#define SK_SITE_RULES_STATE_OUTRANKED_H

#include "site/rules/state/device_clock.h"
#include "site/rules/state/table.h"

// Times of samples. Zeroed: none is outranked.
typedef struct sk_outranked {
    uint64_t present; // the last reading that arrived after `newest`
    uint64_t newest;
    uint64_t passed; // the last outranked one before `present`; 0: none
    uint64_t stray;  // a lone sample ahead that a delayed reading has come after, so either may be the newer; 0: none

    // The last clock that has stepped back by more than a little. Its samples mix a query's windows (mixed.h).
    uint64_t mixed_to; // the last of them; 0: none
    uint64_t step_ms;  // An earlier and greater step stands in for it, while that may still matter.
} sk_outranked;

// These four decide outcomes.
void sk_outranked_put(sk_rule_editor *editor, sk_slice key, sk_outranked marks);
void sk_outranked_note(sk_rule_editor *editor, const sk_series_event *late, const sk_device_clock *clock);
void sk_outranked_follow_removal(sk_rule_editor *editor, const sk_series_event *removing);
void sk_outranked_follow_move(sk_rule_editor *editor, const sk_series_event *removing);
sk_outranked sk_outranked_of(const sk_keyspace *keyspace, sk_slice key);

static inline bool sk_is_outranked(const sk_outranked *outranked, uint64_t time)
{
    return time > outranked->present && time <= outranked->newest;
}

#endif

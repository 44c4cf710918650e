// A query's input is judged by its own time (stamping.h), to which the look is moved meanwhile.
#ifndef SK_SITE_RULES_NODE_OWN_TIME_H
#define SK_SITE_RULES_NODE_OWN_TIME_H

#include "site/rules/node/look_for_unknown.h"

typedef struct sk_own_time {
    int64_t lag_ms;
    uint64_t since_ms, back_ms;
} sk_own_time;

// Gives the look the input's own time, even if that is too early for the site's last return, as in 1970.
sk_own_time sk_own_time_enter(sk_look *look, const sk_watched_input *input);
void sk_own_time_leave(sk_look *look, sk_own_time shifted);

#endif

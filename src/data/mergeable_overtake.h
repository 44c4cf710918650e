// Each actor's operations arrive in order, but they can overtake another actor's.
#ifndef SK_DATA_MERGEABLE_OVERTAKE_H
#define SK_DATA_MERGEABLE_OVERTAKE_H

#include "data/mergeable.h"

// Whether a peer may get our operation before a change that its context names. The peer then counts that change as
// merged, so the operation must also remove what that change removed, of which only base may still tell:
//   1. All have v. A replaces it by w, and C misses that.
//   2. B has settled v. It replaces w by x, in an operation that names only w.
//   3. C keeps v beside x. A's state seems to hold nothing new, so C's may prevail over it (mergeable_merge.c).
static inline bool sk_may_overtake(const sk_mergeable *state, const sk_context *context)
{
    for (size_t i = 0; i < context->vector.count; i++) {
        sk_dot change = context->vector.list[i];
        if (change.actor != state->self && !sk_vector_has(&state->base, change)) return true;
    }
    return false;
}

#endif

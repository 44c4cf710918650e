// Scripts that the leader has had to stop. Other writes wait while a script runs, so a program that keeps retrying an
// endless loop would stop its space. After costly stops in a row, a user's call gets the same error without running, for
// ten times as long as it took. That takes two stops of the very same call. With changing arguments it takes many, since
// a program may be looking for a batch that fits. This is only in the leader's memory.
#ifndef SK_NODE_SPACE_RUNAWAYS_H
#define SK_NODE_SPACE_RUNAWAYS_H

#include "node/env/env.h"
#include "node/space/envelope.h"

enum { SK_RUNAWAYS_MAX = 4 };
enum sk_runaway_kind { SK_RUNAWAY_CALL, SK_RUNAWAY_SCRIPT, SK_RUNAWAY_KINDS };

typedef struct sk_runaway {
    uint64_t hash; // with its user; 0: the place is free
    uint64_t stops;
    sk_ns cpu_began; // of its present run
    sk_ns paused_until;
    sk_buffer entry; // of its last stop
} sk_runaway;

// Zeroed: none.
typedef struct sk_runaways {
    sk_runaway lists[SK_RUNAWAY_KINDS][SK_RUNAWAYS_MAX];
    size_t added[SK_RUNAWAY_KINDS];
} sk_runaways;

// Before a request runs. Returns the entry that is to be ordered in its place, or nothing.
sk_slice sk_runaways_begin(sk_runaways *runaways, const sk_env *env, const sk_envelope *request);
// After its last run. `stop` is its entry if it was stopped, and otherwise empty.
void sk_runaways_end(sk_runaways *runaways, const sk_env *env, const sk_envelope *request, sk_slice stop);
void sk_runaways_deinit(sk_runaways *runaways);

#endif

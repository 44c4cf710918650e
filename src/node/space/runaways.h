// The time that each user has wasted on requests which the leader had to stop. Other writes wait while a script runs, so
// a program that keeps retrying an endless loop would stop its space. A user may waste ten seconds, and then a tenth of
// the time. Beyond that it is *throttled*: its scripts still run, but only briefly. This is only in the leader's memory.
#ifndef SK_NODE_SPACE_RUNAWAYS_H
#define SK_NODE_SPACE_RUNAWAYS_H

#include "node/env/env.h"

enum { SK_RUNAWAYS_MAX = 4 };

typedef struct sk_runaway {
    uint32_t user;
    sk_ns repaid_at; // from then on the place is free
} sk_runaway;

// A zeroed struct has no debts.
typedef struct sk_runaways {
    sk_runaway list[SK_RUNAWAYS_MAX];
    sk_ns cpu_began; // the CPU time when this run began
} sk_runaways;

bool sk_runaways_is_throttled(const sk_runaways *runaways, const sk_env *env, uint32_t user);
void sk_runaways_begin(sk_runaways *runaways, const sk_env *env);       // before each run
sk_ns sk_runaways_cost(const sk_runaways *runaways, const sk_env *env); // of that run so far, to the clock's tick
// After a request's last run, if that was stopped. `entry` has its error. False: the script was not at fault.
bool sk_runaways_note_stop(sk_runaways *runaways, const sk_env *env, uint32_t user, sk_ns cost, sk_slice entry);

#endif

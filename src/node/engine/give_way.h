// Keeps one user's scripts from holding up everybody else. A node's requests take effect in the order of their numbers
// (space/dedup.h), so a reading cannot pass the scripts in front of it, however many there are. Instead they *give way*:
// the leader orders SK_REPLY_GAVE_WAY in their place, and their node sends them again, behind what has waited
// (commit/locked.h).
//
// That happens once another user's request, or a node's own, has waited behind scripts for a quarter of request-timeout,
// or for three quarters if sound scripts have plain writes of their user behind them. Only the time of runs counts, so
// that a slow disk or link turns no script back. Clients' transactions that the leader runs count as scripts.
#ifndef SK_NODE_ENGINE_GIVE_WAY_H
#define SK_NODE_ENGINE_GIVE_WAY_H

#include "node/space/scripts.h"

// After each run of the first request that waits, which is `ran`. It has held up the node for `held`.
void sk_give_way_note_run(sk_scripts *scripts, const sk_env *env, const sk_envelope *ran, sk_ns held, bool was_stopped);

#endif

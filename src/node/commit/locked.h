// Retries ordinary requests that found a key locked (pending/parking.h), with growing pauses, until request-timeout.
// Scripts that have given way (engine/give_way.h) take the same path, without pauses or claims.
//
// A connection's requests stay in order: only its oldest is retried, and only if none behind it has run. If one has,
// which takes a pipeline with writes, the older one fails with TRYAGAIN.
//
// A request that has waited for a while claims its keys (redis/commit/prepared.h), so that a stream of transactions
// cannot starve it.
#ifndef SK_NODE_COMMIT_LOCKED_H
#define SK_NODE_COMMIT_LOCKED_H

#include "node/engine/engine.h"

void sk_locked_turn(sk_parking *parking, const sk_spaces *spaces); // before the engines' turn
sk_ns sk_locked_deadline(const sk_parking *parking);

#endif

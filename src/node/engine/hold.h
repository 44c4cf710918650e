// All nodes send certain entries of a part (`may_wait` in redis/part.h) at about the same moment. The leader holds the
// first for a short while, so that they reach every disk in one sync. They wait in the queue of scripts
// (space/scripts.h), and any other request that joins them there ends the wait at once.
#ifndef SK_NODE_ENGINE_HOLD_H
#define SK_NODE_ENGINE_HOLD_H

#include "node/engine/engine.h"

bool sk_engine_begins_hold(sk_engine *engine, const sk_envelope *envelope); // for one that nothing waits in front of
sk_ns sk_engine_holds_until(const sk_engine *engine);                       // 0: what waits may be ordered

#endif

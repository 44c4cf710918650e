// Whether this node has yet to catch up in a space: to replay its log, and to apply what it has missed.
//
// Its goal is the position that the space had reached when the node found its leader, after a start or a time without
// one. The goal does not move on with later writes, so a busy node that always trails a little is not behind.
// A protocol without a common log leaves sk_status.present at 0, and its nodes are never behind.
#ifndef SK_NODE_ENGINE_BEHIND_H
#define SK_NODE_ENGINE_BEHIND_H

#include "node/engine/engine.h"

void sk_behind_turn(sk_engine *engine); // after the space's status has been updated
bool sk_engine_is_behind(const sk_engine *engine, const sk_status *status);

#endif

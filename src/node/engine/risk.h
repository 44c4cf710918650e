// The engine's part of commits from memory (docs/internals/memory-commit.md). An applied entry may be *at risk*, and
// what outlasts the process, such as a snapshot, must wait until disks have committed it.
#ifndef SK_NODE_ENGINE_RISK_H
#define SK_NODE_ENGINE_RISK_H

#include "node/engine/engine.h"

uint32_t sk_risk_weigh(const sk_engine *engine, const sk_envelope *envelope); // 0: it must wait for disks
void sk_risk_tell(const sk_engine *engine, sk_syncing *out);                  // for each event
bool sk_is_at_risk(const sk_space *space, uint64_t position);                 // or may come to be
// True: it is at risk. Then all nodes are asked to sync in the next turn, instead of at the end of the interval.
bool sk_risk_hurry(sk_engine *engine, uint64_t position);
// Entries are at risk, and there is no leader to end that. No snapshot can be taken, for as long as the node is cut off.
bool sk_risk_is_stalled(const sk_space *space);
// The space has sync-every, but as far as this node sees, memories will not commit its readings for a good while.
bool sk_risk_is_left_to_disks(const sk_engine *engine);
// What a power cut may take of what the space has answered, for people. Returns `out`.
const char *sk_engine_loss(const sk_engine *engine, char *out, size_t size);

#endif

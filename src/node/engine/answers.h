// Replies of a mergeable space that wait for the disk. Its replica runs a request at once and says which record must be
// durable before the client gets the reply. Replies leave in order.
#ifndef SK_NODE_ANSWERS_H
#define SK_NODE_ANSWERS_H

#include "node/engine/engine.h"

// Keeps a copy of the reply to proposal `number` until record `after` is durable, or the space may answer early.
void sk_answers_hold(sk_engine *engine, uint64_t after, uint64_t number, sk_slice reply);
// Sends the replies that are ready. Must not be called while proposals are being delivered.
void sk_answers_release(sk_engine *engine);
bool sk_answers_ready(const sk_engine *engine); // the first reply may leave
void sk_answers_deinit(sk_engine *engine);

#endif

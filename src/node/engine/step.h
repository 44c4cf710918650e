// What step.c offers the other files of this room, besides sk_engine_step.
#ifndef SK_NODE_ENGINE_STEP_H
#define SK_NODE_ENGINE_STEP_H

#include "node/engine/engine.h"

// A message or command of this size takes so long to copy that heartbeats are sent before it.
enum { SK_ENGINE_LARGE_MIN = 256 * 1024 };

void sk_engine_step_init(sk_engine *engine);
void sk_engine_step_deinit(sk_engine *engine);
void sk_engine_catch_up(sk_engine *engine);          // applies as much of the backlog as this turn has time for
bool sk_engine_is_fetching(const sk_engine *engine); // the disk has a read of its log
void sk_engine_durable(sk_engine *engine, uint64_t sequence); // the log is on disk up to here
// Drops the messages for this peer that wait for the disk: its next link may lead to another process.
void sk_engine_drop_held(sk_engine *engine, sk_node_id peer);

uint64_t sk_submit_id(const sk_envelope *envelope); // the request number for SK_EVENT_SUBMIT
void sk_engine_refuse(sk_engine *engine, const sk_envelope *envelope, int why); // tells the request's origin
void sk_engine_refuse_waiting(sk_engine *engine, int why);                      // all requests that wait with scripts

#endif

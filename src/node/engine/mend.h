// An entry that meets a run which cannot be read is applied as if the run were empty (redis/keyspace/flash.h).
//
// On a space's only holder that stands: there is no other result. Any other replica has now *diverged*. It withholds the
// entry's reply, and applies, reads and saves nothing more, but goes on logging, voting and leading. It asks its peers
// for a snapshot of that position or a later one, which replaces its state. Only the runs that it lacks travel.
//
// If every holder in reach has diverged, none has a better result. From level 6 the log then says which one *stands*:
//
//     1. Each reports its result to the leader, as a position and a digest.
//     2. The leader orders the one that is furthest ahead. Holders that are away get some seconds to come back first.
//        If a client may have been answered already, they are waited for: only they can have the result that it got.
//     3. A replica that finds its own result in its backlog notes that in its state, saves a snapshot, and goes on.
//     4. Any other that applies the order finds no such note. It has diverged, even if it could read the run.
//
// Invariant: all replicas that have passed such an order descend from one state.
#ifndef SK_NODE_ENGINE_MEND_H
#define SK_NODE_ENGINE_MEND_H

#include "node/engine/engine.h"

void sk_mend_entry_failed(sk_engine *engine, const sk_envelope *envelope); // just applied; NULL: it has none
void sk_mend_control_applied(sk_engine *engine, const sk_envelope *envelope);
bool sk_mend_take_order(sk_engine *engine, sk_buffer *order); // true: the leader is to submit this control order
void sk_mend_ask(sk_engine *engine, sk_node_id peer, uint64_t position); // for a snapshot of that one, or a later
void sk_mend_work(sk_engine *engine);
sk_ns sk_mend_deadline(const sk_engine *engine);
void sk_mend_receive(sk_engine *engine, sk_node_id from, sk_slice payload); // any SK_FRAME_HISTORY
// Has it diverged, and is this a snapshot of entries that the replica has handed out already?
bool sk_mend_takes(const sk_engine *engine, const sk_snapshot_info *info);
void sk_mend_installed(sk_engine *engine); // any snapshot

#endif

// What an engine does differently when members may lie (protocol/byzantine.h). Other spaces take a peer's word for:
//
//   forwarded writes, answers   here every node submits to its own replica, and answers from its own machine
//   the clock                   a batch carries wall time, which the voters have checked
//   scripts, controls           refused by every replica (space/untrusted.h); the memory limit is in the genesis
//   the second check of rights  left out: only the client's own node checks
//   published messages          ordered like writes
//   snapshots                   checked against a digest that f + 1 members have signed, before they replace ours
#ifndef SK_NODE_ENGINE_BYZANTINE_H
#define SK_NODE_ENGINE_BYZANTINE_H

#include "node/engine/engine.h"
#include "protocol/byzantine.h"

void sk_byzantine_open(sk_engine *engine);
bool sk_byzantine_is_outsider(const sk_engine *engine); // its genesis does not list this node, so it never runs here
bool sk_byzantine_lacks_key(const sk_engine *engine);   // its genesis lists this node, with a key that it has not got
void sk_byzantine_close(sk_engine *engine);
// NULL, or why `node` cannot take part in this space.
const char *sk_byzantine_read_genesis(const sk_env *env, const sk_space_record *record, sk_trust *out);
sk_genesis sk_byzantine_genesis(const sk_space_record *record); // unchecked; it borrows from the record
// Takes the genesis from the catalogue, unless it has a valid one. True: it has just become valid.
bool sk_byzantine_learn_genesis(sk_engine *engine);
bool sk_byzantine_accepts(const sk_engine *engine, enum sk_frame_kind kind);
// Runs a batch's requests while the turn has time. If some are left, backlog.partial is set until resuming has run
// them. Meanwhile the state belongs to no position, so it gets neither a snapshot nor a digest.
void sk_byzantine_apply(sk_engine *engine, const sk_effect *effect);
void sk_byzantine_resume(sk_engine *engine);
sk_ns sk_byzantine_expiry(const sk_engine *engine); // when to order an empty request, so that keys expire

// A snapshot's seats hold the protocol's state and the calls. Restoring leaves the former in engine->seats.
void sk_byzantine_write_seats(const sk_engine *engine, sk_buffer *out);
void sk_byzantine_restored(sk_engine *engine);
// A snapshot's digest is the chain of its chunks (sk_digest_extend), ended by this.
sk_digest sk_byzantine_end_digest(sk_digest chunks, const sk_snapshot_info *info);

#endif

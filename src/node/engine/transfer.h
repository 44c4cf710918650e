// Moving a snapshot to a peer that needs more than the log holds: the file as it is on disk, in pieces, resumable.
//
//     sender                                              receiver
//     OFFER position epoch size sender's boot  ------->   has it already? -> DONE   busy or broken? -> FAILED
//                                              <-------   ACCEPT offset (what it kept of the same offer before)
//     PIECE offset bytes ...                   ------->   to the disk
//       (at most snapshot-inflight-max ahead)  <-------   ACCEPT offset
//                                              <-------   DONE (verified, durable, restored), DAMAGED or FAILED
//
// All frames name position and the sender's boot, so that a late one of an older transfer is recognised. A sender that
// has waited for SK_TRANSFER_REPEAT repeats its offer, and resumes at the offset in the answer. A transfer that makes
// no progress for SK_TRANSFER_SILENCE is given up; the protocol asks again when it still needs it.
// If the snapshot has stubs, the receiver fetches the runs that it lacks (history/exchange.h) before the file gets its
// name, and answers FETCHING to a repeated offer while they come.
// A file that does not fit may be asked for twice, the second time by an ACCEPT of offset 0 (preview.h).
// An older sender ignores DAMAGED, and gets FAILED when it repeats its offer.
#ifndef SK_NODE_TRANSFER_H
#define SK_NODE_TRANSFER_H

#include "node/engine/engine.h"

#define SK_TRANSFER_SILENCE (10 * SK_S)
#define SK_TRANSFER_REPEAT  SK_S
enum { SK_TRANSFER_PIECE_SIZE = 64 * 1024 };

void sk_transfers_init(sk_transfers *transfers);
void sk_transfers_deinit(sk_engine *engine);

void sk_transfer_receive(sk_engine *engine, sk_node_id from, const sk_frame *frame);
void sk_transfer_link_down(sk_engine *engine, sk_node_id peer);
// Pieces, restores, time limits. True: there is more to do at once.
bool sk_transfer_work(sk_engine *engine);
sk_ns sk_transfer_deadline(const sk_engine *engine);
// Gives up all transfers. They are quiet once their disk requests have finished.
void sk_transfers_abort(sk_engine *engine);
bool sk_transfers_quiet(const sk_engine *engine);
bool sk_transfer_installing(const sk_engine *engine);
// The last snapshot from a peer could not be taken, and the space still lacks what it holds.
bool sk_transfer_is_failing(const sk_engine *engine);
// Received bytes that wait for the disk.
size_t sk_transfer_held(const sk_engine *engine);

#endif

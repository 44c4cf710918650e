// The start of a snapshot transfer to a peer, which the replica asks for during a step. transfer.h does the rest.
#ifndef SK_NODE_ENGINE_OFFER_H
#define SK_NODE_ENGINE_OFFER_H

#include "node/engine/engine.h"

typedef struct sk_outgoing {
    sk_list link;
    sk_engine *engine;
    sk_node_id peer;
    uint64_t at_least;
    uint32_t floor;        // that it holds in the history, so that the snapshot's runs stay
    sk_snapshot_info info; // position 0: waits for a snapshot to be taken
    // Open from the first offer on, so that a later snapshot cannot take the file away.
    sk_snapshot_source *source;
    uint64_t next, accepted;
    bool reading;
    bool answered;    // the peer has accepted an offer
    bool asked;       // the last frame that we sent is an OFFER, and it is not answered yet
    sk_ns sent_at;    // of the last frame
    sk_ns checked_at; // likewise, or when we last found it still under way
    sk_ns progress_at;
} sk_outgoing;

// Offers the peer a snapshot of at least that position, after taking a new one if need be.
void sk_transfer_offer(sk_engine *engine, sk_node_id to, uint64_t at_least);
sk_outgoing *sk_outgoing_to(sk_engine *engine, sk_node_id peer); // NULL: none
// For one that waits: opens and offers the newest snapshot, unless that is too old or is just being replaced.
void sk_outgoing_begin(sk_outgoing *out);
void sk_outgoing_offer(sk_outgoing *out); // sends an OFFER of the snapshot that is open

#endif

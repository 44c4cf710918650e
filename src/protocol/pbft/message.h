// The messages of pbft and what they carry, as bytes. docs/internals/pbft.md has the table.
#ifndef SK_PROTOCOL_PBFT_MESSAGE_H
#define SK_PROTOCOL_PBFT_MESSAGE_H

#include "protocol/byzantine.h"
#include "protocol/protocol.h"
#include "wire/codec.h"

// Names a batch. Its history is the hash of its bytes, which contain its parent's history. All zeros: the empty log.
typedef struct sk_pbft_point {
    uint64_t view, position;
    sk_digest history;
} sk_pbft_point;

// A quorum's PREPAREs for one point, or its COMMITs, which imply them. The empty log needs no signers.
typedef struct sk_pbft_certificate {
    sk_pbft_point point;
    bool commits;
    uint8_t signers; // one bit for each member, so nobody can count twice (B03)
    sk_signature signatures[SK_TRUST_MEMBERS_MAX];
} sk_pbft_certificate;

// What a TIMEOUT signs besides the view: the rank of its sender's lock.
typedef struct sk_pbft_claim {
    uint64_t view, position;
    sk_signature signature;
} sk_pbft_claim;

// A timeout certificate: a quorum's TIMEOUTs of one view. View 0 needs no signers.
typedef struct sk_pbft_timeouts {
    uint64_t view;
    uint8_t signers;
    sk_pbft_claim claims[SK_TRUST_MEMBERS_MAX];
} sk_pbft_timeouts;

// Requests of one member. Its bundles are numbered without gaps over all its lives.
typedef struct sk_pbft_bundle {
    unsigned origin; // the index of the member
    uint64_t number;
    uint64_t life;       // random for each start, so that the origin recognises its own
    uint64_t checkpoint; // asks for the checkpoint of this number; 0: for none
    bool complains;      // of a slow primary
    sk_slice requests;
    sk_slice bytes; // set by reading: all of the above, then the signature
} sk_pbft_bundle;

typedef struct sk_pbft_batch {
    sk_digest parent;
    uint64_t view, position, clock_ms;
    sk_slice bundles; // in ascending order of origin
} sk_pbft_batch;

enum sk_pbft_kind {
    SK_PBFT_BUNDLE = 1,  // bytes
    SK_PBFT_PRE_PREPARE, // bytes: a batch; signature: the primary's PREPARE
    SK_PBFT_NEW_VIEW,    // the same for a view's first batch; lock: its parent's certificate; timeouts
    SK_PBFT_PREPARE,     // point, signature
    SK_PBFT_COMMIT,      // point, signature
    SK_PBFT_TIMEOUT,     // number: the view; lock, signature; timeouts: of the view before
    SK_PBFT_STATUS,      // number: the view; point: the end of the log; committed, lock, commit, timeouts; asks
    SK_PBFT_ASK,         // for the batches from `point` down to just above `committed`
    SK_PBFT_BATCHES,     // point: as asked; bytes: sized batches, newest first; none: they are not here
    SK_PBFT_NEED_STATE,  // committed; asks: for a new checkpoint
    SK_PBFT_CHECKPOINT,  // point: position and digest of a snapshot; number: its size; signature
    SK_PBFT_SEND_STATE,  // point: as in the CHECKPOINT
    SK_PBFT_ABSTAIN,     // number: a view in which the sender is recovering. Older programs ignore it
    SK_PBFT_KIND_END
};

// Pointers and slices are borrowed. Only the fields of its kind are used.
typedef struct sk_pbft_message {
    enum sk_pbft_kind kind;
    sk_pbft_point point;
    uint64_t number, committed;
    bool asks;
    sk_signature signature;
    sk_pbft_certificate *lock, *commit;
    sk_pbft_timeouts *timeouts;
    sk_slice bytes;
} sk_pbft_message;

// Room for the certificates of a message that is read.
typedef struct sk_pbft_proofs {
    sk_pbft_certificate lock, commit;
    sk_pbft_timeouts timeouts;
} sk_pbft_proofs;

static inline bool sk_pbft_same(const sk_pbft_point *a, const sk_pbft_point *b)
{
    return a->position == b->position && a->view == b->view && sk_digest_equal(&a->history, &b->history);
}

// Ranks: the view counts before the position.
static inline bool sk_pbft_above(const sk_pbft_point *a, const sk_pbft_point *b)
{
    return a->view != b->view ? a->view > b->view : a->position > b->position;
}

static inline sk_pbft_point sk_pbft_claimed(const sk_pbft_claim *claim)
{
    return (sk_pbft_point){.view = claim->view, .position = claim->position};
}

// Readers check the form only. They return false, or leave the reader bad.
void sk_pbft_message_write(sk_buffer *out, const sk_pbft_message *message);
bool sk_pbft_message_read(sk_slice bytes, sk_pbft_message *out, sk_pbft_proofs *room);
sk_message_facts sk_pbft_describe(sk_slice bytes, sk_buffer *text);
void sk_pbft_point_write(sk_buffer *out, const sk_pbft_point *point);
void sk_pbft_point_read(sk_reader *reader, sk_pbft_point *out);
void sk_pbft_bundle_write(sk_buffer *out, const sk_pbft_bundle *bundle); // with a signature of zeros
bool sk_pbft_bundle_read(sk_reader *reader, sk_pbft_bundle *out);
void sk_pbft_batch_write(sk_buffer *out, const sk_pbft_batch *batch);
bool sk_pbft_batch_read(sk_slice bytes, sk_pbft_batch *out);
sk_pbft_point sk_pbft_batch_point(const sk_pbft_batch *batch, sk_slice bytes);

#endif

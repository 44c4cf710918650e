// The causal protocol's messages (encoded by merger/message.h) and disk records.
//
// A batch is: actor, first, last, closes, needs, sized operations. It holds changes first ... last of one actor.
// `needs` names their dependencies, leaving out the actor's own earlier changes, whatever its earlier batches named,
// and lives that a batch has closed.
// `closes` declares that life of the actor's node, and all earlier ones, complete (0: none).
//
//   kind         fields                                           direction
//   BATCHES      batches                                          writer to all
//   REPORT       wall, life, heard, wanted, digest, exact, seen   to all
//   ASK          session, everything, seen                        catch-up request, to a peer that is ahead
//   LOGGED       session, number, batches                         reply: batches in delivery order
//   CHUNK        session, number, chunk                           reply: a piece of the state
//   GRANT        session, number                                  acknowledges that many parts
//   LOGGED_ALL   session, number                                  follows the last LOGGED
//   DONE         session, number, full, seen, base                follows the last CHUNK
// In a REPORT, `heard` is the life that the receiver last reported (0: none), and `wanted` asks for its report.
//
//   record   fields
//   BATCH    a delivered batch
//   CHUNK    a chunk; merged only when its JOINED follows
//   JOINED   number of chunks, full, since, seen, base. The chunks advance a state from `since` (from anywhere, if
//            full) to `seen`
#ifndef SK_PROTOCOL_CAUSAL_MESSAGE_H
#define SK_PROTOCOL_CAUSAL_MESSAGE_H

#include "protocol/merger/message.h"

enum sk_causal_kind {
    SK_CAUSAL_BATCHES = 1,
    SK_CAUSAL_REPORT,
    SK_CAUSAL_ASK,
    SK_CAUSAL_LOGGED,
    SK_CAUSAL_CHUNK,
    SK_CAUSAL_GRANT,
    SK_CAUSAL_LOGGED_ALL,
    SK_CAUSAL_DONE,
    SK_CAUSAL_KIND_END,
};

enum sk_causal_record { SK_CAUSAL_RECORD_BATCH = 1, SK_CAUSAL_RECORD_CHUNK, SK_CAUSAL_RECORD_JOINED };

// `flag` means: in REPORT, exact (no operation is under way, and the list of members is on disk);
// in ASK, everything; in DONE, full.
extern const sk_merger_form sk_causal_form;

typedef struct sk_causal_batch {
    sk_actor actor;
    uint64_t first, last;
    uint64_t closes;
    sk_slice operations;
    sk_slice bytes; // the whole encoded batch
} sk_causal_batch;

// Ignores batch->bytes.
void sk_causal_batch_write(const sk_causal_batch *batch, const sk_vector *needs, sk_buffer *out);
// Reads the next batch and replaces `needs`. Makes the reader bad unless all operations are the actor's, are numbered
// from first to last without a gap, and `closes` is an earlier life.
void sk_causal_batch_read(sk_reader *reader, sk_causal_batch *out, sk_vector *needs);

#endif

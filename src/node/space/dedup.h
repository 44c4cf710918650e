// Makes every request take effect once, however often it is resent and whoever leads. This is replicated state; the
// Raft thesis (6.3) calls it client sessions.
//
// Each node numbers its requests to a space 1, 2, 3, ... within one life. The space executes them in that order and
// keeps each reply until the origin reports it as answered.
//
//   number <= answered        answered long ago: nothing to say
//   answered < number <= last executed before: the kept reply is given again
//   number == last + 1        executed now
//   number > last + 1         a gap: refused, the origin sends from the gap on again
//   boot < the newest seen    from an earlier life of its origin: refused
#ifndef SK_NODE_DEDUP_H
#define SK_NODE_DEDUP_H

#include "base/ring.h"
#include "node/space/envelope.h"

// Larger replies are not kept, to bound memory and snapshots. A retry of such a request is answered UNKNOWN. This
// affects replicated state and must never change.
enum { SK_DEDUP_REPLY_MAX = 4096 };

// Bounds per origin, in case it never reports anything as answered. Beyond them the oldest replies are forgotten and
// their retries get no answer. These must never change either.
enum { SK_DEDUP_KEPT_BYTES_MAX = 64 * 1024 * 1024, SK_DEDUP_KEPT_COUNT_MAX = 1024 * 1024 };

enum sk_dedup_verdict { SK_DEDUP_EXECUTE, SK_DEDUP_REPEAT, SK_DEDUP_FORGOTTEN, SK_DEDUP_GAP, SK_DEDUP_STALE };

typedef struct sk_dedup_origin {
    sk_node_id origin;
    uint64_t boot;
    uint64_t last;     // greatest number executed
    uint64_t answered; // replies up to here are forgotten
    sk_ring replies;   // of size_t: the sizes of replies answered + 1 ... last
    sk_buffer bytes;   // those replies, one after another, from `start`
    size_t start;
} sk_dedup_origin;

typedef struct sk_dedup {
    sk_dedup_origin *list;
    size_t count;
} sk_dedup;

void sk_dedup_init(sk_dedup *dedup);
void sk_dedup_deinit(sk_dedup *dedup);

// What to do with this envelope (which has an origin). REPEAT sets `reply` (borrowed until the next call). EXECUTE must
// be followed by sk_dedup_executed with the reply.
enum sk_dedup_verdict sk_dedup_judge(sk_dedup *dedup, const sk_envelope *envelope, sk_slice *reply);
void sk_dedup_executed(sk_dedup *dedup, const sk_envelope *envelope, sk_slice reply);

// For a log that can lose answered requests: counts those as executed, so that they leave no gap. Call before judging.
void sk_dedup_skip_lost(sk_dedup *dedup, const sk_envelope *envelope);
// Forgets a higher boot of this origin, so that `boot` is not stale.
void sk_dedup_allow_boot(sk_dedup *dedup, sk_node_id origin, uint64_t boot);

// The placeholder for a reply that was too large to keep.
sk_slice sk_dedup_not_kept(void);
// False for that placeholder.
bool sk_dedup_reply_kept(sk_slice reply);

// The snapshot encoding, the same on all replicas.
void sk_dedup_write(const sk_dedup *dedup, sk_buffer *out);
int sk_dedup_read(sk_dedup *dedup, sk_reader *reader); // replaces; 0 or SK_ECORRUPT (then unchanged)
uint64_t sk_dedup_digest(const sk_dedup *dedup);
size_t sk_dedup_memory(const sk_dedup *dedup);

// The greatest number of this origin's boot that has been executed; 0: none.
uint64_t sk_dedup_last(const sk_dedup *dedup, sk_node_id origin, uint64_t boot);

// Like sk_dedup_judge, but changes nothing. EXECUTE and GAP mean that the request has not been applied.
enum sk_dedup_verdict sk_dedup_look(const sk_dedup *dedup, sk_node_id origin, uint64_t boot, uint64_t number,
                                    sk_slice *reply);

#endif

// The leader's side of forwarding: requests that came in at another node, their *origin*. proposals.h is the origin's
// side.
//
//   FORWARD   varint life (space.h); varint: all numbers up to here are answered; then for each request: varint number,
//             u8 RESP version and flags, varint routing version (if SK_FORWARD_ROUTED), varints user and
//             version (if SK_FORWARD_CALLER, which is set once there are users), sized command
//   ANSWER    varint life; then for each request: varint number, varint error (0, or the negated SK_E* code),
//             sized reply (if the error is 0)
//
// Frames carry the life because it can end while its node runs, when another directory takes its seat for a while. The
// numbers then start again.
//
// A number is submitted once per term, however often it arrives, unless the log refused it. Nothing is forwarded twice:
// a node that does not lead refuses, and the origin looks for the leader.
#ifndef SK_NODE_PENDING_FORWARD_H
#define SK_NODE_PENDING_FORWARD_H

#include "node/space/space.h"

// The two lowest bits hold the RESP version.
enum { SK_FORWARD_ROUTED = 4, SK_FORWARD_CONTROL = 8, SK_FORWARD_CALLER = 16, SK_FORWARD_FLAGS = 31 };

typedef struct sk_forwarding {
    sk_node_id origin;
    uint64_t life;     // from its last frame; 0: none yet
    uint64_t accept;   // the next number to take from it in this term; 0: any
    sk_buffer answers; // this turn's ANSWER frame
} sk_forwarding;

typedef struct sk_forwards {
    sk_space *space;
    sk_forwarding *peers; // one for each peer that has had a link
    size_t count;
} sk_forwards;

// A FORWARD frame that is being read.
typedef struct sk_forward_frame {
    sk_forwarding *from;
    sk_reader reader;
    uint64_t answered;
    bool seated;
} sk_forward_frame;

void sk_forward_init(sk_forwards *forwards, sk_space *space);
void sk_forward_deinit(sk_forwards *forwards);
void sk_forward_peer_up(sk_forwards *forwards, sk_node_id peer);
// Every number may be submitted again: this node is newly elected, or has not seen what became of its entries.
void sk_forward_forget(sk_forwards *forwards);

sk_forward_frame sk_forward_begin(sk_forwards *forwards, const sk_peer *from, sk_slice payload);
// The frame's next request, which the caller must order before it asks again. False: the rest is refused, or there is
// none.
bool sk_forward_next(sk_forwards *forwards, sk_forward_frame *frame, sk_envelope *out);

// An answer for an earlier life is dropped.
void sk_forward_answer(sk_forwards *forwards, sk_node_id origin, uint64_t life, uint64_t number, int error,
                       sk_slice reply);
void sk_forward_refuse(sk_forwards *forwards, sk_node_id origin, uint64_t number, int why);
// An entry of this origin was applied out of order, so the missing numbers may be submitted again.
void sk_forward_gap(sk_forwards *forwards, sk_node_id origin, uint64_t life);
void sk_forward_flush(sk_forwards *forwards); // at the end of a turn

// The largest reply that is sent to a node without a copy.
static inline size_t sk_remote_reply_max(const sk_node_config *config)
{
    size_t link_max = (config->peer_output_max < SK_FRAME_SIZE_MAX ? config->peer_output_max : SK_FRAME_SIZE_MAX) / 4;
    return config->reply_size_max < link_max ? config->reply_size_max : link_max;
}

#endif

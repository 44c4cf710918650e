// Lets small writes pass a large one on a slow link: its bytes go ahead, and it takes its place in the log afterwards.
//
//     origin                      leader                       followers
//       | -- PIECE, PIECE, ... --> | -- PIECE, PIECE, ... ----> |     other frames go between the pieces
//       | <-------- GO ----------- |                            |     a majority lacks no more than a window
//       | -- SPLICE (forward) ---> | -- SPLICE (append) ------> |
//
// A SPLICE is an ordinary frame from which the bytes that the peer was given are cut out. The peer puts them back. So
// the protocol knows nothing of all this: it gets exactly the message that was sent or, if a piece is missing, none.
// Given bytes are cut out only once, so a message that is repeated goes whole. The origin counts as given all that it sent.
//
// An AHEAD frame has a verb u8 and the parcel's id u64, and then
//   PIECE, ASK   varint size of the parcel, varint offset, bytes. ASK is from the origin, and wants a GO
//   GO, DROP     nothing. DROP: no SPLICE will come
//   REFUSE       nothing: the pieces are not kept, so send it whole. From level 4 on; below, its SPLICE is lost
//   SPLICE       the frame's kind u8, varint offset of the cut, varint its length, the payload without it
//
// Pieces are queued only while the link's window has room (members/send_queue.h), so others wait for about a window.
//
// Invariants: given <= bytes.size <= size; a node has at most one parcel of its own that is not proposed, and at most
// twice as many parcels as there are members: the oldest gives way. The parcels of all spaces together have at most
// twice request-size-max; a command that finds no room goes whole (O28).
#ifndef SK_NODE_PENDING_AHEAD_H
#define SK_NODE_PENDING_AHEAD_H

#include "node/space/space.h"

enum sk_ahead_verb { SK_AHEAD_PIECE, SK_AHEAD_ASK, SK_AHEAD_GO, SK_AHEAD_SPLICE, SK_AHEAD_DROP, SK_AHEAD_REFUSE };

typedef struct sk_ahead {
    sk_space *space;
    sk_list parcels;  // oldest first
    sk_slice own;     // the command of ours that is going ahead. Only its address and size are used
    uint64_t spliced; // frames put together so far
} sk_ahead;

void sk_ahead_init(sk_ahead *ahead, sk_space *space);
void sk_ahead_deinit(sk_ahead *ahead);
size_t sk_ahead_memory(const sk_ahead *ahead); // the bytes of all parcels

// Whether a large command may go ahead at all.
bool sk_ahead_suits(const sk_ahead *ahead, sk_slice command);
// Whether a command that suits must wait: it is going ahead, or will when its turn comes. Ask in every turn in which
// the leader can be reached, and propose it at the first false. That comes in time for an answer before `deadline`,
// except in a protected space.
bool sk_ahead_holds(sk_ahead *ahead, sk_slice command, sk_ns deadline);

// As sk_peer_queue for a bulk frame of this space, without the bytes that have gone ahead.
void sk_ahead_queue(sk_ahead *ahead, sk_node_id to, enum sk_frame_kind kind, sk_slice payload);
// Takes an AHEAD frame. True: it stood for `*whole`, whose payload has been appended to the empty `room`.
bool sk_ahead_receive(sk_ahead *ahead, sk_node_id from, sk_slice payload, sk_buffer *room, sk_frame *whole);
void sk_ahead_link_down(sk_ahead *ahead, sk_node_id peer);

// Queues pieces, and frees what is used or outdated. While it is busy it needs every turn, since windows open.
void sk_ahead_turn(sk_ahead *ahead);
sk_ns sk_ahead_deadline(const sk_ahead *ahead);
static inline bool sk_ahead_is_busy(const sk_ahead *ahead)
{
    return !sk_list_empty(&ahead->parcels);
}

#endif

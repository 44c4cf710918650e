// The frames that wait for one peer, with flow control.
//
//     urgent frames   leave at the end of the turn
//     bulk frames     leave in order per space, a chunk per space in turn, while less than `window` is in flight
//
// So an urgent frame never waits behind more than a window of bulk, whether here, in a socket buffer or in a router. A
// frame longer than a chunk is split into PARTs. From time to time a MARK follows the bulk and the peer echoes it
// (MARKED). That acknowledges everything before it and measures the link's speed.
//
// The window is what the link carries in `delay` plus six round trips, between a quarter of a chunk and
// WINDOW_MAX_CHUNKS. After an idle period it is measured afresh. On a fast link a chunk grows to 10 ms of it.
//
// A chunk may leave packed (compression.h). The window then counts its packed bytes.
//
// Invariants: arrived <= sent; one mark is in flight at most; the queue is empty while the link is down.
#ifndef SK_NODE_SEND_QUEUE_H
#define SK_NODE_SEND_QUEUE_H

#include "base/bytes.h"
#include "base/list.h"
#include "base/time.h"
#include "node/members/compression.h"
#include "wire/frame.h"

enum { SK_SEND_BURST = 128 * 1024 }; // so that bytes are still in the processor's cache when the kernel copies them

typedef struct sk_send_queue {
    size_t chunk;
    sk_ns delay;
    sk_buffer urgent; // frames of this turn
    sk_list streams;  // one per space with bulk, in round-robin order
    sk_list spare;
    size_t waiting;         // bytes of bulk
    uint64_t sent, arrived; // bytes of bulk, in all
    sk_ns sent_at;          // when bulk was last sent
    size_t window;
    uint64_t rate;  // bytes a second; 0: not known
    sk_ns trip;     // the shortest round trip of a mark
    bool marked;    // a mark is in flight
    uint64_t mark;  // `sent` when it went
    bool mark_idle; // nothing was under way then
    sk_ns mark_at, mark_again_at;
    sk_ns check_at; // when the queue last ran empty, with `sent` at check_sent; 0: acknowledged
    uint64_t check_sent;
    sk_ns arrived_at;    // the last check_at that a mark has acknowledged
    uint64_t base;       // `sent` at the start of the current measurement,
    sk_ns since;         // and its time; 0: the link is idle
    sk_packers *packers; // NULL: all goes plain
    sk_compression packing;
    bool shrinks; // the last chunk was packed to less than a quarter
    bool paused;  // it has packed enough for one turn
} sk_send_queue;

// `chunk`: the most that one space sends in its turn. `delay`: how long bulk may delay an urgent frame.
void sk_send_queue_init(sk_send_queue *queue, size_t chunk, sk_ns delay);
void sk_send_queue_deinit(sk_send_queue *queue);
// The link is new, or gone.
void sk_send_queue_clear(sk_send_queue *queue);
void sk_send_queue_add(sk_send_queue *queue, const sk_frame *frame, bool urgent);
// Drops unsent bulk frames of this kind, including the rest of a partly sent one.
void sk_send_queue_forget(sk_send_queue *queue, enum sk_frame_kind kind, uint32_t space);
// Appends the frames that may leave now, until `out` has SK_SEND_BURST bytes. True: send those, and take again.
bool sk_send_queue_take(sk_send_queue *queue, sk_ns now, sk_buffer *out);
void sk_send_queue_marked(sk_send_queue *queue, sk_ns now, uint64_t mark);
// When to call take again: after a pause, or in case a mark was lost.
sk_ns sk_send_queue_deadline(const sk_send_queue *queue);
// Bulk added before this time has arrived or is lost, so it may be resent. Later bulk may still be on its way.
static inline sk_ns sk_send_queue_arrived(const sk_send_queue *queue, sk_ns now)
{
    return queue->waiting || (queue->marked && !queue->mark_idle) ? queue->arrived_at : now;
}

// ---- Reassembling parts ----

typedef struct sk_unfinished {
    sk_list unfinished; // one a space
} sk_unfinished;

void sk_unfinished_init(sk_unfinished *parts);
void sk_unfinished_clear(sk_unfinished *parts);
// Adds a PART. True: `*frame` is complete, and valid until sk_unfinished_taken. A part out of sequence is dropped.
bool sk_unfinished_add(sk_unfinished *parts, const sk_frame *part, sk_frame *frame);
void sk_unfinished_taken(sk_unfinished *parts, uint32_t space);

#endif

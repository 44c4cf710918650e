// What waits for one peer, and how much of it is under way.
//
//     urgent frames   leave at the end of the turn
//     bulk frames     wait, each space's in order; spaces take turns, a chunk each, while less than `window` bytes are under way
//
// So an urgent frame never stands behind more than a window of bulk, wherever on the way the queue is: here, in a
// socket's buffer, in a router. A frame longer than a chunk goes in PARTs. Now and then a MARK goes behind the bulk;
// the peer sends it back at once (MARKED), and all before it has arrived: that frees the window, and says how fast the
// line is.
//
//   window   what the line carries in `delay` and six round trips, as measured; from a quarter of a chunk to WINDOW_MAX_CHUNKS. What was measured
//            before a rest says nothing: the line may be a slower one by now
//
// Invariants: arrived <= sent; one mark at a time; nothing here when the link is down.
#ifndef SK_NODE_SEND_QUEUE_H
#define SK_NODE_SEND_QUEUE_H

#include "base/bytes.h"
#include "base/list.h"
#include "base/time.h"
#include "wire/frame.h"

typedef struct sk_send_queue {
    size_t chunk;
    sk_ns delay;
    sk_buffer urgent; // frames of this turn
    sk_list streams;  // of the spaces that have bulk, in the order of their turns
    sk_list spare;
    size_t waiting;         // bytes of bulk
    uint64_t sent, arrived; // bytes of bulk, in all
    sk_ns sent_at;          // when the last of it went
    size_t window;
    uint64_t rate;  // bytes a second; 0: not known
    sk_ns trip;     // the shortest that a mark has taken
    bool marked;    // one is out
    uint64_t mark;  // `sent` when it went
    bool mark_idle; // nothing was under way then
    sk_ns mark_at, mark_again_at;
    sk_ns check_at; // when all that had been added was sent, so much in all; 0: no such moment is waited for
    uint64_t check_sent;
    sk_ns arrived_at; // the last such moment of which a mark came back
    uint64_t base;    // the line has been busy since so much had arrived,
    sk_ns since;      // from this time on; 0: it is not
} sk_send_queue;

// `chunk`: the most that is sent of one space in its turn; SK_SEND_CHUNK, less in tests. `delay`: how long an urgent
// frame may stand behind bulk, beyond what the line takes anyway.
void sk_send_queue_init(sk_send_queue *queue, size_t chunk, sk_ns delay);
void sk_send_queue_deinit(sk_send_queue *queue);
// The link is new, or gone.
void sk_send_queue_clear(sk_send_queue *queue);
void sk_send_queue_add(sk_send_queue *queue, const sk_frame *frame, bool urgent);
// Bulk of this kind that has not gone; of a frame that has gone in part, the rest.
void sk_send_queue_forget(sk_send_queue *queue, enum sk_frame_kind kind, uint32_t space);
// Appends what goes now.
void sk_send_queue_take(sk_send_queue *queue, sk_ns now, sk_buffer *out);
void sk_send_queue_marked(sk_send_queue *queue, sk_ns now, uint64_t mark);
// When to take again although nothing has happened: a mark may have been lost.
sk_ns sk_send_queue_deadline(const sk_send_queue *queue);
// Bulk that was added before then has arrived, or is lost: who misses an answer to it should send it again. What was
// added since may still wait, here or on the line.
static inline sk_ns sk_send_queue_arrived(const sk_send_queue *queue, sk_ns now)
{
    return queue->waiting || (queue->marked && !queue->mark_idle) ? queue->arrived_at : now;
}

// ---- The other side: parts put together ----

typedef struct sk_unfinished {
    sk_list unfinished; // one a space
} sk_unfinished;

void sk_unfinished_init(sk_unfinished *parts);
void sk_unfinished_clear(sk_unfinished *parts);
// Takes a PART. True: `*frame` is whole; it borrows its bytes until sk_unfinished_taken. What does not fit is dropped.
bool sk_unfinished_add(sk_unfinished *parts, const sk_frame *part, sk_frame *frame);
void sk_unfinished_taken(sk_unfinished *parts, uint32_t space);

#endif

// What is delivered for the wishes that wait in an outbox (orders.h). A wish is *past* if a later one of its rule and
// device says otherwise of whether the rule holds or rests, or withdraws it.
//
// Invariants
//   Q1  A past wish starts nothing and releases nothing. It is delivered only to stop something: if it latches, or if
//       the wishes after it do not switch by themselves, as when a condition has ended on paper.
//   Q2  Any other wish is delivered as the newest, but in its own manner. So an edge stays one, and nothing becomes one.
//   Q3  A wish that may start a device comes after the later ones by which other rules hold it stopped.
//   Q4  But for Q1's stops, a past latch counts only within SK_WISH_QUEUE_LATELY_MS. A button that is pressed and let go
//       before a delivery works as it does in the default space.
//
// What stands for a wish depends only on later ones. So it does not matter where batches end, or which are repeated.
#ifndef SK_SITE_RULES_STEP_WISH_QUEUE_H
#define SK_SITE_RULES_STEP_WISH_QUEUE_H

#include "data/tree.h"

#define SK_WISH_QUEUE_LATELY "lately" // This word precedes a command that falls under Q4.
enum { SK_WISH_QUEUE_LATELY_MS = 5000 };

// The queue must not move in memory.
typedef struct sk_wish_queue {
    sk_tree_garbage garbage;
    sk_tree threads;   // by rule and device: what the later wishes have said
    sk_tree withdrawn; // the rules that withdraw all their wishes later
    sk_tree advanced;  // the rules and devices that have had their turn by Q3
    sk_buffer entries; // the newest first
    sk_buffer commands;
} sk_wish_queue;

void sk_wish_queue_init(sk_wish_queue *queue);
void sk_wish_queue_deinit(sk_wish_queue *queue);
// Takes each DEVICE WISH of the outbox, the newest first. It borrows the command.
void sk_wish_queue_add(sk_wish_queue *queue, uint64_t number, sk_slice command);
// Call this next for each wish, oldest first. It appends at least one command, which may be empty.
void sk_wish_queue_write(sk_wish_queue *queue, uint64_t number, sk_buffer *batch);

#endif

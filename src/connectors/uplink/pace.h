// When a sender acknowledges. Each UPLINK ACK costs every node a sync, so in a steady trickle the sender *holds* what
// the receiver has confirmed, goes on sending what is new, and acknowledges all of it every few seconds.
#ifndef SK_CONNECTORS_UPLINK_PACE_H
#define SK_CONNECTORS_UPLINK_PACE_H

#include "base/time.h"
#include "connectors/uplink/batch.h"

// Starts zeroed.
typedef struct sk_ack_pace {
    sk_ns paid_until; // the small acknowledgements so far have used up the time until then
} sk_ack_pace;

// What is held, as one batch. Zeroed, it is nothing.
typedef struct sk_held_records {
    size_t count, bytes;
    bool has_refusal;
    sk_buffer cursor;
} sk_held_records;

sk_ns sk_ack_pace_wait(const sk_ack_pace *pace, sk_ns now);                    // until it allows the next
void sk_ack_pace_spend(sk_ack_pace *pace, sk_ns now);                          // for a batch that was not worth a sync
void sk_held_records_add(sk_held_records *held, const sk_uplink_batch *batch); // while its reply lasts
bool sk_ack_is_worth_a_sync(const sk_held_records *held);

#endif

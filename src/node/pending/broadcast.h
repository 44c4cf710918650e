// Carries the messages of PUBLISH to all nodes of one space, without the log or the disk (docs/programming/messages.md). A message is
// held until its turn has come, and then appended to the space's notices.
//
//   raft     The leader stamps it with its term, a counter and its last log position. A node delivers it right after
//            applying that position, if the entry there is of that term, and never later. So messages and entries have
//            one order everywhere.
//   causal   The publisher's node stamps it with the writes and the messages it has seen. A node delivers it after those.
//            A missing message is waited for only briefly; if it comes after all, it is dropped.
//   crdt     It is delivered on arrival.
//
// Nothing is sent twice. Gaps in a sender's counter, and messages dropped here, are counted in `missed`.
//
//   PUBLISH frame, to the leader    term, boot, request, notice (redis/notice.h)
//   MESSAGE frame, to every peer    epoch (term, or the sender's boot), counter, then
//                                   raft: position, and origin, boot and request of the PUBLISH frame; notice
//                                   else: vector of writes, vector of messages; notice
#ifndef SK_NODE_PENDING_BROADCAST_H
#define SK_NODE_PENDING_BROADCAST_H

#include "node/client/client.h"
#include "node/space/space.h"
#include "redis/notice.h"

typedef struct sk_message_source {
    uint64_t epoch, counter; // of the last MESSAGE frame
    uint64_t boot, request;  // of the last PUBLISH frame
    sk_ring held;
} sk_message_source;

typedef struct sk_broadcast {
    sk_env *env;
    sk_space *space;
    uint64_t epoch, counter; // of the last message that this node stamped
    // By the peer's slot, from the first use on. In an ordered space the first has the messages of all leaders.
    sk_message_source *sources;
    size_t held_bytes;
    sk_vector delivered; // causal: messages that were delivered or given up
    sk_ring forwarded;   // publishers that wait for the leader's stamp
    uint64_t request;    // the number of the last of them
    uint64_t missed;
} sk_broadcast;

void sk_broadcast_init(sk_broadcast *broadcast, sk_space *space);
void sk_broadcast_deinit(sk_broadcast *broadcast);
void sk_broadcast_forget(sk_broadcast *broadcast, const sk_peer *peer); // it is being removed

// False in an ordered space without a leader, or with too much under way: the message should go through the log.
bool sk_broadcast_is_ready(const sk_broadcast *broadcast, const sk_notice *message);
// Answers the slot, now or within request-timeout.
void sk_broadcast_publish(sk_broadcast *broadcast, sk_client *client, uint64_t slot, const sk_notice *message);
void sk_broadcast_tell(sk_broadcast *broadcast, const sk_notice *message); // in a mergeable space, only the others
void sk_broadcast_receive(sk_broadcast *broadcast, const sk_peer *peer, const sk_frame *frame);
void sk_broadcast_deliver(sk_broadcast *broadcast); // after each applied entry
void sk_broadcast_turn(sk_broadcast *broadcast);
sk_ns sk_broadcast_deadline(const sk_broadcast *broadcast);
void sk_broadcast_leave(sk_broadcast *broadcast); // the space has been dropped

#endif

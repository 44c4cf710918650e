// Stored messages, and the queues that list them.
//
// A filter's queue is trimmed up to the least floor of its holders. A group's queue has only what waits for a member:
// a message that is *dealt* to one gets a new sequence and a copy in that session's own queue. So each session gets its
// messages in ascending order, and none twice under one sequence.
#ifndef SK_SITE_BROKER_STATE_QUEUE_H
#define SK_SITE_BROKER_STATE_QUEUE_H

#include "site/broker/state/route.h"

// Stores a message of QoS 1 or 2 for the routes that are queues of filters.
void sk_mqtt_enqueue(sk_mqtt_change *change, sk_mqtt_routes routes, uint64_t sequence, sk_slice message);
void sk_mqtt_enqueue_shared(sk_mqtt_change *change, uint64_t group, uint8_t qos, sk_slice message);
// For one session alone, under a new sequence.
void sk_mqtt_enqueue_own(sk_mqtt_change *change, uint64_t session, sk_mqtt_options options, sk_slice message);
// Lists a stored message once more, or once less.
void sk_mqtt_list(sk_mqtt_change *change, uint64_t queue, uint64_t sequence, sk_mqtt_options options);
void sk_mqtt_unlist(sk_mqtt_change *change, uint64_t queue, uint64_t sequence);

// Tasks. Each takes from `budget`, and returns false if it is unfinished.
bool sk_mqtt_trim(sk_mqtt_change *change, uint64_t queue, int64_t *budget);
bool sk_mqtt_deal(sk_mqtt_change *change, uint64_t group, int64_t *budget);

// Above the bound, the longest queues lose their oldest messages: first those of a flood (flood.h), then any.
// What is on its way to a connected subscriber stays (fresh.h).
void sk_mqtt_make_room(sk_mqtt_change *change);
// One entry can bring many wills, each for many queues and groups. From level 4 on, the first of these makes room
// between its messages, and the second ends its copies for groups once they alone exceed the bound.
void sk_mqtt_make_room_early(sk_mqtt_change *change);
bool sk_mqtt_may_copy(sk_mqtt_change *change, size_t size); // false: it is counted as dropped

// What the copies of one client's message for its groups may take.
static inline uint64_t sk_mqtt_group_bytes_max(const sk_keyspace *keyspace)
{
    return sk_mqtt_bytes_max(keyspace) / 2;
}

// Messages that wait for a session. One that several of its filters match counts for each.
uint64_t sk_mqtt_backlog(const sk_keyspace *keyspace, uint64_t session);

#endif

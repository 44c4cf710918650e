// Who wants to hear about what. A *topic* is a key, a whole space or a channel. An *interest* ties a topic to a wait,
// which is polled when the topic changes, or to a client, which is sent a message:
//
//     for (sk_interest *one = NULL; (one = sk_interests_next(interests, &topic, one));) sk_client_push(one->client, message);
//
// A topic without interests costs nothing.
#ifndef SK_NODE_CLIENT_INTEREST_H
#define SK_NODE_CLIENT_INTEREST_H

#include "node/client/client.h"

enum sk_topic_kind {
    SK_TOPIC_KEY,     // a key, without its space's prefix
    SK_TOPIC_SPACE,   // a whole space (FLUSHDB); no name
    SK_TOPIC_CHANNEL, // of publish and subscribe; space 0
    SK_TOPIC_QUEUE,   // clients that wait to take from a key; space 0
    SK_TOPIC_TRACKED, // a key that clients have cached (notify/tracking.h)
};

typedef struct sk_topic {
    enum sk_topic_kind kind;
    uint32_t space;
    sk_slice name;
} sk_topic;

typedef struct sk_interest {
    sk_client *client;
    sk_wait *wait; // NULL for a client's interest
    sk_list link;  // of the table
    sk_list own;   // in its owner's list
    enum sk_topic_kind kind;
    uint32_t space;
    uint64_t hash;
    size_t size;
    uint8_t name[];
} sk_interest;

void sk_interests_init(sk_interests *interests, uint64_t seed);
void sk_interests_deinit(sk_interests *interests); // all have been dropped
// Lasts until the wait ends.
void sk_interests_add_wait(sk_interests *interests, sk_wait *wait, const sk_topic *topic);
// Lasts until the list `own` is dropped. False: the client already has this interest.
bool sk_interests_add(sk_interests *interests, sk_client *client, sk_list *own, const sk_topic *topic);
void sk_interests_drop_one(sk_interests *interests, sk_interest *one);
void sk_interests_drop(sk_interests *interests, sk_list *own);
// The next one behind `after` (NULL: the first); NULL: there are no more.
sk_interest *sk_interests_next(const sk_interests *interests, const sk_topic *topic, const sk_interest *after);

#endif

// This node's subscribers: what each has subscribed to, and pushing messages and keyspace events to them.
#ifndef SK_NODE_NOTIFY_SUBSCRIBERS_H
#define SK_NODE_NOTIFY_SUBSCRIBERS_H

#include "node/client/client.h"
#include "node/notify/adverts.h"
#include "node/space/space.h"
#include "redis/notice.h"

typedef struct sk_subscribers {
    sk_audience audience;
    sk_clients *clients;
    sk_adverts *adverts;
    uint32_t events;                    // notify-keyspace-events
    sk_buffer name, push, key, channel; // scratch
    uint64_t cut_off;                   // subscribers that were closed for not reading, or for a costly pattern
    uint64_t dropped;                   // messages that they did not get before their connection ended
} sk_subscribers;

void sk_subscribers_init(sk_subscribers *subscribers, sk_clients *clients, sk_adverts *adverts);
void sk_subscribers_deinit(sk_subscribers *subscribers);

// `kind` is a channel, a pattern or a shard channel. Doing either twice is harmless.
void sk_subscribe(sk_subscribers *subscribers, sk_client *client, enum sk_advert_kind kind, sk_slice name);
void sk_unsubscribe(sk_subscribers *subscribers, sk_client *client, enum sk_advert_kind kind, sk_slice name);
size_t sk_subscription_count(const sk_client *client, enum sk_advert_kind kind);
sk_slice sk_subscription_first(const sk_client *client, enum sk_advert_kind kind); // there is one
bool sk_subscriptions_are_allowed(const sk_client *client, const sk_user *user);

// On all nodes together: subscribers of one name, and receivers of a message.
uint64_t sk_subscribers_of(sk_subscribers *subscribers, enum sk_advert_kind kind, sk_slice name);
uint64_t sk_subscribers_reached(sk_subscribers *subscribers, const sk_notice *message);
uint64_t sk_subscribers_name_count(const sk_subscribers *subscribers, enum sk_advert_kind kind); // on this node

void sk_subscribers_deliver(sk_subscribers *subscribers, const sk_notice *message);

// ---- Keyspace events (key_events.c) ----

bool sk_key_events_parse(sk_slice text, uint32_t *out);
void sk_key_events_format(uint32_t events, char *out); // at most 16 bytes
void sk_key_events_deliver(sk_subscribers *subscribers, const sk_space *space, const sk_notice *change);

#endif

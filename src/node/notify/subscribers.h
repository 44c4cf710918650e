// This node's subscribers: what each has subscribed to, and pushing messages and keyspace events to them.
//
// Every message is compared with every pattern, and a turn has only so many steps for that. What is left waits in
// `late`, in order, so patterns delay messages but no writes. If it grows too long, whoever has most patterns goes.
#ifndef SK_NODE_NOTIFY_SUBSCRIBERS_H
#define SK_NODE_NOTIFY_SUBSCRIBERS_H

#include "node/client/client.h"
#include "node/notify/adverts.h"
#include "node/space/space.h"
#include "redis/notice.h"

enum {
    SK_NAME_STEPS = 8,                     // for looking at a name, besides those of matching it
    SK_NAMES_STEPS_MAX = 32 * 1024 * 1024, // of one count of receivers, or one list of channels
};

typedef struct sk_subscribers {
    sk_audience audience;
    sk_clients *clients;
    sk_adverts *adverts;
    uint32_t events;                    // notify-keyspace-events
    sk_buffer name, push, key, channel; // scratch
    sk_buffer late;                     // of notices
    size_t late_at;                     // those before it have been delivered
    sk_buffer resume;                   // the pattern at which the first goes on; empty: it has not begun
    uint64_t steps;                     // of deliveries in this turn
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

// On all nodes together: subscribers of one name, and receivers of a message. The second stops at
// SK_NAMES_STEPS_MAX, and adds its steps to the audience's.
uint64_t sk_subscribers_of(sk_subscribers *subscribers, enum sk_advert_kind kind, sk_slice name);
uint64_t sk_subscribers_reached(sk_subscribers *subscribers, const sk_notice *message);
uint64_t sk_subscribers_name_count(const sk_subscribers *subscribers, enum sk_advert_kind kind); // on this node

void sk_subscribers_deliver(sk_subscribers *subscribers, const sk_notice *message);
void sk_subscribers_turn(sk_subscribers *subscribers); // again at once while `late` is not empty

// ---- Keyspace events (key_events.c) ----

bool sk_key_events_parse(sk_slice text, uint32_t *out);
void sk_key_events_format(uint32_t events, char *out); // at most 16 bytes
void sk_key_events_deliver(sk_subscribers *subscribers, const sk_space *space, const sk_notice *change);

#endif

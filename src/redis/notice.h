// Notices: what applying an entry tells the node beside its reply. They wake blocked clients and become messages to
// subscribers. A key space appends them to sk_machine.notices if that is set; they are not part of the state.
#ifndef SK_REDIS_NOTICE_H
#define SK_REDIS_NOTICE_H

#include "redis/request.h"

enum sk_notice_kind {
    SK_NOTICE_KEY,           // name: a key that changed; text: the keyspace event ("set", "expired", ...)
    SK_NOTICE_ALL_KEYS,      // any key may have changed
    SK_NOTICE_MESSAGE,       // name: a channel; text: what was published there
    SK_NOTICE_SHARD_MESSAGE, // the same from SPUBLISH
    SK_NOTICE_TOPIC,         // for the MQTT broker (site/broker/node/merged.h). text: a message
    SK_NOTICE_REGISTER,      // likewise: see sk_register_news
};

typedef struct sk_notice {
    enum sk_notice_kind kind;
    char class; // KEY: the event's letter in notify-keyspace-events; 0 if Redis has no event for this change
    sk_slice name, text;
} sk_notice;

// The clients of the node that runs a script (sk_command_context.audience).
typedef struct sk_audience sk_audience;
enum { SK_AUDIENCE_STEPS_OF_UNIT = 64 };
struct sk_audience {
    uint64_t steps; // of all matching for `count` and `describe`; whoever calls them is charged
    uint64_t (*count)(sk_audience *audience, const sk_notice *message); // of its subscribers
    void (*describe)(sk_audience *audience, const sk_request *pubsub, sk_reply *reply);
    void (*show)(sk_audience *audience, uint32_t database, const sk_request *call); // to the monitors
};

// Does nothing if `notices` is NULL.
void sk_notice_add(sk_buffer *notices, const sk_notice *notice);
// Takes the first notice off `notices`; its slices are borrowed. False if there is none, or the bytes are malformed.
bool sk_notice_take(sk_slice *notices, sk_notice *out);

#endif

// What a logged message does, and the retained messages.
#ifndef SK_SITE_BROKER_STATE_PUBLISH_H
#define SK_SITE_BROKER_STATE_PUBLISH_H

#include "site/broker/state/queue.h"

// Retains it, queues it, appends it to linked streams and tells the broker. `message` is not borrowed from the table.
// `sent_directly`: it has gone directly to the subscribers that need no queue.
void sk_mqtt_publish_logged(sk_mqtt_change *change, sk_slice message, bool sent_directly);
// The same for a command that sk_mqtt_waiting_refuses has let pass, and that will be answered with OK.
void sk_mqtt_publish_accepted(sk_mqtt_change *change, sk_slice message);
// The same for SK_MQTT_STEP_PUBLISH. Its `base` is 0, or from level 6 on the `routes_version` at which its origin has
// found that the message concerns no held value (bypassed.h).
void sk_mqtt_publish_step(sk_mqtt_change *change, const sk_mqtt_record *step);
// The same for one that another space retains and has delivered. It removes a retained message here that its origin had
// heard of, and then tells of that by REPLACED, because new subscribers were shown the removed one.
void sk_mqtt_publish_merged(sk_mqtt_change *change, sk_slice message, uint64_t heard, uint8_t basis);
// The two halves of that (moved.h): the first is for that removal, links and the extension; the second does the rest.
void sk_mqtt_publish_ahead(sk_mqtt_change *change, sk_slice message, uint64_t heard, uint8_t basis);
void sk_mqtt_publish_behind(sk_mqtt_change *change, sk_slice message, uint64_t heard);
// Whether such a message removes the one that is retained here.
bool sk_mqtt_merged_replaces(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t heard);
// Keeps it for the extension (extension.h), if that wants it.
void sk_mqtt_tell_extension(sk_mqtt_change *change, const sk_mqtt_message *message);

// What a node knows beyond the replicated state. Only queries see it.
typedef struct sk_mqtt_local sk_mqtt_local;
struct sk_mqtt_local {
    // Retained messages of QoS 0 that are not logged yet: topic -> four numbers of 8 bytes (the stamp, and two of the
    // broker's), message. One counts only while its topic has a row with an older stamp.
    sk_tree overlay;
    // Retained messages of mergeable spaces: topic -> message, perhaps an empty one. A row hides it.
    sk_tree merged;
    // Topics that have had messages: topic -> the space's clock at the last and its size, in 8 bytes each, and
    // as much of it as there is room for. `meta` counts them. It fills only for a while after `watch`.
    sk_tree recent;
    void (*watch)(void *broker);
    void *broker;
    sk_tree ids;         // client id -> its connection to this node, in `meta`
    const sk_tree *seen; // device -> the space's clock at its last sign of life, in `meta`
    // Device -> its last connections, as the registry writes them; `meta` counts them.
    const sk_tree *visits;
    // Appends that connection to MQTT CLIENTS. False: it is not open.
    bool (*reply_client)(uint64_t connection, sk_reply *reply);
    uint64_t (*dropped)(uint64_t connection);  // messages that it was not sent
    uint64_t (*unlogged)(uint64_t connection); // subscriptions that only its node knows
};

enum { SK_MQTT_OVERLAY_HEAD = 4 * 8, SK_MQTT_RECENT_HEAD = 2 * 8, SK_MQTT_PAYLOAD_SHOWN = 256 };

static inline sk_slice sk_mqtt_payload_shown(sk_slice payload)
{
    return sk_slice_make(payload.data, payload.size < SK_MQTT_PAYLOAD_SHOWN ? payload.size : SK_MQTT_PAYLOAD_SHOWN);
}

typedef struct sk_mqtt_retained {
    sk_mqtt_message message;
    sk_slice bytes; // the same, encoded
    sk_mqtt_stamp stamp;
    sk_slice overlaid; // the overlay's value, if it is from there
} sk_mqtt_retained;

// These may find expired ones. `local` may be NULL.
bool sk_mqtt_retained_get(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_slice topic,
                          sk_mqtt_retained *out);
// One step of a walk over the topics that `filter` matches. `from` begins empty and is moved on.
// Without a `keyspace` it finds only those of mergeable spaces.
enum sk_mqtt_walked { SK_MQTT_WALK_ENDED, SK_MQTT_WALK_PASSED, SK_MQTT_WALK_FOUND };
enum sk_mqtt_walked sk_mqtt_retained_next(const sk_keyspace *keyspace, const sk_mqtt_local *local, sk_slice filter,
                                          sk_buffer *from, sk_mqtt_retained *out);
uint64_t sk_mqtt_retained_weight(const sk_mqtt_message *message);                              // as the totals count it
uint64_t sk_mqtt_retained_growth(const sk_keyspace *keyspace, const sk_mqtt_message *message); // beyond its topic's row
// A will cannot be refused, so it is retained up to a quarter beyond the bound. If it cannot be, it loses its flag, and
// what it would have replaced is removed.
void sk_mqtt_retained_fit_will(sk_mqtt_change *change, sk_mqtt_message *will);
// Whether retaining this would go beyond the bound.
bool sk_mqtt_retained_is_full(const sk_keyspace *keyspace, const sk_mqtt_totals *totals,
                              const sk_mqtt_message *message);

// Replaces a retained message that is older. It neither creates nor removes one.
void sk_mqtt_retained_save(sk_mqtt_change *change, sk_mqtt_stamp stamp, sk_slice message);
void sk_mqtt_retained_add(sk_mqtt_change *change, sk_slice message);                          // without publishing it
void sk_mqtt_retained_rewrite(sk_mqtt_change *change, sk_mqtt_stamp stamp, sk_slice message); // with its old stamp
void sk_mqtt_retained_remove(sk_mqtt_change *change, sk_slice topic);

uint64_t sk_mqtt_retained_by(const sk_keyspace *keyspace, sk_slice account); // the sum of its messages' weights

#endif

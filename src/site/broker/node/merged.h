// Topics of a crdt or causal space with OPTION mqtt. Their messages need no leader, so they also pass on a node that is
// cut off. These keys of that space are the broker's; no topic can have such a name:
//
//   #retained/TOPIC           a message. Writing it is what publishes it: each node delivers what its replica shows
//   #spool/NODE/BOOT/COUNT    a step for the default space's log, for stored sessions, groups and links (spool.h)
//   #spool/NODE/added/HASHES  a subscription that this node has granted while it was cut off (added_subscriptions.h)
//   #links                    the links to streams, for a node that has restarted and cannot apply that log
//
// What is stored takes one way, through the spool. These deal with its being later than the space:
//
//   cut_off.h              connections to a node that is not attached
//   unrouted.h             a subscription that this node has not heard of yet
//   replay.h               stored sessions on a node that is cut off; received.h, so that they do not get the same again
//   added_subscriptions.h  what they subscribe to there
//   restate_retained.h     a retained message that has lost by the time it is logged
//   last_word.h            a retained will that has won although its client is back
//   passed.h               a command that a cut-out has passed; held_back.h, while this node cannot know of one
//   pace.h                 more than the queues can hold
//   expiry.h               a message that has waited through an outage
//
// Other messages go by the space's broadcast. Wills of attached connections and MQTT PUBLISH stay in the default space.
// A retained one there hides the key, until a step from a publisher that knew of it removes it.
#ifndef SK_SITE_BROKER_NODE_MERGED_H
#define SK_SITE_BROKER_NODE_MERGED_H

#include "site/broker/node/writes.h"

void sk_mqtt_merged_turn(sk_broker *broker); // follows the catalogue
sk_ns sk_mqtt_merged_deadline(const sk_broker *broker);
void sk_mqtt_merged_deliver(sk_broker *broker); // the notices of those spaces

sk_space *sk_mqtt_merged_find(const sk_broker *broker, sk_slice topic);

static inline sk_space *sk_mqtt_merged_space(const sk_broker *broker, sk_slice topic) // NULL: the default space's
{
    return broker->merged.spaces.size ? sk_mqtt_merged_find(broker, topic) : NULL;
}

// It has not heard since its start which of its log's entries are committed, so it knows less than it once did.
static inline bool sk_mqtt_is_outdated(const sk_broker *broker)
{
    return !broker->attachment.id && broker->home->applied < broker->home->recovered;
}

// What the replica shows now, which this node's subscribers may not have heard yet. `out` borrows from the space.
bool sk_mqtt_merged_retained(sk_space *space, sk_slice topic, sk_mqtt_message *out);

// `spec` has the space, and either the connection whose answers wait for what this writes, or the source of a will.
// A will is retained with the time of its connection's last packet: see cut_off.h.
void sk_mqtt_merged_publish(sk_broker *broker, sk_mqtt_write_spec spec, sk_mqtt_message message);

#endif

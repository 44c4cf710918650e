// Gives a message to this node's subscribers, and keeps the retained messages of QoS 0 that are not logged yet.
//
// When a turn's budget is spent (budget.h), a message for many subscribers is *deferred*: it waits in one list, as a
// single copy. Later ones for any of those connections wait behind it, so each connection sees the same order as
// without that. A subscription gets no message that was deferred before it was made.
//
// Retained ones lie in an *overlay* on every attached node. Their origin logs them once a minute, when another node
// attaches and before it stops; the others do so if it is expelled. The first message for a topic, and its removal, are
// logged at once.
#ifndef SK_SITE_BROKER_NODE_DELIVER_H
#define SK_SITE_BROKER_NODE_DELIVER_H

#include "site/broker/node/sender.h"

// A subscription *stores* a message if both have QoS 1 or 2 and its session is stored.
enum sk_mqtt_receivers { SK_MQTT_TO_STORING = 1, SK_MQTT_TO_OTHERS = 2, SK_MQTT_TO_CHANNELS = 4, SK_MQTT_TO_ALL = 7 };
enum { SK_MQTT_AS_IF_STORED = 8 }; // with SK_MQTT_TO_STORING: a message of QoS 0 counts as one of QoS 1

void sk_mqtt_deliver(sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, unsigned receivers);
// A mergeable space's message, to the subscribers that have no queue for it. A stop may follow (passed.h).
void sk_mqtt_deliver_merged(sk_broker *broker, const sk_mqtt_message *message);
// To the member of a group that was chosen for it, if that is connected here.
void sk_mqtt_deliver_share(sk_broker *broker, sk_slice id, sk_mqtt_options options, uint64_t sequence,
                           sk_slice message);
void sk_mqtt_deliver_channels(sk_broker *broker); // what was published to linked channels in this turn

void sk_mqtt_deliver_deferred(sk_broker *broker); // a slice of them
void sk_mqtt_deferred_deinit(sk_broker *broker);

void sk_mqtt_overlay_put(sk_broker *broker, uint64_t attachment, sk_mqtt_stamp stamp, sk_slice topic, sk_slice message);
void sk_mqtt_overlay_logged(sk_broker *broker, sk_mqtt_stamp stamp, sk_slice topic);
void sk_mqtt_overlay_save(sk_broker *broker, bool even_if_empty);

#endif

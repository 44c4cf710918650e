// On a node that is cut off, the spool is the queue of stored sessions. A client that resumes one gets what was
// published on this node since it last listened, and then goes on live. That covers the seconds before the node noticed
// the cut, when those messages were still waiting for the log.
#ifndef SK_SITE_BROKER_NODE_REPLAY_H
#define SK_SITE_BROKER_NODE_REPLAY_H

#include "site/broker/node/received.h"
#include "site/broker/node/sender.h"

void sk_mqtt_replay_begin(sk_mqtt_spool_reader *reader);
// In place of sk_mqtt_offer: a live message must not overtake the replay.
void sk_mqtt_replay_offer(sk_mqtt_spool_reader *reader, sk_mqtt_outgoing *outgoing, sk_mqtt_options options);
void sk_mqtt_replay_turn(sk_broker *broker);
sk_ns sk_mqtt_replay_deadline(const sk_broker *broker);

#endif

// This node's place among the nodes that serve MQTT.
//
// It *attaches* by an entry, which ends any earlier attachment. The leader *expels* an attachment whose node is silent
// or has restarted, and that ends its connections and publishes their wills. A node detaches and closes its
// connections when it is expelled, has no leader for a while, cannot apply the log (stall.h), loses an entry or
// installs a snapshot: it may have missed messages then.
#ifndef SK_SITE_BROKER_NODE_ATTACHMENT_H
#define SK_SITE_BROKER_NODE_ATTACHMENT_H

#include "site/broker/node/state.h"

bool sk_mqtt_has_leader(const sk_broker *broker);        // one that takes entries now
void sk_mqtt_detach(sk_broker *broker, const char *why); // NULL: it is stopping
void sk_mqtt_on_attached(sk_broker *broker, uint64_t attachment, uint64_t token);
void sk_mqtt_on_expelled(sk_broker *broker, uint64_t attachment);

// Attaches or leaves. Returns why this node will not serve soon, which may lie in `why`; or NULL.
const char *sk_mqtt_attachment_turn(sk_broker *broker, char *why, size_t why_size);
bool sk_mqtt_is_ready(const sk_broker *broker);
// True from before the turn in which it begins to leave. What is logged by then precedes the end of the attachment.
bool sk_mqtt_must_leave(const sk_broker *broker);
void sk_mqtt_expel_absent(sk_broker *broker); // also on a leader that serves no MQTT
sk_ns sk_mqtt_attachment_deadline(const sk_broker *broker);

#endif

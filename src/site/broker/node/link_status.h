// The health of MQTT's links, for the metrics and the troubles. MQTT LINKINFO has the topics and the reasons.
#ifndef SK_SITE_BROKER_NODE_LINK_STATUS_H
#define SK_SITE_BROKER_NODE_LINK_STATUS_H

#include "site/broker/node/state.h"

void sk_links_append_metrics(const sk_broker *broker, sk_buffer *out);
bool sk_links_are_failing(const sk_broker *broker);
bool sk_links_lack_zone(const sk_broker *broker);
bool sk_links_meet_commas(const sk_broker *broker);
bool sk_links_lose_readings(const sk_broker *broker, const char *reason); // site/broker/state/link_loss.h
bool sk_links_were_refused(const sk_broker *broker);
// A link to the default space whose keys have another space's prefix writes where no reader looks.
bool sk_links_are_hidden(const sk_broker *broker);
bool sk_links_write_below(const sk_broker *broker, sk_slice prefix); // in the default space

#endif

// The health of MQTT's links, for the metrics and the troubles. MQTT LINKINFO has the topics and the reasons.
#ifndef SK_SITE_BROKER_NODE_LINK_STATUS_H
#define SK_SITE_BROKER_NODE_LINK_STATUS_H

#include "server/command/command.h"

void sk_links_append_metrics(sk_node *node, sk_buffer *out);
bool sk_links_are_failing(sk_node *node);
bool sk_links_lack_zone(sk_node *node);
// A link to the default space whose keys have another space's prefix writes where no reader looks.
bool sk_links_are_hidden(const sk_node *node);
bool sk_links_write_below(const sk_node *node, sk_slice prefix); // in the default space

#endif

// The uplinks of all spaces of which this node has a copy, for INFO, metrics and troubles.
#ifndef SK_SITE_UPLINKS_NODE_STATUS_H
#define SK_SITE_UPLINKS_NODE_STATUS_H

#include "server/command/command.h"

void sk_uplinks_append_info(sk_node *node, sk_buffer *out);
void sk_uplinks_append_metrics(sk_node *node, sk_buffer *out);
// Records have been waiting for a minute, in which none was delivered.
bool sk_uplinks_are_stalled(sk_node *node);
bool sk_uplinks_are_losing(sk_node *node);

#endif

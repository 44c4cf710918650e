// The uplinks of all spaces of which this node has a copy, for INFO, metrics and troubles.
#ifndef SK_SITE_UPLINKS_NODE_STATUS_H
#define SK_SITE_UPLINKS_NODE_STATUS_H

#include "node/engine/engine.h"

void sk_uplinks_append_info(const sk_engines *engines, sk_buffer *out);
void sk_uplinks_append_metrics(const sk_engines *engines, sk_buffer *out);
// Records have been waiting for a minute, in which none was delivered.
bool sk_uplinks_are_stalled(const sk_engines *engines);
// Their names, each with its space's prefix before it and a blank behind it.
void sk_uplinks_append_stalled(const sk_engines *engines, sk_buffer *out);
bool sk_uplinks_are_losing(const sk_engines *engines);

#endif

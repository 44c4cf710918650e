// Converts settings to the node's configuration. The caller adds what only the host knows: ports, seed, process.
#ifndef SK_DAEMON_NODE_CONFIG_H
#define SK_DAEMON_NODE_CONFIG_H

#include "daemon/settings.h"
#include "node/node.h"

void sk_settings_node_config(const sk_settings *settings, sk_node_config *out);

#endif

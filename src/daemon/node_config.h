// Converts settings to the node's configuration. The caller adds what only the host knows: ports, seed, process.
#ifndef SK_DAEMON_NODE_CONFIG_H
#define SK_DAEMON_NODE_CONFIG_H

#include "daemon/settings.h"
#include "server/node.h"

void sk_settings_node_config(const sk_settings *settings, sk_node_config *out);

// On a 32-bit machine, a limit of 4gb must not become 0.
static inline size_t sk_setting_size(uint64_t value)
{
    return value < SIZE_MAX / 2 ? (size_t)value : SIZE_MAX / 2;
}

#endif

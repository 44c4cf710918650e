// MQTT ports are each machine's own setting. One that a machine lacks would show only when the site's address moves
// there, which is when another machine has died.
#ifndef SK_CLI_CLUSTER_PORTS_ADVICE_H
#define SK_CLI_CLUSTER_PORTS_ADVICE_H

#include "kit/ask.h"
#include "kit/view.h"

// If the site has a virtual IP address, prints a line for each port that a machine lacks. `connectors` is what
// sk_connector_states returns.
void sk_cli_ports_advise(const sk_cluster_view *cluster, const sk_endpoint *entry, const json_t *connectors);

#endif

// Asks one of the nodes that `skein status` has reached.
#ifndef SK_CLI_CLUSTER_ASK_MEMBER_H
#define SK_CLI_CLUSTER_ASK_MEMBER_H

#include "kit/ask.h"
#include "kit/view.h"

// `entry` is the address that gave the list of nodes. NULL: `node` does not answer, or the user lacks the right.
json_t *sk_cli_ask_member(const sk_node_view *node, const sk_endpoint *entry, const char *const *words);

#endif

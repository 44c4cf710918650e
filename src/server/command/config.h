// CONFIG: Redis's parameters, and the daemon's settings under their own names.
#ifndef SK_NODE_COMMAND_CONFIG_H
#define SK_NODE_COMMAND_CONFIG_H

#include "server/command/command.h"

// Takes the parameters' first values from the daemon's settings. 0, or SK_EINVAL with `problem`.
int sk_config_start(sk_node *node, char *problem, size_t problem_size);
// Replies when the daemon has written a file (env/operator.h), or at once why it has not `begun`.
void sk_call_await_save(sk_node_call *call, bool begun);

#endif

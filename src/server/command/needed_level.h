// The cluster's level that a request needs (members/level.h). The dispatcher raises the level before it runs the request.
#ifndef SK_SERVER_COMMAND_NEEDED_LEVEL_H
#define SK_SERVER_COMMAND_NEEDED_LEVEL_H

#include "server/command/command.h"

// `once`: the request came wrapped in ONCE.
unsigned sk_needed_level(const sk_node *node, const sk_request *request, bool once);

#endif

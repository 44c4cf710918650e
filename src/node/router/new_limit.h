// SPACE ALTER of a bound or a policy. These are in the catalogue first, and reach the space's log a moment later. The
// reply waits for that, so that whatever is sent after it, on any connection, meets the new limit. If the space has no
// leader for request-timeout, the reply is still OK: the change is made, and the next leader passes it on. A node without
// a copy of the space cannot tell, and waits only for the catalogue.
#ifndef SK_NODE_ROUTER_NEW_LIMIT_H
#define SK_NODE_ROUTER_NEW_LIMIT_H

#include "node/router/databases.h"

// Submits `alter`, a request to the catalogue for the space `id`, and answers the slot.
void sk_new_limit_begin(sk_databases *databases, sk_client *client, uint64_t slot, uint32_t id, sk_slice alter);

#endif

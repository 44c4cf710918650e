// Whose flush takes the site's keys too. Replicas do not know who has sent an entry, so the node adds the option SITE to an
// administrator's flush. One that comes in another way, as from a script, therefore spares them.
#ifndef SK_SITE_PROTECTION_NODE_FLUSH_H
#define SK_SITE_PROTECTION_NODE_FLUSH_H

#include "node/client/client.h"
#include "node/space/space.h"
#include "redis/request.h"

// Call for a client's write. May add SITE to a flush. Returns false, with an error in `refusal`, if it is refused.
bool sk_protection_prepare(const sk_spaces *spaces, const sk_client *client, sk_request *request, sk_reply *refusal);

#endif

// What only an administrator may do to the site's own keys. Replicas do not know who has sent an entry, so a node judges
// this by its own copy of the space. What gets past it goes to the trash, as an administrator's write does.
#ifndef SK_NODE_SPACE_SITE_KEYS_H
#define SK_NODE_SPACE_SITE_KEYS_H

#include "node/space/space.h"
#include "redis/request.h"

// `space` is the id of the selected one, or 0; in the default space keys are routed. False: it gets SK_ERR_SITE_KEY.
bool sk_site_keys_allow(const sk_spaces *spaces, uint32_t space, const sk_user *user, sk_request request);

// The audit log gets each command of Redis that writes one of the site's series, since it may end that. It names the first
// such key, and no value. The first function appends as sk_audited_describe does.
bool sk_site_keys_describe(sk_buffer *out, const sk_spaces *spaces, uint32_t space, uint32_t user, sk_request request);
// For a command in a script or transaction: once its outcome is known, its series has gone.
void sk_site_keys_audit(const sk_spaces *spaces, uint32_t space, uint32_t user, sk_request request, const char *from,
                        const char *outcome);

#endif

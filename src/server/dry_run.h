// Tells a client's host what that client may do, so that the dashboard offers nothing that would be refused. ACL DRYRUN
// is for administrators, since it tells about any user.
#ifndef SK_SERVER_DRY_RUN_H
#define SK_SERVER_DRY_RUN_H

#include "server/node.h"

// `commands` are in RESP. Appends the reply 1 for each that the client's rights allow, and else 0. None is run, and none
// counts as refused.
void sk_node_dry_run(const sk_node *node, const sk_client *client, sk_slice commands, sk_buffer *out);

#endif

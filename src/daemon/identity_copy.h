// Every other file can be refilled from peers, but without `identity` a node does not know who they are. So the
// directory has a second one, `identity.copy`. It has no mark: a directory that needs it counts as new.
#ifndef SK_DAEMON_IDENTITY_COPY_H
#define SK_DAEMON_IDENTITY_COPY_H

#include "base/log.h"
#include "store/identity.h"

// Replaces an identity that is missing, damaged or another node's, if the log confirms the copy.
void sk_identity_copy_repair(sk_disk *disk, sk_log_sink *sink);
// Writes the copy unless it is intact, and warns if a directory with a log has lost its mark.
void sk_identity_copy_keep(sk_disk *disk, const sk_identity *identity, sk_log_sink *sink);
void sk_identity_copy_write(sk_disk *disk, const sk_identity *identity);

#endif

// Where rights to commands and keys, and rights to topics, bear on each other.
#ifndef SK_ACL_INDIRECT_H
#define SK_ACL_INDIRECT_H

#include "acl/user.h"

// Whether the user can get any right, by changing users or settings.
bool sk_acl_is_administrator(const sk_user *user);
// Whether the user may store keys of Redis's types, unlike viewers and senders of readings, and is neither an
// administrator nor a connector. False for NULL.
bool sk_acl_is_program(const sk_user *user);
// Whether `topic` is $SYS/broker/connection/ID/state, and the user may take the lease of that bridge: the key bridge:NAME
// if ID is skein.NAME, else bridge:ID. Whoever holds the lease is the bridge.
bool sk_acl_runs_bridge(const sk_user *user, sk_slice topic);

#endif

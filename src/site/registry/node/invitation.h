// From level 6 on an invitation is bound to the user who has made it, and ends with that login, as a token for joining does.
// Its name stays the token's own hash, since programs end it by that.
#ifndef SK_SITE_REGISTRY_NODE_INVITATION_H
#define SK_SITE_REGISTRY_NODE_INVITATION_H

#include "acl/user.h"
#include "site/registry/state/store.h"

// False: its maker is gone, off or revoked, or could no longer make it.
bool sk_invitation_stands(const sk_invitation *invitation, const sk_user_table *users);

#endif

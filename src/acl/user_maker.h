// Whom an invitation is bound to, and whose rights the message of a command has (redis/maker.h).
#ifndef SK_ACL_USER_MAKER_H
#define SK_ACL_USER_MAKER_H

#include "acl/indirect.h"
#include "acl/user.h"
#include "redis/maker.h"

// `user` may be NULL. The default user counts as nobody, since a new site switches it off.
static inline sk_maker sk_user_as_maker(const sk_user *user)
{
    return user && user->id != SK_USER_DEFAULT ? (sk_maker){user->id, user->revoked_ms} : (sk_maker){0};
}

// `user` may be NULL. An administrator counts as nobody.
static inline uint32_t sk_user_as_sender(const sk_user *user)
{
    return user && !user->unrestricted && !sk_acl_is_administrator(user) ? user->id : 0;
}

#endif

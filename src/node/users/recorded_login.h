// The logins that the audit log has had lately (audited.h), in a table of SK_RECORDED_LOGINS places.
#ifndef SK_NODE_USERS_RECORDED_LOGIN_H
#define SK_NODE_USERS_RECORDED_LOGIN_H

#include <stddef.h>
#include "base/time.h"

enum { SK_RECORDED_LOGINS = 128 };

struct sk_recorded_login {
    uint64_t hash;
    uint32_t user;
    sk_ns until; // 0: the place is free
};

// The table may be NULL.
static inline void sk_recorded_logins_forget(struct sk_recorded_login *table, uint32_t user)
{
    for (size_t i = 0; table && i < SK_RECORDED_LOGINS; i++) {
        if (table[i].user == user) table[i].until = 0;
    }
}

#endif

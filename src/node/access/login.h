// Checks passwords without holding up the loop.
//
//     begin --> waiting --(its back-off is over)--> remembered as right ---------------> done
//                                               \-> hashing, a slice in each turn -----> done
//
// Attempts for one user from one host take turns, and after a few wrong ones each must wait longer. That also holds
// for right passwords: else a guesser would only have to see whether the answer comes at once.
//
// An attempt that its host has made before is no new guess. It is refused after a short pause, and takes no turn.
#ifndef SK_NODE_ACCESS_LOGIN_H
#define SK_NODE_ACCESS_LOGIN_H

#include "node/access/state.h"

typedef struct sk_login {
    sk_wait wait; // the caller's; polled when the login is done
    bool done;
    // Private.
    uint32_t user;
    sk_access *access;
    sk_list link;
    sk_backoff *backoff;
    bool hashing;
    uint32_t version; // of the users, when it began; once it is done, when it ended
    uint64_t attempt; // see sk_wrong_logins
    sk_ns refuse_at;  // 0: it is not known to be wrong
    sk_derivation derivation;
    sk_buffer password;
} sk_login;

// The login must be zeroed. It may be done at once.
void sk_login_begin(sk_login *login, sk_access *access, const sk_client *client, sk_slice name, sk_slice password);
// Once it is done: the id to give the connection. 0: it was refused, or its password has ended since.
uint32_t sk_login_user(const sk_login *login);
// Whether it was refused, or would count as a wrong guess if it ended now.
bool sk_login_has_failed(const sk_login *login);
void sk_login_end(sk_login *login); // done or not

void sk_logins_turn(sk_access *access);
sk_ns sk_logins_deadline(const sk_logins *logins);
void sk_logins_deinit(sk_logins *logins);

#endif

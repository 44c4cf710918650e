#ifndef SK_CLI_USER_USER_H
#define SK_CLI_USER_USER_H

#include "kit/request.h"

#define SK_AGENT_USER "agent:" // and its node's number

typedef struct sk_listed_user {
    const char *name;
    bool is_on, has_password, is_open; // open: any password is taken
    sk_word_list rules;                // those that a new user needs in order to become this one, but for passwords
} sk_listed_user;

sk_listed_user sk_listed_user_read(sk_arena *arena, sk_slice line); // of ACL LIST
// Of the user as whom `server` is logged in. It asks, since a certificate or no login at all chooses one too.
const char *sk_user_own_name(sk_server *server, sk_arena *arena);

#endif

// What a user's line in a site's file comes to on this site (kit/declared_login.h).
#ifndef SK_CLI_SITE_USERS_H
#define SK_CLI_SITE_USERS_H

#include "kit/declared_login.h"

typedef struct sk_site_user {
    sk_word_list line; // to be run in its place; it may hold a password. Empty: the line is wrong, and will say why
    sk_declared_login login;
    bool is_met;
} sk_site_user;

// `add` is the line, parsed. It is tried on `users`, and changes that user there. A failure is that of `server`.
sk_site_user sk_site_user_plan(sk_server *server, sk_user_table *users, const sk_arguments *add, bool revives,
                               sk_arena *arena);

// `users` is a reply to ACL LIST. False also if it has no such user.
bool sk_site_user_has_all_rights(const sk_resp_value *users, sk_slice name);

#endif

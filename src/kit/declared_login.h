// A file that declares users, such as a site's or Mosquitto's, may be older than what the owner has done since. So it
// brings back no password that has ended (acl/ended.h). A password that is new counts.
#ifndef SK_KIT_DECLARED_LOGIN_H
#define SK_KIT_DECLARED_LOGIN_H

#include "acl/ended.h"
#include "acl/rules.h"
#include "kit/request.h"

#define SK_REVIVE_LOGINS "--revive-logins"

typedef struct sk_declared_login {
    bool has_ended;         // a password was left out
    bool replaces_password; // the user exists, and gets another one
} sk_declared_login;

// An edit of a copy of the site's users. It takes any command, and only the daemon's checks count.
sk_user_edit sk_declared_edit(sk_user_table *table);
// Makes `table`, which is just initialized, such a copy. Below level 6, or without the right, no password has ended.
void sk_declared_read_users(sk_server *server, sk_user_table *table);
// Appends the rules of ACL SETUSER to `out`. If all their passwords have ended, the user keeps those that it has.
sk_declared_login sk_declared_amend(const sk_user_table *table, const char *name, const sk_word_list *rules,
                                    bool revives, sk_word_list *out);

#endif

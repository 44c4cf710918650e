#ifndef SK_CLI_USER_USER_H
#define SK_CLI_USER_USER_H

#include "kit/request.h"

#define SK_AGENT_USER "agent:" // and its node's number

// These rules end all that removing a user would, but keep its rights for a replacement. They fail below level 6.
#define SK_AGENT_LOCK "off", "resetpass", "resetcerts", "disconnect"

enum sk_agent_login {
    SK_AGENT_NONE,   // there is no such user
    SK_AGENT_VACANT, // it has rights, but no password: it waits for a machine
    SK_AGENT_OFF,    // the owner has switched it off
    SK_AGENT_ON,
};

enum sk_agent_login sk_agent_login_of(const sk_resp_value *user); // a reply to ACL GETUSER

typedef struct sk_listed_user {
    const char *name;
    bool is_on, has_password, is_open; // open: any password is taken
    sk_word_list rules;                // those that a new user needs in order to become this one, but for passwords
} sk_listed_user;

sk_listed_user sk_listed_user_read(sk_arena *arena, sk_slice line); // of ACL LIST
// Of the user as whom `server` is logged in. It asks, since a certificate or no login at all chooses one too.
const char *sk_user_own_name(sk_server *server, sk_arena *arena);

// The parts of `user add`, which a site's file needs too.
const char *sk_user_add_problem(const sk_arguments *arguments); // NULL, or what is wrong with its flags
bool sk_user_rules_give_login(const sk_arguments *arguments);
// Appends the rules for a new password. Returns it if it was made here, so that the user must be told.
const char *sk_user_add_password(sk_server *server, const sk_arguments *arguments, sk_word_list *request);
void sk_user_add_rights(const sk_arguments *arguments, sk_word_list *request); // and the rules of the command line

#endif

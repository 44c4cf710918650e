// What the audit log gets of logins, and of the admin commands that run in a space: those that change devices, links,
// sessions, rules and uplinks. It also gets those that delete readings. server/command/guard.c has the node's own.
#ifndef SK_NODE_USERS_AUDITED_H
#define SK_NODE_USERS_AUDITED_H

#include "node/users/users.h"

// Appends the user and the request without its secrets, each with a NUL. False: it is not audited, and nothing is appended.
bool sk_audited_describe(sk_buffer *out, const sk_users *users, uint32_t user, uint32_t database,
                         const sk_request *request);
// On the leader, before the call runs, so its outcome is not known.
void sk_audited_script_call(const sk_users *users, uint32_t user, sk_node_id origin, const sk_request *call);

// Dashboards, scrapers and devices log in again and again. So a login is recorded unless the same user has logged in
// from the same host in the same way within the hour, with no change of the users and no wrong password since.
void sk_audited_login(sk_users *users, uint32_t user, const char *address, const char *how);

#endif

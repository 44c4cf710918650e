// The newest table of users that this node has seen, and the log of what it has refused. The rooms above check requests
// against it; the access room (access/access.h) keeps it up to date.
#ifndef SK_NODE_USERS_USERS_H
#define SK_NODE_USERS_USERS_H

#include "acl/check.h"
#include "base/list.h"
#include "node/catalogue/catalogue.h"
#include "node/env/env.h"
#include "node/users/refused.h"

#define SK_USERS_KEY "users" // in the system space

#define SK_ERR_USERS_UNKNOWN \
    "CLUSTERDOWN no leader has told this node the current users yet: certainly not applied, try again"

enum { SK_REFUSAL_TEXT_SIZE = 256 };

// Where a request came from, for ACL LOG and the audit log.
typedef struct sk_refusal_source {
    const char *context; // "toplevel", "multi" or "lua"
    const char *address; // the client's, or "node:N" if it is connected to another node
    const char *command; // that the client sent
    uint64_t client;     // its id; 0: unknown
} sk_refusal_source;

// An entry of ACL LOG. Equal refusals within a minute share one.
typedef struct sk_refusal {
    sk_list link;
    uint64_t id, count;
    enum sk_denied what;
    const char *context;
    sk_ns first, last;
    uint64_t first_wall_ms;
    char user[SK_USER_NAME_MAX + 1], object[SK_REFUSAL_TEXT_SIZE], client[SK_REFUSAL_TEXT_SIZE];
} sk_refusal;

typedef struct sk_users {
    sk_env *env;
    const sk_catalogue *catalogue;
    const sk_member_table *members;
    const uint64_t *position; // how far the system space is applied
    sk_user_table table;
    sk_buffer bytes; // the table, encoded; empty at version 0
    bool known;      // false: the table is only the initial one, and gives no access to data

    sk_list refusals; // the latest first
    size_t refusal_count;
    uint64_t next_refusal;
    uint64_t refused[SK_DENIED_KINDS]; // for INFO
    sk_refused_table *refused_table;
    struct sk_recorded_login *logins; // audited.h
} sk_users;

void sk_users_init(sk_users *users, sk_env *env, const sk_catalogue *catalogue);
void sk_users_deinit(sk_users *users);
// Takes an encoded table if it is newer. False: it is not, or it is malformed.
bool sk_users_learn(sk_users *users, sk_slice bytes);
const char *sk_users_name(const sk_users *users, uint32_t id); // empty if the user has been deleted

// Of a connection that has selected the space with this id; 0: the routed view.
sk_key_scope sk_users_scope(const sk_users *users, uint32_t space);
// False: the refusal has been logged and replied. `head` is as for sk_denial_reply.
bool sk_users_allow(sk_users *users, uint32_t user, const sk_key_scope *scope, const sk_request *request,
                    const sk_refusal_source *source, const char *head, sk_reply *reply);

// Of a Redis client: to ACL LOG, NODE REFUSALS and the audit log.
void sk_users_log_refusal(sk_users *users, const char *user, const sk_denial *denial, const sk_refusal_source *source);
void sk_users_add_to_acl_log(sk_users *users, const char *user, const sk_denial *denial,
                             const sk_refusal_source *source);
void sk_users_keep_refusals(sk_users *users, size_t count);
const char *sk_denied_name(enum sk_denied what);

#endif

// The rules of ACL SETUSER and of ACL files, as Redis 7.2 and Valkey 9.1 write them.
#ifndef SK_ACL_RULES_H
#define SK_ACL_RULES_H

#include "acl/user.h"

enum { SK_RULE_PROBLEM_SIZE = 400 };

// An edit of a table. After a failure the table is half changed, so edit a copy.
typedef struct sk_user_edit sk_user_edit;
struct sk_user_edit {
    sk_user_table *table; // with the version that it will have
    sk_salt salt;         // random; the salts of users who get their first password are derived from it
    uint64_t now_ms;      // the time at which certificates end; 0: the cluster is below level 6
    bool (*is_command)(sk_user_edit *edit, sk_slice name); // "get", "client|kill"
    sk_password_hash (*derive)(sk_user_edit *edit, const sk_salt *salt, const sk_password_hash *digest);
    char problem[SK_RULE_PROBLEM_SIZE]; // after a failure. Never holds a password
};

// Creates the user if need be.
bool sk_rules_apply(sk_user_edit *edit, sk_slice name, size_t count, const sk_slice *rules);
// Replaces the users by those of a file. The default user and those of connectors stay unless the file names them.
bool sk_rules_load(sk_user_edit *edit, sk_slice text);

void sk_rules_print(const sk_user *user, sk_buffer *out); // "user NAME on ...", without a line end
void sk_rules_print_password(const sk_user *user, size_t index, sk_buffer *out);

#endif

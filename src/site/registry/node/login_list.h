// All that lets a user or a device in, as ids (wire/login_set.h). The connector `backup` notes which ids vanish
// (connectors/backup/endings.h), and a restore ends those. So no command has to report that it ends a login.
//
// Listing and ending are one walk, so they cannot disagree on an id. Ids are stored: never change how they are made.
#ifndef SK_SITE_REGISTRY_NODE_LOGIN_LIST_H
#define SK_SITE_REGISTRY_NODE_LOGIN_LIST_H

#include "acl/user.h"
#include "redis/keyspace/data.h"

void sk_login_list(sk_user_table *users, sk_keyspace *keyspace, sk_buffer *set); // changes neither; either may be NULL

// These are for a state that no node runs. They end the logins of the set, and append a line for each to `report`.
// `now_ms` is as for sk_user_remove.
void sk_login_list_end_users(sk_user_table *users, sk_slice set, uint64_t now_ms, sk_buffer *report);
// The set cannot name a user who came after the backup, and whose certificates may have ended since. So this ends those of
// every name that the table lacks. Else adding that user again would revive them.
void sk_login_list_end_absent_users(sk_user_table *users, uint64_t now_ms);
void sk_login_list_end_devices(sk_keyspace *keyspace, sk_slice set, sk_buffer *report);

#endif

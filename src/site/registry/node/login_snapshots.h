// Damage to a log loses all that follows it, and nobody refills a site's only voter. So when a login ends there, its
// space takes a snapshot. The ending is then in two files, and damage to the log lets nobody in again.
//
// These snapshots have a daily allowance, since a program may replace secrets all day. Beyond it, endings wait and share one.
#ifndef SK_SITE_REGISTRY_NODE_LOGIN_SNAPSHOTS_H
#define SK_SITE_REGISTRY_NODE_LOGIN_SNAPSHOTS_H

#include "acl/user.h"
#include "site/registry/node/state.h"

typedef struct sk_watched_logins {
    sk_buffer ids;     // the logins' ids at the last look (wire/login_set.h)
    bool has_ending;   // a login has ended, and no snapshot has been requested yet
    sk_ns spent_until; // the allowance is used up to this time
} sk_watched_logins;

typedef struct sk_login_snapshots {
    const sk_devices *devices; // the owner sets these two, and zeroes the rest
    sk_user_table *users;
    sk_watched_logins of_users, of_devices;
    uint64_t content; // both tables' change mark at the last look; cheaper than the stamp, but changes more often
    uint64_t stamp;
    bool must_list;
    sk_ns list_at;
} sk_login_snapshots;

// The stamp changes whenever a login may have changed, and is never 0.
uint64_t sk_logins_stamp(const sk_devices *devices, const sk_user_table *users);

// Before the log is replayed. Notes the logins of the snapshots, so that an ending which still waited is found again.
void sk_login_snapshots_start(sk_login_snapshots *self);
void sk_login_snapshots_turn(sk_login_snapshots *self);
sk_ns sk_login_snapshots_deadline(const sk_login_snapshots *self);
void sk_login_snapshots_deinit(sk_login_snapshots *self);

#endif

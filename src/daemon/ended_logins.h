// The logins that have ended since the state that is being restored or recovered. They stay ended.
#ifndef SK_DAEMON_ENDED_LOGINS_H
#define SK_DAEMON_ENDED_LOGINS_H

#include "node/backup/restore.h"

typedef struct sk_ended_logins {
    bool are_known;         // all ended logins are known
    uint64_t time_ms;       // the logins had ended by this time; 0: no list was found
    sk_buffer set;          // see wire/login_set.h
    sk_buffer report;       // a line for each ended login that the state had
    uint32_t users_version; // the version of that state's users
} sk_ended_logins;

// For a recovery that has been checked: asks skein, at the socket (cli/cluster/recover.h). The question has the old cluster's
// id in hex, its epoch, the users' version, the default space's term and position, and the definitions of its backups'
// connectors. The answer has the first three fields. Without one in time, nothing is known.
void sk_ended_logins_ask(sk_ended_logins *logins, int socket, const sk_restore *restore);
// No list knows what came after it, but the owner does. So this appends lines that name the users who can log in.
void sk_ended_logins_name_users(const sk_user_table *users, sk_buffer *out);

#endif

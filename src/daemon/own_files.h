// Puts back the files that the daemon keeps beside its node's, when somebody has deleted them. It also writes the small
// files of the site's parts, from their memory. The node sees to its log, snapshots and identity (node/scrub/roll_call.h).
#ifndef SK_DAEMON_OWN_FILES_H
#define SK_DAEMON_OWN_FILES_H

#include "daemon/runner_login.h"
#include "daemon/settings.h"
#include "daemon/setup.h"
#include "host/audit_log.h"
#include "host/disk.h"
#include "host/host.h"

typedef struct sk_own_files {
    const sk_settings *settings;
    const sk_setup_state *setup;
    sk_node *node;
    sk_host *host;
    sk_host_disk *disk;
    const sk_identity *identity;
    const sk_runner_login *login;
    sk_audit_log *audit;
    sk_log_sink *log;

    uint64_t stamp; // the folders' stamp when all files were last present
    sk_ns retry_at; // 0: nothing has failed
} sk_own_files;

void sk_own_files_turn(sk_own_files *files); // after each turn of the node

#endif

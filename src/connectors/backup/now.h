// The time that dates backups and their lists of ended logins. The clock of a machine without a time server may be weeks
// behind, so it is the site's time, which never lies before its data.
#ifndef SK_CONNECTORS_BACKUP_NOW_H
#define SK_CONNECTORS_BACKUP_NOW_H

#include "connectors/runner/connector.h"
#include "kit/server.h"

int64_t sk_backup_ask_time_s(sk_server *node);    // seconds since 1970; 0: the node does not tell
int64_t sk_backup_now_s(sk_connector *connector); // the time of the connector's node, or else of this machine

#endif

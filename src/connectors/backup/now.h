// The time that dates backups and their lists of ended logins. A restore compares these dates across machines, and the
// clock of one without a time server may be weeks behind. So it is the site's time, which never lies before its data.
#ifndef SK_CONNECTORS_BACKUP_NOW_H
#define SK_CONNECTORS_BACKUP_NOW_H

#include "connectors/runner/connector.h"

// Since 1970. It is the machine's if the node does not tell, as to a connector that an older release has added.
int64_t sk_backup_now_s(sk_connector *connector);

#endif

#ifndef SK_CONNECTORS_BACKUP_SETTINGS_H
#define SK_CONNECTORS_BACKUP_SETTINGS_H

#include "connectors/backup/store.h"

// Makes a zeroed store from a folder or URL, which messages call `called`, and from --credentials.
// False: the connector has refused.
bool sk_store_parse(sk_store *store, sk_connector *connector, const char *called, const char *url);

#endif

// skein connector test: stores a small backup, and reads it as a restore would. It has none of the site's data, since a
// node serves one backup at a time, and a second would end the worker's.
#ifndef SK_CONNECTORS_BACKUP_PROBE_H
#define SK_CONNECTORS_BACKUP_PROBE_H

#include "connectors/backup/store.h"

// No restore takes its two files for a backup, so they may stay unless `must_delete`. After false, see `store->why`.
bool sk_store_probe(sk_store *store, const char *prefix, bool must_delete);

#endif

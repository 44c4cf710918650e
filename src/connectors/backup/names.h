// The names of scheduled backups: nightly-3f9a01c2-000042-20261226T030000Z.backup
//
// They begin with the connector's name and the start of the cluster's id, so two sites can share a folder, and a
// restored cluster leaves the backups of the old one alone. The number, not the time, says which is newer: a machine
// with a wrong clock must not make the others delete the wrong ones.
#ifndef SK_CONNECTORS_BACKUP_NAMES_H
#define SK_CONNECTORS_BACKUP_NAMES_H

#include "base/bytes.h"

enum { SK_BACKUP_NAME_SIZE = 128 };

typedef struct sk_backup_name {
    uint64_t number;
    int64_t time_s; // since 1970, when it was begun
} sk_backup_name;

void sk_backup_name_write(char out[SK_BACKUP_NAME_SIZE], const char *prefix, sk_backup_name name);
// Those of the lines that are such names, the oldest first. Free the result.
sk_backup_name *sk_backup_names_read(sk_slice lines, const char *prefix, size_t *count);
// Reads a name of any connector and cluster. Returns the size of its prefix; 0: it is no such name.
size_t sk_backup_name_split(sk_slice line, sk_backup_name *out);

#endif

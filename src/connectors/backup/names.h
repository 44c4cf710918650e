// The names of scheduled backups: nightly-3f9a01c2-e1-000042-20261226T030000Z.backup
//
// They begin with the connector's name and the start of the cluster's id, so two sites can share a folder, and a
// restored cluster leaves the backups of the old one alone. The number, not the time, says which is newer: a machine
// with a wrong clock must not make the others delete the wrong ones.
//
// From level 6 the site's epoch follows. Release 0.5.0, which an old image of a card may hold, takes no such file for
// its own, and so prunes none.
#ifndef SK_CONNECTORS_BACKUP_NAMES_H
#define SK_CONNECTORS_BACKUP_NAMES_H

#include "base/bytes.h"

enum { SK_BACKUP_NAME_SIZE = 144, SK_BACKUP_CLUSTER_DIGITS = 8, SK_BACKUP_EPOCH_MAX = 999999 };

typedef struct sk_backup_name {
    uint64_t number;
    int64_t time_s; // since 1970, when it was begun
} sk_backup_name;

void sk_backup_name_write(char out[SK_BACKUP_NAME_SIZE], const char *prefix, sk_backup_name name);
// Those of the lines that are such names, the oldest first. Free the result.
sk_backup_name *sk_backup_names_read(sk_slice lines, const char *prefix, size_t *count);
// Reads a name of any connector and cluster. Returns the size of its prefix; 0: it is no such name.
size_t sk_backup_name_split(sk_slice line, sk_backup_name *out);

// What a prefix says. The texts point into it.
typedef struct sk_backup_origin {
    sk_slice connector, cluster;
    uint32_t epoch; // 0: it is from below level 6
} sk_backup_origin;

bool sk_backup_origin_read(sk_slice prefix, sk_backup_origin *out); // false: it is no prefix of ours

#endif

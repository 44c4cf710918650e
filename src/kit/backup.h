// Fetches a backup from a node into a file, for `skein backup` and for scheduled backups.
#ifndef SK_KIT_BACKUP_H
#define SK_KIT_BACKUP_H

#include <stdio.h>
#include "crypto/sealed.h"
#include "kit/server.h"
#include "tls/pki.h"
#include "wire/backup.h"

// Gets the records of a backup (wire/backup.h), one at a time. It stops the backup by failing `node`.
typedef void sk_backup_sink(sk_server *node, void *context, sk_slice record);
void sk_backup_fetch(sk_server *node, sk_backup_choice choice, bool stale, sk_backup_sink *sink, void *context);
void sk_backup_keep_alive(sk_server *node); // a node ends the backup of a sink that is silent for a minute

// Begin with it zeroed, and set `file`, which must be empty.
typedef struct sk_backup_output {
    FILE *file;
    size_t size;             // of what has been written
    sk_buffer passphrase;    // empty: it is not encrypted
    sk_pki_bundle authority; // is included if it has a key and the backup is encrypted
    sk_sealer sealer;
    sk_buffer sealed; // not yet written
} sk_backup_output;

// Writes the backup, syncs it and reads it back. With `stale`, the node does not catch up first. A failure is `node`'s.
void sk_backup_fill(sk_server *node, sk_backup_choice choice, bool stale, sk_backup_output *out);
// The same for an encrypted backup that is not stale. Returns its size.
size_t sk_backup_write(sk_server *node, sk_backup_choice choice, sk_slice passphrase, FILE *file);

#endif

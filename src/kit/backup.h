// Fetches a backup from a node into a file, for `skein backup` and for scheduled backups.
#ifndef SK_KIT_BACKUP_H
#define SK_KIT_BACKUP_H

#include <stdio.h>
#include "crypto/sealed.h"
#include "kit/backup_fetch.h"
#include "tls/pki.h"

// Begin with it zeroed, and set `file`, which must be empty.
typedef struct sk_backup_output {
    FILE *file;
    size_t size;             // of what has been written
    sk_buffer passphrase;    // empty: it is not encrypted
    sk_pki_bundle authority; // is included if it has a key and the backup is encrypted
    sk_sealer sealer;
    sk_buffer sealed; // not yet written
} sk_backup_output;

// Writes the backup, syncs it and reads it back. A failure is that of the fetcher's node.
void sk_backup_fill(sk_backup_fetcher *fetcher, sk_backup_output *out);
// The same for an encrypted backup that is not stale. Returns its size.
size_t sk_backup_write(sk_server *node, sk_backup_choice choice, sk_slice passphrase, FILE *file);

#endif

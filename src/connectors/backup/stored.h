// Finds a backup in a store and opens it for a restore, whether it is a manifest or a single file.
#ifndef SK_CONNECTORS_BACKUP_STORED_H
#define SK_CONNECTORS_BACKUP_STORED_H

#include "client/backup_file.h"
#include "connectors/backup/reader.h"

// Begin with it zeroed. It must not be moved. After a failure, see the store's `why`.
typedef struct sk_stored_backup {
    sk_backup_source source; // what skeind is served (client/backup_file.h)

    // private
    sk_archive archive;
    const char *name;
    sk_buffer authority;
    sk_backup_source *records;
    // Of a manifest.
    sk_manifest_head head;
    sk_archive_reader reader;
    // Of a single file.
    sk_backup_file file;
    sk_backup_source file_bytes;
    sk_buffer fetched;
    uint64_t fetched_offset;
} sk_stored_backup;

// Chooses the newest backup by epoch, and then by number or position, unless those in the store may be of several sites,
// or of two copies of one that have both gone on.
// `candidates` gets the newest of each connector and cluster, a line each, if there are several.
bool sk_stored_backup_find(sk_store *store, char name[SK_BACKUP_NAME_SIZE], sk_buffer *candidates);
// The store and the name are borrowed. The passphrase may be empty.
bool sk_stored_backup_init(sk_stored_backup *backup, sk_store *store, const char *name, sk_slice passphrase);
// Before it is served: gives it the certificate authority of the newest backup that its connector has made of its cluster,
// or of one that has followed. False: it may not have the latest, since that cannot be read or is in doubt.
bool sk_stored_backup_renew_authority(sk_stored_backup *backup, sk_slice passphrase, bool *is_renewed);
void sk_stored_backup_deinit(sk_stored_backup *backup);

#endif

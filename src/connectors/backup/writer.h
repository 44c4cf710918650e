// Adds a backup to an archive, and sends only the chunks that are not there. It holds two packs in memory and about 25
// bytes for each chunk, and writes nothing to this machine's disk. The packs of an attempt that fails serve the next.
#ifndef SK_CONNECTORS_BACKUP_WRITER_H
#define SK_CONNECTORS_BACKUP_WRITER_H

#include "connectors/backup/lineage.h"
#include "connectors/backup/scrub.h"

typedef struct sk_archive_writer sk_archive_writer;

// The archive must just have been listed. `newest` is the head of its newest backup, or zeroed.
// After NULL or false, see the store's `why`.
sk_archive_writer *sk_archive_writer_open(sk_archive *archive, sk_pack_scrub *scrub, const sk_manifest_head *newest,
                                          sk_backup_name name);
bool sk_archive_writer_add(sk_archive_writer *writer, sk_slice record); // the next one of wire/backup.h
void sk_archive_writer_describe(sk_archive_writer *writer, const sk_backup_lineage *lineage, bool is_partial,
                                uint64_t without_id);
// After the last record. The backup exists once this has succeeded.
bool sk_archive_writer_finish(sk_archive_writer *writer, sk_slice authority, uint64_t authority_version);
void sk_archive_writer_close(sk_archive_writer *writer);

#endif

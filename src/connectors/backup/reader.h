// Puts a backup together from its packs, as the records of wire/backup.h, and needs no disk for that.
//
// The years of one series lie in many packs, and a request for each extent would take hours. So it fills a *window* of
// the backup at a time, and asks each pack for all that the window needs of it.
#ifndef SK_CONNECTORS_BACKUP_READER_H
#define SK_CONNECTORS_BACKUP_READER_H

#include "connectors/backup/archive.h"

typedef struct sk_archive_reader {
    sk_backup_source source; // quick from front to back. After a failure, see the store's `why`
    sk_manifest_body body;

    // private
    const sk_archive *archive;
    const sk_manifest_head *head;
    sk_buffer plain;             // of the body
    sk_reader sections, extents; // that have not been begun
    sk_backup_section section;   // what is left of the current one
    sk_buffer window;
    size_t window_size, window_at, window_count;
    sk_buffer record; // the current one
    uint64_t record_offset;
    uint32_t chain;
} sk_archive_reader;

// Reads the rest of the manifest `name`. The archive must have been listed, and is borrowed, as is the head.
bool sk_archive_reader_init(sk_archive_reader *reader, const sk_archive *archive, const char *name,
                            const sk_manifest_head *head, size_t window_size);
void sk_archive_reader_deinit(sk_archive_reader *reader); // also after a failure, or if it is only zeroed

#endif

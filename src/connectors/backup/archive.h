// The backups of one connector in its store. The store alone says what there is, so any machine can go on with them.
//
// Invariants
//   A1  A manifest is stored after all its packs, and deleted before them.
//   A2  A new backup uses only packs of the newest one, and packs with a higher number than that has.
//   A3  A pack is deleted only if no kept backup can need it, and its number is below the newest backup's. With A2, a
//       machine that prunes by an old list takes nothing from a backup that it has not seen.
#ifndef SK_CONNECTORS_BACKUP_ARCHIVE_H
#define SK_CONNECTORS_BACKUP_ARCHIVE_H

#include "connectors/backup/manifest.h"
#include "connectors/backup/store.h"

// Its owner sets the first four fields, and zeroes the rest. After a failure, see `store->why`.
typedef struct sk_archive {
    sk_store *store;
    char prefix[SK_BACKUP_PREFIX_SIZE];
    uint8_t salt[SK_BACKUP_SALT_SIZE];
    sk_secret key;
    // As last listed, the oldest first.
    sk_backup_name *backups;
    size_t count;
    sk_backup_packs packs;
} sk_archive;

enum sk_archive_result {
    SK_ARCHIVE_READ,
    SK_ARCHIVE_FAILED,      // the store did, so nothing is known of the file
    SK_ARCHIVE_DAMAGED,     // or cut short
    SK_ARCHIVE_SINGLE_FILE, // it is no manifest, but begins as a whole backup does
};

bool sk_archive_list(sk_archive *archive);
void sk_archive_take_list(sk_archive *archive, sk_slice lines); // the same, from a list that the store has given
void sk_archive_deinit(sk_archive *archive);
uint64_t sk_archive_newest_number(const sk_archive *archive); // 0: there is no backup
uint64_t sk_archive_next_number(const sk_archive *archive);
bool sk_archive_has_packs(const sk_archive *archive, sk_backup_packs packs); // if not, the store's `why` names one

// `out` is zeroed unless it was read. Free its packs.
enum sk_archive_result sk_archive_read_head(sk_store *store, const char *name, sk_manifest_head *out);
// The rest of that manifest. `out` points into `plain`.
bool sk_archive_read_body(sk_store *store, const char *name, const sk_manifest_head *head, const sk_secret *key,
                          sk_buffer *plain, sk_manifest_body *out);
// Sets `out` to that part of the pack's plain text.
enum sk_archive_result sk_archive_read_pack(const sk_archive *archive, const sk_backup_pack *pack, size_t from,
                                            size_t to, sk_buffer *out);
// Reads the last bytes of a manifest, and the last block of those packs that were written for it, a few at most. These
// are the files that a power cut of the store leaves short, even after they were read back.
enum sk_archive_result sk_archive_read_ends(const sk_archive *archive, sk_backup_name backup,
                                            const sk_manifest_head *head);
// Deletes all but the newest `keep` backups, and the packs that only the others needed. The list is then outdated.
// 0 is only for an archive that nobody writes to any more.
bool sk_archive_prune(sk_archive *archive, size_t keep);

#endif

// The files of incremental backups (docs/internals/backups.md). A backup is cut into *chunks*, of which only the new ones
// are stored, in *packs*. Its *manifest* says which *extents* of which packs make it up. No file ever changes.
#ifndef SK_CONNECTORS_BACKUP_MANIFEST_H
#define SK_CONNECTORS_BACKUP_MANIFEST_H

#include "connectors/backup/names.h"
#include "crypto/secret.h"
#include "wire/backup.h"
#include "wire/codec.h"

enum {
    SK_BACKUP_SALT_SIZE = 16,
    SK_BACKUP_PREFIX_SIZE = 82,
    SK_BACKUP_ANCESTORS_SIZE = 16 * (SK_BACKUP_CLUSTER_DIGITS + 1)
};
enum { SK_BACKUP_PACK_DATA_MAX = 4000 * 1024, SK_BACKUP_PACK_CHUNKS_MAX = 1024 }; // one request of S3 takes a pack
enum { SK_BACKUP_CHUNK_ID_SIZE = 12, SK_BACKUP_ROW_SIZE = SK_BACKUP_CHUNK_ID_SIZE + 2 };
enum { SK_MANIFEST_START_SIZE = 12 };

// ---- Keys ----

// Neither tells the other, or the passphrase. A connector gets only the first.
typedef struct sk_backup_keys {
    sk_secret data, authority;
} sk_backup_keys;

sk_backup_keys sk_backup_keys_derive(sk_slice passphrase, const uint8_t salt[SK_BACKUP_SALT_SIZE]); // slow on purpose
uint64_t sk_backup_key_id(const sk_secret *key);

// ---- Packs: chunks, and then a row for each with its id and size ----

// Its name has all of this but `used`.
typedef struct sk_backup_pack {
    uint64_t id;     // random
    uint32_t number; // of the backup for which it was written
    uint32_t data_size, chunk_count;
    uint32_t used; // the bytes that a backup needs of it
} sk_backup_pack;

typedef struct sk_backup_packs {
    sk_backup_pack *list; // free it
    size_t count;
} sk_backup_packs;

void sk_backup_pack_name(char out[SK_BACKUP_NAME_SIZE], const char *prefix, const sk_backup_pack *pack);
size_t sk_backup_pack_size(const sk_backup_pack *pack); // of its plain text
sk_secret sk_backup_pack_key(const sk_secret *key, const sk_backup_pack *pack);
sk_backup_packs sk_backup_packs_read(sk_slice lines, const char *prefix); // those that name packs, the oldest first
sk_backup_pack *sk_backup_packs_find(sk_backup_packs sorted, const sk_backup_pack *pack); // or NULL

// ---- Manifests ----

// It is not encrypted, so that pruning also knows the packs of backups with an earlier passphrase.
typedef struct sk_manifest_head {
    uint8_t salt[SK_BACKUP_SALT_SIZE];
    uint64_t id; // random
    uint64_t key_id;
    uint64_t authority_version;         // 0: it has no authority
    char prefix[SK_BACKUP_PREFIX_SIZE]; // of its packs' names
    // From level 6.
    bool is_partial;                          // it lacks a space or some history
    char ancestors[SK_BACKUP_ANCESTORS_SIZE]; // the clusters that its own has succeeded, as in names, between blanks
    uint64_t position;                        // of the system space, which each backup raises; 0: not known
    uint64_t without_id;                      // a hash of the connector's --without; 0: it had none
    sk_backup_packs packs;
    // Set by reading it.
    size_t size, body_size;
    uint8_t hash[32];
} sk_manifest_head;

// The extents, in a row, are the bytes of the sections, in a row.
typedef struct sk_manifest_body {
    sk_slice authority; // in a box (crypto/box.h); may be empty
    sk_slice sections, extents;
} sk_manifest_body;

// A record of wire/backup.h, or all the IMAGE records of a space.
typedef struct sk_backup_section {
    enum sk_backup_kind kind;
    uint64_t size;
} sk_backup_section;

typedef struct sk_backup_extent {
    uint32_t pack; // its index in the head
    uint32_t offset, size;
} sk_backup_extent;

void sk_backup_section_write(sk_buffer *out, sk_backup_section section);
void sk_backup_extent_write(sk_buffer *out, sk_backup_extent extent);
sk_backup_section sk_backup_section_read(sk_reader *in);
sk_backup_extent sk_backup_extent_read(sk_reader *in);

void sk_manifest_write(const sk_manifest_head *head, const sk_manifest_body *body, const sk_secret *key,
                       sk_buffer *out);
// By the first SK_MANIFEST_START_SIZE bytes of a file. 0: it is no manifest.
size_t sk_manifest_head_size(sk_slice start);
bool sk_manifest_head_read(sk_slice bytes, sk_manifest_head *out); // false: it is damaged, and `out` is zeroed
bool sk_manifest_decrypt(const sk_manifest_head *head, const sk_secret *key, sk_slice body, sk_buffer *out);
// True: each extent lies in its pack, and together they fill the sections. `out` points into `plain`.
bool sk_manifest_body_read(const sk_manifest_head *head, sk_slice plain, sk_manifest_body *out);

#endif

// The file that says which logins have ended (endings.h).
//
//   magic 8, salt 16, time u64, a random u64; then encrypted, by a key that depends on all of those:
//   `since_s`, the users' version, the default space's position and `generation` as varints;
//   the sets `live` and `ended`, sized; that space's term as a varint, and `damage_boot` unless it is 0
#ifndef SK_CONNECTORS_BACKUP_ENDINGS_FILE_H
#define SK_CONNECTORS_BACKUP_ENDINGS_FILE_H

#include "connectors/backup/manifest.h"
#include "wire/login_set.h"

enum { SK_ENDINGS_FILE_SIZE_MAX = 3 * SK_LOGIN_SET_SIZE_MAX };

// How far a state of the cluster has come.
typedef struct sk_endings_place {
    uint64_t users_version;
    uint64_t term, position; // both refer to the default space, which has the devices
} sk_endings_place;

// A login is in both sets if damage has brought it back.
typedef struct sk_endings_file {
    uint8_t salt[SK_BACKUP_SALT_SIZE]; // the salt of the site's backups
    uint64_t time_s, nonce;
    uint64_t since_s;       // when the first file was written; earlier endings are unknown
    sk_endings_place place; // the place of the state that `live` was read from
    uint64_t generation;    // the highest ended generation of users' certificates (acl/generation.h)
    uint64_t damage_boot;   // the last start that had lost writes, as far as `live` knows; 0: none
    sk_buffer live, ended;
} sk_endings_file;

void sk_endings_file_write(const sk_endings_file *file, const sk_secret *key, sk_buffer *out);
// `file` must be zeroed. False: it is damaged or has another key, and at most its salt, time and nonce are set.
bool sk_endings_file_read(sk_endings_file *file, const sk_secret *key, sk_slice bytes);
void sk_endings_file_deinit(sk_endings_file *file); // leaves `file` zeroed

#endif

// Reads a backup (wire/backup.h) from a file of any size, which may be encrypted (crypto/sealed.h), in little memory.
//
// Only skeind can restore, and only skein can fetch from another machine. So skein may *serve* a backup to skeind over a
// socket: it answers each sk_backup_request with a uint64_t and that many bytes of what an encrypted file's plain text is.
#ifndef SK_CLIENT_BACKUP_FILE_H
#define SK_CLIENT_BACKUP_FILE_H

#include "crypto/sealed.h"
#include "wire/backup.h"

// At this offset it serves the logins that have ended since the backup: a byte of these flags, the time
// by which they had ended as a uint64_t of milliseconds, and their set.
#define SK_BACKUP_ENDINGS_OFFSET UINT64_MAX
enum {
    SK_SERVED_KNOWS_ENDINGS = 1, // all of them
    SK_SERVED_PASSES_OVER = 2,   // the owner has named this backup, though its place has a newer one
};

typedef struct sk_backup_request {
    uint64_t offset, size;
} sk_backup_request;

typedef struct sk_backup_file {
    sk_backup_source source;
    int descriptor;          // the caller's
    sk_backup_source *bytes; // if set, the file is read from here instead
    bool is_served;
    const char *why; // a read has failed; static text
    bool encrypted;
    // If so:
    sk_buffer authorities, authority_key; // may be empty
    uint64_t begin;                       // of the backup behind them, in the plain text
    sk_sealer sealer;
    uint64_t chunk; // whose plain text the sealer has
    sk_buffer sealed;
} sk_backup_file;

// These return NULL, or why not. An encrypted file must be unlocked before it is read.
const char *sk_backup_file_init(sk_backup_file *file, int descriptor);
const char *sk_backup_file_init_from(sk_backup_file *file, sk_backup_source *bytes);
const char *sk_backup_file_init_served(sk_backup_file *file, int socket);
const char *sk_backup_file_unlock(sk_backup_file *file, sk_slice passphrase);
// Only a served file has them.
const char *sk_backup_file_read_endings(sk_backup_file *file, sk_buffer *set, uint8_t *flags, uint64_t *time_ms);
void sk_backup_file_deinit(sk_backup_file *file); // also after a failure, or if it is only zeroed

#endif

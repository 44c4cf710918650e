// Slow password hashes: PBKDF2-HMAC-SHA-256 (RFC 8018) with one block of output, computed in slices so that an event
// loop can do other work in between. Hashes that Mosquitto has made can be checked too; their first 32 bytes are kept.
#ifndef SK_CRYPTO_PASSWORD_H
#define SK_CRYPTO_PASSWORD_H

#include "crypto/sha256.h"

enum { SK_SALT_SIZE = 16, SK_SALT_SIZE_MAX = 64, SK_ROUNDS_MAX = 10 * 1000 * 1000 };

// These numbers are stored.
enum sk_hash_kind {
    SK_HASH_OWN,
    SK_HASH_PBKDF2_SHA512, // of the password itself: Mosquitto's $7$
    SK_HASH_SHA512,        // of the password and the salt: Mosquitto's $6$
    SK_HASH_KINDS,
};

typedef struct sk_salt {
    uint32_t rounds;                 // from 1 to SK_ROUNDS_MAX
    uint16_t kind;                   // enum sk_hash_kind
    uint16_t size;                   // 0 for our own kind, whose salts have SK_SALT_SIZE bytes
    uint8_t bytes[SK_SALT_SIZE_MAX]; // the unused ones are 0
} sk_salt;

static inline size_t sk_salt_size(const sk_salt *salt)
{
    return salt->kind == SK_HASH_OWN ? SK_SALT_SIZE : salt->size;
}

typedef struct sk_password_hash {
    uint8_t bytes[SK_SHA256_SIZE];
} sk_password_hash;

typedef struct sk_derivation {
    sk_salt salt;
    sk_password_hash digest; // the input: SHA-256 of the password
    sk_slice password;       // the input of the other kinds
    sk_password_hash result;
    uint8_t last[64];
    uint32_t done; // rounds; begin with 0 and a zeroed result
} sk_derivation;

// Does at most `rounds` more. True: `result` is complete.
bool sk_derivation_run(sk_derivation *derivation, uint32_t rounds);
bool sk_password_hash_equal(const sk_password_hash *a, const sk_password_hash *b); // in constant time

// Reads `$7$rounds$salt$hash` or `$6$salt$hash`. False: it is neither.
bool sk_password_read_mosquitto(sk_slice text, sk_salt *salt, sk_password_hash *hash);

#endif

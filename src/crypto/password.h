// Slow password hashes: PBKDF2-HMAC-SHA-256 (RFC 8018) with one block of output, computed in slices so that an event
// loop can do other work in between.
#ifndef SK_CRYPTO_PASSWORD_H
#define SK_CRYPTO_PASSWORD_H

#include "crypto/sha256.h"

enum { SK_SALT_SIZE = 16, SK_ROUNDS_MAX = 10 * 1000 * 1000 };

typedef struct sk_salt {
    uint32_t rounds; // from 1 to SK_ROUNDS_MAX
    uint8_t bytes[SK_SALT_SIZE];
} sk_salt;

typedef struct sk_password_hash {
    uint8_t bytes[SK_SHA256_SIZE];
} sk_password_hash;

typedef struct sk_derivation {
    sk_salt salt;
    sk_password_hash digest; // the input: SHA-256 of the password
    sk_password_hash result;
    sk_password_hash last;
    uint32_t done; // rounds; begin with 0 and a zeroed result
} sk_derivation;

// Does at most `rounds` more. True: `result` is complete.
bool sk_derivation_run(sk_derivation *derivation, uint32_t rounds);
bool sk_password_hash_equal(const sk_password_hash *a, const sk_password_hash *b); // in constant time

#endif

// libsodium's sealed boxes: anybody can make one for a public key, and only the holder of its seed can open it.
// The library is loaded at its first use. Each function fails if it is not installed.
#ifndef SK_CRYPTO_BOX_H
#define SK_CRYPTO_BOX_H

#include "crypto/secret.h"

#define SK_BOX_FUNCTIONS(F)                                                                    \
    F(int, sodium_init, (void))                                                                \
    F(int, crypto_box_seed_keypair, (uint8_t *, uint8_t *, const uint8_t *))                   \
    F(int, crypto_box_seal, (uint8_t *, const uint8_t *, unsigned long long, const uint8_t *)) \
    F(int, crypto_box_seal_open, (uint8_t *, const uint8_t *, unsigned long long, const uint8_t *, const uint8_t *))

enum { SK_BOX_KEY_SIZE = 32, SK_BOX_OVERHEAD = 48 };

bool sk_box_public_key(const sk_secret *seed, uint8_t out[SK_BOX_KEY_SIZE]);
bool sk_box_seal(const uint8_t public_key[SK_BOX_KEY_SIZE], sk_slice plain, sk_buffer *out); // appends
bool sk_box_open(const sk_secret *seed, sk_slice box, sk_buffer *out);                       // appends

#endif

// Secret keys, and bytes that are encrypted so that any part of them can be read alone.
#ifndef SK_CRYPTO_SECRET_H
#define SK_CRYPTO_SECRET_H

#include "base/bytes.h"

enum { SK_SECRET_SIZE = 32, SK_SECRET_BLOCK_SIZE = 4096, SK_SECRET_TAG_SIZE = 16 };

typedef struct sk_secret {
    uint8_t bytes[SK_SECRET_SIZE];
} sk_secret;

sk_secret sk_secret_stretch(sk_slice passphrase, sk_slice salt, unsigned rounds); // PBKDF2-HMAC-SHA-256
// HMAC-SHA-256 of the purpose, a zero byte and `bytes`. The result tells nothing of the secret.
sk_secret sk_secret_derive(const sk_secret *secret, const char *purpose, sk_slice bytes);

// Appends blocks of ChaCha20-Poly1305, each with its tag. A block's nonce is its number, so a secret must encrypt only
// one text, and the reader must know that text's size.
void sk_secret_encrypt(const sk_secret *secret, sk_slice plain, sk_buffer *out);
uint64_t sk_secret_encrypted_size(uint64_t plain_size);
// Appends the plain text of whole blocks, which begin with the block `number`. False: one is not authentic.
bool sk_secret_decrypt(const sk_secret *secret, uint64_t number, sk_slice blocks, sk_buffer *out);

#endif

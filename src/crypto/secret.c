#include "crypto/secret.h"

#include <nettle/chacha-poly1305.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <nettle/pbkdf2.h>

#include "base/numbers.h"

enum { BLOCK_SIZE = SK_SECRET_BLOCK_SIZE, TAG_SIZE = SK_SECRET_TAG_SIZE };

sk_secret sk_secret_stretch(sk_slice passphrase, sk_slice salt, unsigned rounds)
{
    sk_secret out;
    pbkdf2_hmac_sha256(passphrase.size, passphrase.data, rounds, salt.size, salt.data, sizeof out.bytes, out.bytes);
    return out;
}

sk_secret sk_secret_derive(const sk_secret *secret, const char *purpose, sk_slice bytes)
{
    sk_secret out;
    struct hmac_sha256_ctx context;
    hmac_sha256_set_key(&context, sizeof secret->bytes, secret->bytes);
    hmac_sha256_update(&context, strlen(purpose) + 1, (const uint8_t *)purpose);
    if (bytes.size) hmac_sha256_update(&context, bytes.size, bytes.data);
    hmac_sha256_digest(&context, sizeof out.bytes, out.bytes);
    return out;
}

static void begin_block(struct chacha_poly1305_ctx *cipher, const sk_secret *secret, uint64_t number)
{
    uint8_t nonce[CHACHA_POLY1305_NONCE_SIZE] = {0};
    for (size_t i = 0; i < sizeof number; i++) nonce[i] = (uint8_t)(number >> 8 * i);
    chacha_poly1305_set_key(cipher, secret->bytes);
    chacha_poly1305_set_nonce(cipher, nonce);
}

uint64_t sk_secret_encrypted_size(uint64_t plain_size)
{
    return plain_size + (plain_size + BLOCK_SIZE - 1) / BLOCK_SIZE * TAG_SIZE;
}

void sk_secret_encrypt(const sk_secret *secret, sk_slice plain, sk_buffer *out)
{
    for (size_t at = 0; at < plain.size; at += BLOCK_SIZE) {
        struct chacha_poly1305_ctx cipher;
        size_t size = (size_t)sk_min(plain.size - at, BLOCK_SIZE);
        uint8_t *into = sk_buffer_reserve(out, size + TAG_SIZE);
        begin_block(&cipher, secret, at / BLOCK_SIZE);
        chacha_poly1305_encrypt(&cipher, size, into, plain.data + at);
        chacha_poly1305_digest(&cipher, TAG_SIZE, into + size);
        out->size += size + TAG_SIZE;
    }
}

bool sk_secret_decrypt(const sk_secret *secret, uint64_t number, sk_slice blocks, sk_buffer *out)
{
    for (size_t at = 0; at < blocks.size; at += BLOCK_SIZE + TAG_SIZE) {
        struct chacha_poly1305_ctx cipher;
        uint8_t tag[TAG_SIZE];
        if (blocks.size - at <= TAG_SIZE) return false;
        size_t size = (size_t)sk_min(blocks.size - at - TAG_SIZE, BLOCK_SIZE);
        begin_block(&cipher, secret, number++);
        chacha_poly1305_decrypt(&cipher, size, sk_buffer_reserve(out, size), blocks.data + at);
        chacha_poly1305_digest(&cipher, TAG_SIZE, tag);
        if (!memeql_sec(tag, blocks.data + at + size, TAG_SIZE)) return false;
        out->size += size;
    }
    return true;
}

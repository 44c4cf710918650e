#include "crypto/password.h"

#include <nettle/hmac.h>
#include <nettle/memops.h>
#include "base/words.h"
#include "crypto/base64.h"

static const uint8_t first_block[4] = {0, 0, 0, 1};

static void run_own(sk_derivation *derivation, uint32_t rounds)
{
    struct hmac_sha256_ctx hmac;
    hmac_sha256_set_key(&hmac, SK_SHA256_SIZE, derivation->digest.bytes);
    for (; rounds && derivation->done < derivation->salt.rounds; rounds--) {
        if (derivation->done++) {
            hmac_sha256_update(&hmac, SK_SHA256_SIZE, derivation->last);
        } else {
            hmac_sha256_update(&hmac, SK_SALT_SIZE, derivation->salt.bytes);
            hmac_sha256_update(&hmac, sizeof first_block, first_block);
        }
        hmac_sha256_digest(&hmac, SK_SHA256_SIZE, derivation->last);
        memxor(derivation->result.bytes, derivation->last, SK_SHA256_SIZE);
    }
    explicit_bzero(&hmac, sizeof hmac);
}

static void run_pbkdf2_sha512(sk_derivation *derivation, uint32_t rounds, sk_slice password)
{
    struct hmac_sha512_ctx hmac;
    hmac_sha512_set_key(&hmac, password.size, password.data);
    for (; rounds && derivation->done < derivation->salt.rounds; rounds--) {
        if (derivation->done++) {
            hmac_sha512_update(&hmac, SHA512_DIGEST_SIZE, derivation->last);
        } else {
            hmac_sha512_update(&hmac, derivation->salt.size, derivation->salt.bytes);
            hmac_sha512_update(&hmac, sizeof first_block, first_block);
        }
        hmac_sha512_digest(&hmac, SHA512_DIGEST_SIZE, derivation->last);
        memxor(derivation->result.bytes, derivation->last, sizeof derivation->result.bytes);
    }
    explicit_bzero(&hmac, sizeof hmac);
}

static void run_sha512(sk_derivation *derivation, sk_slice password)
{
    struct sha512_ctx sha;
    sha512_init(&sha);
    sha512_update(&sha, password.size, password.data);
    sha512_update(&sha, derivation->salt.size, derivation->salt.bytes);
    sha512_digest(&sha, sizeof derivation->result.bytes, derivation->result.bytes);
    explicit_bzero(&sha, sizeof sha);
    derivation->done = derivation->salt.rounds;
}

bool sk_derivation_run(sk_derivation *derivation, uint32_t rounds)
{
    sk_slice password = derivation->password.size ? derivation->password : sk_slice_text("");
    if (derivation->salt.kind == SK_HASH_PBKDF2_SHA512) run_pbkdf2_sha512(derivation, rounds, password);
    else if (derivation->salt.kind == SK_HASH_SHA512) run_sha512(derivation, password);
    else run_own(derivation, rounds);
    return derivation->done == derivation->salt.rounds;
}

bool sk_password_hash_equal(const sk_password_hash *a, const sk_password_hash *b)
{
    return memeql_sec(a->bytes, b->bytes, SK_SHA256_SIZE);
}

// Of at most 64 bytes. Returns how many; 0 if the text is wrong.
static size_t read_base64(sk_slice text, uint8_t out[SHA512_DIGEST_SIZE])
{
    sk_buffer bytes = {0};
    size_t size = sk_base64_decode(&bytes, text) && bytes.size <= SHA512_DIGEST_SIZE ? bytes.size : 0;
    if (size) memcpy(out, bytes.data, size);
    sk_buffer_deinit(&bytes);
    return size;
}

bool sk_password_read_mosquitto(sk_slice text, sk_salt *salt, sk_password_hash *hash)
{
    bool slow = sk_text_begins(text, sk_slice_text("$7$"));
    if (!slow && !sk_text_begins(text, sk_slice_text("$6$"))) return false;
    text = sk_text_after(text, 3);
    *salt = (sk_salt){.kind = slow ? SK_HASH_PBKDF2_SHA512 : SK_HASH_SHA512, .rounds = slow ? 0 : 1};
    sk_slice digits = {0}, salt_text;
    if ((slow && !sk_text_next(&text, '$', &digits)) || !sk_text_next(&text, '$', &salt_text)) return false;
    for (size_t i = 0; i < digits.size; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9' || salt->rounds > SK_ROUNDS_MAX) return false;
        salt->rounds = 10 * salt->rounds + (uint32_t)(digits.data[i] - '0');
    }
    uint8_t whole[SHA512_DIGEST_SIZE];
    salt->size = (uint16_t)read_base64(salt_text, salt->bytes);
    if (!salt->size || !salt->rounds || salt->rounds > SK_ROUNDS_MAX || read_base64(text, whole) != sizeof whole)
        return false;
    memcpy(hash->bytes, whole, sizeof hash->bytes);
    return true;
}

#include "crypto/password.h"

#include <nettle/hmac.h>
#include <nettle/memops.h>

bool sk_derivation_run(sk_derivation *derivation, uint32_t rounds)
{
    static const uint8_t first_block[4] = {0, 0, 0, 1};
    struct hmac_sha256_ctx hmac;
    hmac_sha256_set_key(&hmac, SK_SHA256_SIZE, derivation->digest.bytes);
    for (; rounds && derivation->done < derivation->salt.rounds; rounds--) {
        if (derivation->done++) {
            hmac_sha256_update(&hmac, SK_SHA256_SIZE, derivation->last.bytes);
        } else {
            hmac_sha256_update(&hmac, SK_SALT_SIZE, derivation->salt.bytes);
            hmac_sha256_update(&hmac, sizeof first_block, first_block);
        }
        hmac_sha256_digest(&hmac, SK_SHA256_SIZE, derivation->last.bytes);
        memxor(derivation->result.bytes, derivation->last.bytes, SK_SHA256_SIZE);
    }
    explicit_bzero(&hmac, sizeof hmac);
    return derivation->done == derivation->salt.rounds;
}

bool sk_password_hash_equal(const sk_password_hash *a, const sk_password_hash *b)
{
    return memeql_sec(a->bytes, b->bytes, SK_SHA256_SIZE);
}

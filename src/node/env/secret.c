#include "node/env/secret.h"

#include "crypto/sha256.h"

// Each block replaces the secret, so earlier output cannot be computed from it.
void sk_secret_bytes(sk_env *env, void *out, size_t size)
{
    _Static_assert(sizeof env->config.secret == SK_SHA256_SIZE, "the next secret is a hash");
    uint8_t input[1 + SK_SHA256_SIZE], block[SK_SHA256_SIZE];
    for (size_t at = 0; at < size; at += sizeof block) {
        memcpy(input + 1, env->config.secret, SK_SHA256_SIZE);
        input[0] = 0;
        sk_sha256(sk_slice_make(input, sizeof input), env->config.secret);
        input[0] = 1;
        sk_sha256(sk_slice_make(input, sizeof input), block);
        memcpy((uint8_t *)out + at, block, size - at < sizeof block ? size - at : sizeof block);
    }
}

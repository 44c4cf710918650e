#include "crypto/sign.h"

#include <dlfcn.h>

_Static_assert(sizeof(sk_key_pair) == 64, "libsodium's secret key is the seed followed by the public key");

static struct {
    int (*derive)(uint8_t *public_key, void *secret_key, const uint8_t *seed);
    int (*sign)(uint8_t *signature, unsigned long long *signature_size, const uint8_t *message, unsigned long long size,
                const void *secret_key);
    int (*verify)(const uint8_t *signature, const uint8_t *message, unsigned long long size, const uint8_t *public_key);
} sodium;

static void derive(sk_key_pair *pair)
{
    sk_key_pair copy;
    sodium.derive(pair->public_key.bytes, &copy, pair->seed);
    explicit_bzero(&copy, sizeof copy);
}

static void sign(const sk_key_pair *pair, sk_slice message, sk_signature *out)
{
    sodium.sign(out->bytes, NULL, message.data, message.size, pair);
}

static bool verify(const sk_public_key *key, sk_slice message, const sk_signature *signature)
{
    return sodium.verify(signature->bytes, message.data, message.size, key->bytes) == 0;
}

const sk_signature_scheme *sk_ed25519(void)
{
    static const sk_signature_scheme scheme = {derive, sign, verify};
    void *handle = dlopen("libsodium.so.23", RTLD_NOW | RTLD_LOCAL);
    if (!handle) handle = dlopen("libsodium.so.26", RTLD_NOW | RTLD_LOCAL);
    if (!handle) return NULL;
    int (*init)(void) = dlsym(handle, "sodium_init");
    sodium.derive = dlsym(handle, "crypto_sign_ed25519_seed_keypair");
    sodium.sign = dlsym(handle, "crypto_sign_ed25519_detached");
    sodium.verify = dlsym(handle, "crypto_sign_ed25519_verify_detached");
    return init && sodium.derive && sodium.sign && sodium.verify && init() >= 0 ? &scheme : NULL;
}

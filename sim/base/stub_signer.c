#include "sim/base/stub_signer.h"

#include "base/hash.h"
#include "wire/codec.h"

static void derive(sk_key_pair *pair)
{
    memcpy(pair->public_key.bytes, pair->seed, SK_PUBLIC_KEY_SIZE);
}

static void compute(const sk_public_key *key, sk_slice message, sk_signature *out)
{
    memset(out, 0, sizeof *out);
    sk_put_u64(out->bytes, sk_hash64(sk_get_u64(key->bytes), message.data, message.size));
}

static void sign(const sk_key_pair *pair, sk_slice message, sk_signature *out)
{
    compute(&pair->public_key, message, out);
}

static bool verify(const sk_public_key *key, sk_slice message, const sk_signature *signature)
{
    sk_signature expected;
    compute(key, message, &expected);
    return !memcmp(&expected, signature, sizeof expected);
}

sk_signer sim_stub_signer(uint32_t node)
{
    static const sk_signature_scheme scheme = {derive, sign, verify};
    sk_signer signer = {.scheme = &scheme};
    sk_put_u64(signer.pair.seed, sk_hash_mix(1, node));
    derive(&signer.pair);
    return signer;
}

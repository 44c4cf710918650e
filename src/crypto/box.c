#include "crypto/box.h"

#include "base/loader.h"

typedef struct box_library {
    SK_BOX_FUNCTIONS(SK_LOADER_FIELD)
} box_library;

static bool load(box_library *sodium)
{
    static const sk_loadable library = {"libsodium.so.23 libsodium.so.26", "libsodium23",
                                        SK_BOX_FUNCTIONS(SK_LOADER_NAME)};
    sk_buffer why = {0};
    bool loaded = sk_load_library(&library, sodium, sizeof *sodium, &why);
    sk_buffer_deinit(&why);
    return loaded && sodium->sodium_init() >= 0;
}

bool sk_box_public_key(const sk_secret *seed, uint8_t out[SK_BOX_KEY_SIZE])
{
    box_library sodium = {0};
    uint8_t secret_key[SK_BOX_KEY_SIZE];
    return load(&sodium) && !sodium.crypto_box_seed_keypair(out, secret_key, seed->bytes);
}

bool sk_box_seal(const uint8_t public_key[SK_BOX_KEY_SIZE], sk_slice plain, sk_buffer *out)
{
    box_library sodium = {0};
    size_t size = plain.size + SK_BOX_OVERHEAD;
    if (!load(&sodium) || sodium.crypto_box_seal(sk_buffer_reserve(out, size), plain.data, plain.size, public_key))
        return false;
    out->size += size;
    return true;
}

bool sk_box_open(const sk_secret *seed, sk_slice box, sk_buffer *out)
{
    box_library sodium = {0};
    uint8_t public_key[SK_BOX_KEY_SIZE], secret_key[SK_BOX_KEY_SIZE];
    if (box.size < SK_BOX_OVERHEAD || !load(&sodium) ||
        sodium.crypto_box_seed_keypair(public_key, secret_key, seed->bytes) ||
        sodium.crypto_box_seal_open(sk_buffer_reserve(out, box.size), box.data, box.size, public_key, secret_key))
        return false;
    out->size += box.size - SK_BOX_OVERHEAD;
    return true;
}

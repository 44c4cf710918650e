#include "crypto/sha256.h"

#include <nettle/sha2.h>

void sk_sha256(sk_slice bytes, uint8_t out[SK_SHA256_SIZE])
{
    sk_sha256_parts(&bytes, 1, out);
}

void sk_sha256_parts(const sk_slice *parts, size_t count, uint8_t out[SK_SHA256_SIZE])
{
    struct sha256_ctx context;
    sha256_init(&context);
    for (size_t i = 0; i < count; i++) {
        if (parts[i].size) sha256_update(&context, parts[i].size, parts[i].data);
    }
    sha256_digest(&context, SK_SHA256_SIZE, out);
}

#include "crypto/sha256.h"

#include <nettle/sha2.h>

void sk_sha256(sk_slice bytes, uint8_t out[SK_SHA256_SIZE])
{
    struct sha256_ctx context;
    sha256_init(&context);
    if (bytes.size) sha256_update(&context, bytes.size, bytes.data);
    sha256_digest(&context, SK_SHA256_SIZE, out);
}

#include "crypto/sha1.h"

#include <nettle/sha1.h>

enum { DIGEST_SIZE = 20 };

void sk_sha1_hex(sk_slice bytes, char out[SK_SHA1_HEX_SIZE + 1])
{
    static const char digits[] = "0123456789abcdef";
    uint8_t digest[DIGEST_SIZE];
    struct sha1_ctx context;
    sha1_init(&context);
    if (bytes.size) sha1_update(&context, bytes.size, bytes.data);
    sha1_digest(&context, DIGEST_SIZE, digest);
    for (size_t i = 0; i < DIGEST_SIZE; i++) {
        out[2 * i] = digits[digest[i] >> 4];
        out[2 * i + 1] = digits[digest[i] & 15];
    }
    out[SK_SHA1_HEX_SIZE] = '\0';
}

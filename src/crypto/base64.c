#include "crypto/base64.h"

#include <nettle/base64.h>

void sk_base64_encode(sk_buffer *out, sk_slice bytes)
{
    if (!bytes.size) return;
    size_t size = BASE64_ENCODE_RAW_LENGTH(bytes.size);
    base64_encode_raw((char *)sk_buffer_reserve(out, size), bytes.size, bytes.data);
    out->size += size;
}

bool sk_base64_decode(sk_buffer *out, sk_slice text)
{
    if (!text.size) return true;
    struct base64_decode_ctx context;
    size_t size = BASE64_DECODE_LENGTH(text.size);
    base64_decode_init(&context);
    if (!base64_decode_update(&context, &size, sk_buffer_reserve(out, size), text.size, (const char *)text.data))
        return false;
    out->size += size;
    return true;
}

// Base64 (RFC 4648, section 4), by Nettle.
#ifndef SK_CRYPTO_BASE64_H
#define SK_CRYPTO_BASE64_H

#include "base/bytes.h"

void sk_base64_encode(sk_buffer *out, sk_slice bytes); // appends, with padding
// Appends. White space is skipped, and the padding may be missing. False: it is no base64, and `out` is unchanged.
bool sk_base64_decode(sk_buffer *out, sk_slice text);

#endif

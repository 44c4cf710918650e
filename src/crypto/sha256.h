// SHA-256 (FIPS 180-4), by Nettle.
#ifndef SK_CRYPTO_SHA256_H
#define SK_CRYPTO_SHA256_H

#include "base/bytes.h"

enum { SK_SHA256_SIZE = 32 };

void sk_sha256(sk_slice bytes, uint8_t out[SK_SHA256_SIZE]);
void sk_sha256_parts(const sk_slice *parts, size_t count, uint8_t out[SK_SHA256_SIZE]); // of all in a row

#endif

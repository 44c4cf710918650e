// MD5 (RFC 1321), which S3 wants as the checksum of an upload. It protects against nobody.
#ifndef SK_CRYPTO_MD5_H
#define SK_CRYPTO_MD5_H

#include "base/bytes.h"

enum { SK_MD5_SIZE = 16 };

// `next` puts up to `size` bytes at `out`, and returns their number; 0 at the end.
void sk_md5_pieces(size_t (*next)(void *source, void *out, size_t size), void *source, uint8_t out[SK_MD5_SIZE]);

#endif

// SHA-1 (FIPS 180-4), by Nettle: the names that Redis gives to scripts. Not for anything that must withstand an
// attack.
#ifndef SK_CRYPTO_SHA1_H
#define SK_CRYPTO_SHA1_H

#include "base/bytes.h"

enum { SK_SHA1_HEX_SIZE = 40 };

// In lower case hexadecimal, with a NUL behind it.
void sk_sha1_hex(sk_slice bytes, char out[SK_SHA1_HEX_SIZE + 1]);

#endif

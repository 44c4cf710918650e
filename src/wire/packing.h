// The encodings in which other programs pack what they send: gzip (RFC 1952) and Snappy's block format. zlib and
// libsnappy are loaded on use.
#ifndef SK_WIRE_PACKING_H
#define SK_WIRE_PACKING_H

#include "base/bytes.h"

enum sk_packing { SK_PACKING_MORE, SK_PACKING_DONE, SK_PACKING_DAMAGED, SK_PACKING_TOO_LARGE };

typedef struct sk_gunzip sk_gunzip;

// Borrows `packed`, which may have several members. NULL: zlib is missing, and `why` says so.
sk_gunzip *sk_gunzip_open(sk_slice packed, sk_buffer *why);
// Appends a piece that takes about a millisecond.
enum sk_packing sk_gunzip_step(sk_gunzip *gunzip, sk_buffer *out, size_t size_max);
void sk_gunzip_close(sk_gunzip *gunzip); // NULL is allowed

typedef struct sk_snappy sk_snappy;

sk_snappy *sk_snappy_open(sk_buffer *why); // NULL: as above. Release it with sk_free
enum sk_packing sk_snappy_unpack(const sk_snappy *snappy, sk_slice packed, sk_buffer *out, size_t size_max);
// Appends the packed form of a piece of `plain` from `*at` on, which begins as 0 and is advanced.
enum sk_packing sk_snappy_pack_step(const sk_snappy *snappy, sk_slice plain, size_t *at, sk_buffer *out);

#endif

// The value of one register: a key space with at most one key, as bytes. The first byte gives the form.
//
//     (no bytes)   nothing
//     1            a string: u8 tag, varint deadline, its bytes
//     2            an image (keyspace/image.h) with the key
//     3            an image with metadata only, such as the last token of a lock that nobody holds
//
// The number has 16 added while a transaction across spaces has locked the key.
#ifndef SK_REDIS_REGISTERS_VALUE_H
#define SK_REDIS_REGISTERS_VALUE_H

#include "redis/keyspace/data.h"

bool sk_register_has_key(sk_slice bytes);
bool sk_register_is_image(sk_slice bytes); // with the key, and not locked
bool sk_register_is_locked(sk_slice bytes);
// Replaces the contents of `keyspace`, and sets its clock to 0. False: the bytes are malformed, and it is empty.
bool sk_register_unpack(sk_keyspace *keyspace, sk_slice key, sk_slice bytes);
// Packing takes no more than this, found in O(1). SIZE_MAX: unknown.
size_t sk_register_size_bound(const sk_keyspace *keyspace, sk_slice key);

// What a key space last packed to, and where the elements of each of its leaves are in that. Packing it again copies
// the bytes of the leaves that have not changed.
typedef struct sk_register_packing {
    sk_buffer bytes;
    sk_buffer leaves; // see value.c; empty: not known
    sk_tree keys;     // a snapshot, which keeps those leaves as they were
} sk_register_packing;

void sk_register_packing_set(sk_register_packing *packing, sk_slice bytes); // with no leaves known
void sk_register_packing_deinit(sk_register_packing *packing);              // before its key space is closed

// Replaces `out` with the contents. False: they take more than `size_max` bytes. `last` may be NULL; else it is
// brought up to date, unless this fails.
bool sk_register_pack(sk_keyspace *keyspace, sk_slice key, size_t size_max, sk_register_packing *last, sk_buffer *out);

#endif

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
// Appends the contents. False: they take more than `size_max` bytes.
bool sk_register_pack(sk_keyspace *keyspace, sk_slice key, size_t size_max, sk_buffer *out);

#endif

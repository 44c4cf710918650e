// A key space as bytes: snapshots and state transfer. Integers are LEB128.
//
//   magic  "SKKEYS" and the format version in two bytes: 1 if all are strings, 3 if it may have stubs (stub.h), else 2
//   clock_ms, changes, key count
//   per key, ascending:  1 + tag, deadline, key size, key, and for a string: value size, value
//     for a collection: form; for each of its trees that are kept: count, and that often
//       key size, key, 2 * tag (+ 1 and 8 bytes of meta if there is one), value size, value
//   per entry of metadata.h: as a string, with 15 + 16 * table for its tag and its number for the deadline
//     an entry of COPIES has a series in place of the string
//   end    0, then a hash over all of it (entries, clock, changes) in eight bytes, least significant first
#ifndef SK_REDIS_KEYSPACE_IMAGE_H
#define SK_REDIS_KEYSPACE_IMAGE_H

#include "data/tree.h"
#include "protocol/machine.h"

// As in machine.h. Memory of a restore: the new trees, and one entry.
sk_machine_image *sk_keyspace_image_open(sk_machine *machine);
bool sk_keyspace_image_next(sk_machine_image *image, sk_buffer *out, size_t budget);
void sk_keyspace_image_close(sk_machine_image *image);
sk_machine_restore *sk_keyspace_restore_open(sk_machine *machine);
int sk_keyspace_restore_add(sk_machine_restore *restore, sk_slice bytes);
int sk_keyspace_restore_finish(sk_machine_restore *restore);
void sk_keyspace_restore_abort(sk_machine_restore *restore);

// An image has the elements in place of each stub, which it reads from flash: compare the flash's failures around
// each slice. A run that cannot be read stays a stub, which only programs of level 6 restore.
// After this call, before the first slice, it has all stubs instead and marks their runs.
void sk_keyspace_image_keep_stubs(sk_machine_image *image);
bool sk_keyspace_image_has_stubs(sk_slice beginning); // its first slice
// After this call an image asks for runs ahead, and ends a slice before one that is still on its way. Such a slice
// may be empty.
void sk_keyspace_image_read_ahead(sk_machine_image *image);
// The series of the last run that could not be read; valid until the image is closed.
sk_slice sk_keyspace_image_damaged_key(const sk_machine_image *image);

// Before the first bytes: the series' elements go to runs, unless the image has stubs. The key space needs a flash.
struct sk_spill;
void sk_keyspace_restore_spill(sk_machine_restore *restore, struct sk_spill *spill);
// Before the first bytes: the restore takes far less time, but `finish` is one long step, which builds the index.
void sk_keyspace_restore_index_last(sk_machine_restore *restore);

// As next, but it also stops before the elements of a collection's tree, and gives that in `*tree`; else NULL. The
// caller must then append them all, in their order.
bool sk_keyspace_image_next_tree(sk_machine_image *image, sk_buffer *out, size_t budget, const sk_tree **tree);
void sk_keyspace_image_element(sk_buffer *out, sk_slice key, const sk_value *value);

#endif

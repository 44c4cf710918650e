// How commands read and change collections in an ordered space. elements.h describes their structure.
//
// To add a type, give it a number in enum sk_key_type and a row, in elements.c or its part. Its commands read
// through sk_call_collection and write through sk_collection_begin. Trees that are stored in images must be changed
// only with sk_collection_put and _remove, which maintain `content`. The row's `add` rebuilds the other trees.
//
// An ordered command runs on every node, so it is refused if it would visit more than SK_COLLECTION_STEPS_MAX elements
// beyond its arguments (sk_collection_allows), unless it may be long (long_run.h). Large reads reply in slices (sk_call_reply_range).
#ifndef SK_REDIS_COLLECTION_H
#define SK_REDIS_COLLECTION_H

#include "redis/keyspace/data.h"

// The collection at a key, to be read, until the next write. ABSENT: *out is NULL. WRONG: WRONGTYPE has been replied.
enum sk_found sk_call_collection(sk_command_call *call, sk_slice key, enum sk_key_type type, sk_branch **out);
// Opens a collection for writing, creating it if the key is absent. The key must not have another type. Nothing else
// may be written before sk_collection_end, which removes the key if the collection is empty.
sk_branch *sk_collection_begin(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type);
void sk_collection_end(sk_keyspace *keyspace);
// open creates a detached collection. replace stores it at a key and takes over the reference; an empty one deletes the
// key.
sk_branch *sk_collection_open(sk_keyspace *keyspace, enum sk_key_type type);
void sk_collection_replace(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type, sk_branch *branch);

enum { SK_COLLECTION_STEPS_MAX = 16384, SK_COLLECTION_BYTES_MAX = 16 * 1024 * 1024 };
// The bounds of this call. Refusing for them must set keyspace->outgrew, as the functions below do.
uint64_t sk_call_steps_max(const sk_command_call *call);
uint64_t sk_call_bytes_max(const sk_command_call *call);
// False: the command would look at too many; the error has been replied.
bool sk_collection_allows(sk_command_call *call, uint64_t elements);
// The same for the bytes of the elements that it would copy, hash or reply.
bool sk_collection_allows_bytes(sk_command_call *call, uint64_t bytes);
// Both, for `count` entries of a tree from an index on. A single entry is allowed whatever its size.
bool sk_collection_allows_range(sk_command_call *call, const sk_tree *tree, uint64_t from, uint64_t count);
// How many of such entries would be allowed: for commands that may stop early.
uint64_t sk_collection_fit(const sk_tree *tree, uint64_t from, uint64_t count);
// Counts work that is bounded in another way. What is allowed above has been counted.
void sk_collection_charge(sk_command_call *call, uint64_t elements, uint64_t bytes);

// ---- Replies ----

// Entries of a tree from an index on, in order or backwards: at once if they are few, else as a job in slices, on the
// state as it is now.
typedef struct sk_range {
    sk_tree *tree;
    uint64_t index; // of the first entry
    uint64_t count;
    bool back;
    uint64_t clock_ms; // not 0: an entry's meta is a deadline, and expired entries are passed over
    void (*head)(sk_reply *reply, size_t count); // sk_reply_array, ...
    void (*entry)(sk_reply *reply, sk_slice key, const sk_value *value);
} sk_range;
void sk_call_reply_range(sk_command_call *call, const sk_range *range);

extern const sk_values_ops sk_ordered_values; // sets and maps, as family/set.c and family/hash.c need them

#endif

// The structure of collections. Each is a branch of trees (data/tree.h) in its key's entry, so COPY, DEL and snapshots
// are O(1) and memory is freed in slices.
//
//     set           place, member -> nothing
//     hash          place, field -> value, deadline      and, made from that: deadline, field -> nothing
//     sorted set    place, member -> score               and, made from that: score in sortable bytes, member -> nothing
//     list          (no keys) -> element, found by its index
//     stream        see stream.h
//
// A *place* is a prefix of the name's hash. Names are sorted by it, so SSCAN, HSCAN and ZSCAN can resume from a number
// without missing any.
#ifndef SK_REDIS_ELEMENTS_H
#define SK_REDIS_ELEMENTS_H

#include "data/tree.h"
#include "redis/keyspace/element_share.h"

// The type of a key's value, in the low four bits of its tag. The numbers are stored, so those of parts are here too.
enum sk_key_type {
    SK_TYPE_STRING = 0,
    SK_TYPE_SET = 1,
    SK_TYPE_HASH = 2,
    SK_TYPE_ZSET = 3,
    SK_TYPE_LIST = 4,
    SK_TYPE_STREAM = 5,
    SK_TYPE_SERIES = 6,
    SK_TYPE_LEDGER = 7,
    SK_TYPE_MASK = 15
};

// sk_branch.form exists only to answer OBJECT ENCODING as Redis would. A collection that was large once stays so.
enum { SK_FORM_LARGE = 1 };

// What an element has in the packed form (packed.h).
enum { SK_PACKS_NAME = 1, SK_PACKS_VALUE = 2, SK_PACKS_SCORE = 4 };

enum { SK_LINKED_KEYS_MAX = 9 };

// What a key space derives from keys for their types. It is in no image.
typedef struct sk_key_index {
    sk_tree postings; // finds keys by their contents
    sk_tree due;      // key -> nothing: it has deferred work
} sk_key_index;

typedef struct sk_keyspace sk_keyspace;

typedef struct sk_collection_type {
    const char *name;        // as TYPE says; NULL: no such type
    const char *encoding[2]; // small, large
    uint16_t small_max;      // elements of a small one
    bool stays;              // the key survives when it is empty
    bool list;               // without keys
    uint8_t packs;           // SK_PACKS_*; 0: it is never packed
    uint8_t trees;
    uint8_t kept; // how many of the trees are stored in images
    // May an image have this entry in that tree? NULL: any.
    bool (*valid)(uint32_t tree, sk_slice key, const sk_value *value);
    // An entry's contribution to the branch's `content`. `last` carries state to the next entry and starts at 0. NULL:
    // sk_element_hash.
    uint64_t (*hash)(sk_slice key, const sk_value *value, uint64_t *last);
    // Adds a restored entry to the derived trees. May be NULL.
    void (*add)(sk_branch *branch, sk_slice key, const sk_value *value);
    const struct sk_paging *paging; // NULL: its first tree never has stubs (stub.h)

    // The rest is for the types that parts bring (redis/part.h). Each but the first may be zero.
    enum sk_key_type number;
    bool permanent;                            // only its branch changes: it is never replaced, removed or expired
    const char *deferred_event;                // of a change that no command makes
    bool (*is_whole)(const sk_branch *branch); // of valid entries
    void (*index)(sk_key_index *index, sk_slice key, const sk_value *value); // a key of an image
    // With `index`, and the same result in a fraction of the time: all `count` keys of this type, for an empty index.
    void (*index_all)(sk_key_index *index, const sk_tree *keys, size_t count);
    void (*enter)(sk_keyspace *keyspace, sk_slice key, const sk_value *value); // before it is stored; indexes it too
    void (*leave)(sk_keyspace *keyspace, sk_slice key, const sk_value *value); // before it goes
    void (*copied)(sk_keyspace *keyspace, sk_slice from, sk_slice to);         // by COPY or RENAME; both keys hold it
    void (*renamed)(sk_keyspace *keyspace, sk_slice from, sk_slice to);        // after that
    // The keys that a transaction locks with this one; borrowed. Returns their number.
    size_t (*linked)(const sk_keyspace *keyspace, sk_slice key, sk_slice out[SK_LINKED_KEYS_MAX]);
    // Appends, each with its size, what follows the key in the names of its views (views.h). Each begins with an @.
    void (*views)(const sk_branch *branch, sk_buffer *suffixes);
    // A payload that Redis cannot read, and begins with this byte. `body` is without that and the footer. NULL: malformed.
    uint8_t payload;
    uint32_t (*dump)(const sk_keyspace *keyspace, sk_slice key, const sk_branch *branch, sk_buffer *out);
    // `rest` gets the part of `body` that does not go into the branch. `restored` takes it once the key is stored.
    sk_branch *(*restore)(sk_keyspace *keyspace, sk_slice body, unsigned level, sk_slice *rest);
    void (*restored)(sk_keyspace *keyspace, sk_slice key, sk_slice rest);
} sk_collection_type;
extern const sk_collection_type sk_redis_types[SK_TYPE_STREAM + 1]; // a string has its name alone
const sk_collection_type *sk_part_type(unsigned number);            // a row of zeros if no part has it

static inline const sk_collection_type *sk_type_of(unsigned tag)
{
    tag &= SK_TYPE_MASK;
    return tag <= SK_TYPE_STREAM ? &sk_redis_types[tag] : sk_part_type(tag);
}

// Change a stored tree. put returns whether the entry is new, remove whether it existed.
bool sk_collection_put(sk_branch *branch, uint32_t tree, sk_slice key, sk_value value);
bool sk_collection_remove(sk_branch *branch, uint32_t tree, sk_slice key);
// Updates `form` after a put.
void sk_collection_note(sk_branch *branch, enum sk_key_type type, sk_slice name, size_t size_max);

uint64_t sk_collection_count(const sk_branch *branch); // of the first tree
uint64_t sk_collection_bytes(const sk_branch *branch); // logical
uint64_t sk_collection_hash(const sk_branch *branch);
void sk_collection_check(const sk_branch *branch, const sk_collection_type *type); // aborts; O(n)

// ---- Names ----

enum { SK_NAME_PLACE_SIZE = 4 };
// The key of a member or field, built in `buffer`; and back.
sk_slice sk_name_key(sk_buffer *buffer, sk_slice name);
sk_slice sk_name_write(uint8_t *at, sk_slice name); // the same, where there is room for it
uint32_t sk_name_place(sk_slice key);
bool sk_name_valid(sk_slice key); // whether the place matches the name
static inline sk_slice sk_name_of(sk_slice key)
{
    return sk_slice_make(key.data + SK_NAME_PLACE_SIZE, key.size - SK_NAME_PLACE_SIZE);
}

#endif

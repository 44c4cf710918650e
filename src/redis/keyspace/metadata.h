// The state of a key space that is not its keys: a few tables that are replicated, forked and saved with the keys, but
// that no key names and FLUSHDB does not touch. Each table is bounded by the module that uses it; only USES counts
// towards the space's memory bound, and forgets the keys that FLUSHDB removes.
#ifndef SK_REDIS_KEYSPACE_METADATA_H
#define SK_REDIS_KEYSPACE_METADATA_H

#include "data/tree.h"
#include "data/tree_near.h"

// The numbers are stored in images.
enum sk_table {
    SK_TABLE_COUNTERS = 0,       // name -> meta
    SK_TABLE_WATCHED = 1,        // see watch.h
    SK_TABLE_WATCHED_OLD = 2,    //
    SK_TABLE_SCRIPTS = 3,        // SHA-1 -> text, from SCRIPT LOAD
    SK_TABLE_SCRIPTS_CACHED = 4, // the same, from EVAL
    SK_TABLE_LIBRARIES = 5,      // see eval/functions.c
    SK_TABLE_FUNCTIONS = 6,      //
    SK_TABLE_FEED = 7,           // see feed.h
    SK_TABLE_PREPARED = 8,       // see commit/prepared.h
    SK_TABLE_LOCKED = 9,         //
    SK_TABLE_CLAIMED = 10,       //
    SK_TABLE_DECIDED = 11,       // see commit/decisions.h
    SK_TABLE_ABORTED = 12,       //
    SK_TABLE_USES = 13,          // see eviction.h
    SK_TABLE_MQTT = 14,          // see site/broker/state/table.h
    SK_TABLE_DEVICES = 15,       // see site/registry/state/table.h
    SK_TABLE_RULES = 16,         // see site/rules/state/table.h
    SK_TABLE_UPLINKS = 17,       // see site/uplinks/state/table.h
    SK_TABLE_ONCE = 18,          // see once.h
    SK_TABLE_SERIES = 19,        // see site/series/state/table.h
    SK_TABLE_TRASH = 20,         // see trash.h
    SK_TABLE_COPIES = 21,        // the only one whose values are branches
    SK_TABLE_PROTECTION = 22,    // see site/protection/state/owned.h
    SK_TABLES
};

typedef struct sk_metadata {
    sk_tree tables[SK_TABLES];     // read them directly, write them with the functions below
    uint64_t content[SK_TABLES];   // sum of a hash of each entry
    uint64_t unwritten[SK_TABLES]; // no part of the state: the marks of letters, below
} sk_metadata;

void sk_metadata_init(sk_metadata *metadata, sk_tree_garbage *garbage);
void sk_metadata_drop(sk_metadata *metadata);                                      // empty afterwards
sk_metadata sk_metadata_snapshot(sk_metadata *metadata, sk_tree_garbage *garbage); // O(1)
uint64_t sk_metadata_count(const sk_metadata *metadata);                           // entries of all tables
uint64_t sk_metadata_digest(const sk_metadata *metadata);                          // 0 when it is empty

// An entry has bytes and a number (sk_value.meta). Neither `key` nor `bytes` may be borrowed from the same table.
void sk_metadata_put(sk_metadata *metadata, enum sk_table table, sk_slice key, sk_slice bytes, uint64_t number);
size_t sk_metadata_remove(sk_metadata *metadata, enum sk_table table, sk_slice key);  // its bytes' size; 0 if absent
void sk_metadata_put_copy(sk_metadata *metadata, sk_slice name, sk_value collection); // into COPIES
// The same for keys that come in runs. `guess` may be NULL.
void sk_metadata_put_near(sk_metadata *metadata, enum sk_table table, sk_tree_guess *guess, sk_slice key,
                          sk_slice bytes, uint64_t number);
size_t sk_metadata_remove_near(sk_metadata *metadata, enum sk_table table, sk_tree_guess *guess, sk_slice key);
// For a key that was just looked up with this guess.
void sk_metadata_put_again(sk_metadata *metadata, enum sk_table table, sk_tree_guess *guess, sk_slice key,
                           sk_slice bytes, uint64_t number);
// For a key that was just found at this place, with the value `old`.
void sk_metadata_put_at(sk_metadata *metadata, enum sk_table table, const sk_tree_place *place, const sk_value *old,
                        sk_slice key, sk_value value);
// Removes many keys, quickly if they ascend. Adds up the entries that had bytes, and those bytes.
typedef struct sk_metadata_removed {
    uint64_t count, bytes;
} sk_metadata_removed;
sk_metadata_removed sk_metadata_sweep(sk_metadata *metadata, enum sk_table table, const sk_slice *keys, size_t count);
void sk_metadata_clear(sk_metadata *metadata, enum sk_table table);                 // O(1)
void sk_metadata_move(sk_metadata *metadata, enum sk_table from, enum sk_table to); // replaces `to`; O(1)
// The entry with this index, counting through all tables. False: there are not so many.
bool sk_metadata_at(const sk_metadata *metadata, uint64_t index, enum sk_table *table, sk_slice *key, sk_value *value);

sk_value sk_metadata_counter(const sk_metadata *metadata, const char *counter); // zeroed if there is none
// Raises a counter by one, or to `least` if that is more, and returns it.
uint64_t sk_metadata_next(sk_metadata *metadata, const char *counter, uint64_t least);

// ---- Letters: they tell whoever remembers rows of a table that those may have changed ----
//
// A row's *letter* is the first byte of its key. Every write unmarks its letter, and a table that was cleared, forked or
// restored has no marks. Each letter of a table has one reader. Letters may share a mark, which only makes it look again.

#define SK_LETTER(letter) ((uint64_t)1 << ((letter) & 63))

static inline bool sk_letters_are_marked(const sk_metadata *metadata, enum sk_table table, uint64_t letters)
{
    return (metadata->unwritten[table] & letters) == letters;
}

// Whether rows with one of these letters may have changed since the last call.
static inline bool sk_letters_changed(sk_metadata *metadata, enum sk_table table, uint64_t letters)
{
    bool changed = !sk_letters_are_marked(metadata, table, letters);
    metadata->unwritten[table] |= letters;
    return changed;
}

// ---- Edits: changes that the leader has decided, in the place of commands in a GIVEN transaction ----
//
//     0 (no command begins so), kind, table; varints: number, size of the key; the key; the bytes

enum sk_edit_kind { SK_EDIT_PUT, SK_EDIT_REMOVE, SK_EDIT_CLEAR };

typedef struct sk_metadata_edit {
    enum sk_edit_kind kind;
    enum sk_table table;
    sk_slice key, bytes;
    uint64_t number;
} sk_metadata_edit;

void sk_metadata_edit_write(sk_buffer *out, const sk_metadata_edit *edit);
bool sk_metadata_edit_apply(sk_metadata *metadata, sk_slice edit); // false: these bytes are no edit

#endif

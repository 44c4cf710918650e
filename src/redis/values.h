// An interface to sets and maps, so that family/set.c and family/hash.c work on both kinds of key space.
#ifndef SK_REDIS_VALUES_H
#define SK_REDIS_VALUES_H

#include "data/mergeable.h"
#include "redis/command.h"

// SCORES is a sorted set, read-only and only in ordered spaces.
enum sk_values_type { SK_VALUES_SET, SK_VALUES_MAP, SK_VALUES_SCORES };

// Stands between two members or fields. Nothing may be changed while it is in use.
typedef struct sk_values_cursor {
    sk_command_call *call;
    uint64_t place;      // of the entry last returned; never decreases
    bool expired;        // the last that next gave is a field that waits to be removed: pass over it
    sk_part_cursor part; // in a mergeable space
    sk_tree_cursor tree; // in an ordered one
    enum sk_values_type type;
    char text[40]; // a score
} sk_values_cursor;

// REFUSED: an error has been replied.
enum sk_values_sum { SK_VALUES_OK, SK_VALUES_NO_NUMBER, SK_VALUES_OVERFLOW, SK_VALUES_REFUSED };

struct sk_values_ops {
    // The set or map at a key and how much is in it. WRONG: another type is shown there; nothing has been replied.
    enum sk_found (*find)(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t *count);
    // Is it there? A field's value is borrowed until the next call; a set's member has none. NULL: the value is not
    // wanted.
    bool (*get)(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice *value);
    // True if the member or field is new.
    bool (*put)(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice value);
    // True if it existed. Removing the last one removes the key.
    bool (*remove)(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name);
    // Adds `more`, a number as text, to a field (0 if absent) and appends the result to `sum`.
    enum sk_values_sum (*count)(sk_command_call *call, sk_slice key, sk_slice field, sk_slice more, bool whole,
                                sk_buffer *sum);
    // A cursor at a place (names are in order of a hash: elements.h, data/mergeable.h), or before the one at an index.
    void (*seek)(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                 uint64_t place);
    void (*seek_at)(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                    uint64_t index);
    bool (*next)(sk_values_cursor *cursor, sk_slice *name, sk_slice *value); // as get
    void (*end)(sk_values_cursor *cursor);
    // A job that replies a large collection in slices. NULL: the caller replies at once.
    sk_machine_job *(*list)(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t count, bool names,
                            bool values);
};
enum { SK_VALUES_AT_ONCE = 1000 }; // members or fields

// Looks up the command's set or map and sets *count, 0 if absent. False after replying an error.
bool sk_call_values(sk_command_call *call, enum sk_values_type type, uint64_t *count);
// The operations above find the key again for each member, so a long key counts `uses` times towards the bytes that
// one command may handle. False: the error has been replied.
bool sk_call_key_uses(sk_command_call *call, sk_slice key, uint64_t uses);
// Appends what two numbers as text add up to. Not REFUSED.
enum sk_values_sum sk_values_add(sk_slice number, sk_slice more, bool whole, sk_buffer *sum);
// SSCAN and HSCAN.
void sk_call_scan_values(sk_command_call *call, enum sk_values_type type);

#endif

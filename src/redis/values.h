// Sets and maps as the families need them (family/set.c, family/hash.c), whatever key space keeps them: each family is
// written once.
#ifndef SK_REDIS_VALUES_H
#define SK_REDIS_VALUES_H

#include "data/mergeable.h"
#include "redis/command.h"

// scores: a sorted set, in ordered spaces, to be read
enum sk_values_type { SK_VALUES_SET, SK_VALUES_MAP, SK_VALUES_SCORES };

// Stands between two members or fields. Nothing may be changed while it is in use.
typedef struct sk_values_cursor {
    sk_command_call *call;
    uint64_t place;      // of the last that next gave: no two calls go down
    bool expired;        // the last that next gave is a field that waits to be removed: pass over it
    sk_part_cursor part; // in a mergeable space
    sk_tree_cursor tree; // in an ordered one
    enum sk_values_type type;
    char text[40]; // a score
} sk_values_cursor;

// refused: has been replied
enum sk_values_sum { SK_VALUES_OK, SK_VALUES_NO_NUMBER, SK_VALUES_OVERFLOW, SK_VALUES_REFUSED };

struct sk_values_ops {
    // The set or map at a key and how much is in it. WRONG: another type is shown there; nothing has been replied.
    enum sk_found (*find)(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t *count);
    // Is it there? A field's value is borrowed until the next call; a set's member has none. NULL: the value is not
    // wanted.
    bool (*get)(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice *value);
    // True if it was not there. The last member or field takes the key with it.
    bool (*put)(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice value);
    // true if it was there
    bool (*remove)(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name);
    // A field counted on: appends what it then stands at. The field may be absent (0). `more` is a whole or decimal
    // number as text.
    enum sk_values_sum (*count)(sk_command_call *call, sk_slice key, sk_slice field, sk_slice more, bool whole,
                                sk_buffer *sum);
    // A cursor at a place (names are in order of a hash: elements.h, data/mergeable.h), or before the one at an index.
    void (*seek)(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                 uint64_t place);
    void (*seek_at)(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                    uint64_t index);
    bool (*next)(sk_values_cursor *cursor, sk_slice *name, sk_slice *value); // as get
    void (*end)(sk_values_cursor *cursor);
    // All of a large one, in slices. NULL: it is to be given at once.
    sk_machine_job *(*list)(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t count, bool names,
                            bool values);
};
enum { SK_VALUES_AT_ONCE = 1000 }; // members or fields

// The set or map that a family's command speaks of. False: WRONGTYPE has been replied. Else *count, 0 if there is none.
bool sk_call_values(sk_command_call *call, enum sk_values_type type, uint64_t *count);
// Appends what two numbers as text add up to. Not REFUSED.
enum sk_values_sum sk_values_add(sk_slice number, sk_slice more, bool whole, sk_buffer *sum);
// SSCAN and HSCAN.
void sk_call_scan_values(sk_command_call *call, enum sk_values_type type);

#endif

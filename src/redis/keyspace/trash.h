// The trash: what mass deletions have taken from a space, kept so that they can be undone (docs/manual/undo.md).
//
// A *deletion* is one act of a user. It has an *item* for each series or device, whose bytes only the part that made it
// understands. A series' item may have a *copy*: its branch as it was, which shares its chunks and runs with the series.
//
//     TRASH    'd' id              -> a deletion                COPIES   the key with its size, id -> a branch
//              'i' id, type, name  -> an item
//              'o' cause, subject  -> the deletion that is open for more items
//              't'                 -> the sums of all items' costs
//              'p'                 -> nothing; the time before which no deletion ends
//
// Invariants:
//   T1  The trash counts against no bound, so it never makes a space refuse a write.
//   T2  It only borrows room. Items go, the oldest first, while they and the space's data together pass a bound.
//   T3  Only entries of level 5 begin a deletion, and each ends a day later. If the site is off then, or its clock leaps
//       over that time, it ends a day after that.
#ifndef SK_REDIS_KEYSPACE_TRASH_H
#define SK_REDIS_KEYSPACE_TRASH_H

#include "redis/keyspace/data.h"

enum { SK_TRASH_KEPT_MS = 24 * 3600 * 1000 }; // decides outcomes

#define SK_ERR_NO_DELETION "ERR the trash has no deletion with this number"

// The numbers of these two are stored.
enum sk_deletion_cause {
    SK_BY_REMOVAL,
    SK_BY_RETENTION,
    SK_BY_LINK,
    SK_BY_POLICY,
    SK_BY_BOUND,
    SK_BY_PERIOD,
    SK_BY_REPLACEMENT,
    SK_BY_OLD_DATE,
    SK_DELETION_CAUSES
};
enum sk_item_type { SK_ITEM_SERIES, SK_ITEM_DEVICE, SK_ITEM_BOARDS, SK_ITEM_RULE, SK_ITEM_STREAM, SK_ITEM_PIECE };

typedef struct sk_trash_cost {
    uint64_t memory, history; // bytes, as memory-max and history-max count them
} sk_trash_cost;

// The slices of these two are borrowed until the trash changes.
typedef struct sk_deletion {
    uint64_t id;
    enum sk_deletion_cause cause;
    uint64_t began_ms, last_ms; // by the space's clock
    uint64_t copies;
    uint64_t lost; // copies and devices that had to make room
    sk_trash_cost cost;
    sk_slice subject, detail; // which setting was changed, and how
} sk_deletion;

typedef struct sk_trash_item {
    uint64_t id; // of its deletion
    enum sk_item_type type;
    sk_slice name;
    sk_trash_cost cost; // beyond its own row
    sk_slice bytes;
} sk_trash_item;

// ---- Deletions ----

// Returns its id. It is open in place of an earlier one with this cause and subject.
uint64_t sk_deletion_begin(sk_keyspace *keyspace, enum sk_deletion_cause cause, sk_slice subject, sk_slice detail);
bool sk_deletion_find_open(const sk_keyspace *keyspace, enum sk_deletion_cause cause, sk_slice subject,
                           sk_deletion *out);
void sk_deletion_close(sk_keyspace *keyspace, enum sk_deletion_cause cause, sk_slice subject);
// For commands that take one thing each. Those that follow each other closely, with different names, are one deletion.
uint64_t sk_deletion_join(sk_keyspace *keyspace, enum sk_deletion_cause cause, enum sk_item_type type, sk_slice name);
bool sk_deletion_get(const sk_keyspace *keyspace, uint64_t id, sk_deletion *out);
bool sk_deletion_before(const sk_keyspace *keyspace, uint64_t id, sk_deletion *out);   // the newest with a lower id
uint64_t sk_deletion_end_ms(const sk_keyspace *keyspace, const sk_deletion *deletion); // by the space's clock
uint64_t sk_deletion_count(const sk_keyspace *keyspace, uint64_t id, enum sk_item_type type);

// ---- Items. Those that change the trash take no name that is borrowed from it ----

bool sk_trash_get(const sk_keyspace *keyspace, uint64_t id, enum sk_item_type type, sk_slice name, sk_trash_item *out);
bool sk_trash_at(const sk_keyspace *keyspace, uint64_t id, enum sk_item_type type, uint64_t index, sk_trash_item *out);
void sk_trash_put(sk_keyspace *keyspace, const sk_trash_item *item);
// With its copy. `is_lost`: it was not brought back.
void sk_trash_remove(sk_keyspace *keyspace, uint64_t id, enum sk_item_type type, sk_slice name, bool is_lost);

static inline const sk_tree *sk_trash_copies(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_COPIES];
}

void sk_trash_put_copy(sk_keyspace *keyspace, uint64_t id, sk_slice key,
                       sk_value series); // it has an item, and no copy
// The key's newest copy with a lower id. Returns that id; 0: there is none.
uint64_t sk_trash_copy_before(const sk_keyspace *keyspace, sk_slice key, uint64_t id, sk_value *out);

// ---- Room ----

// After an entry of level 5 has set the space's bounds. Lower ones begin a deletion, and the trash keeps the former room.
void sk_trash_note_bounds(sk_keyspace *keyspace, const sk_keyspace_limits *former);
sk_trash_cost sk_deletion_former_bounds(const sk_deletion *deletion);      // of SK_BY_BOUND; 0: there was none
bool sk_trash_can_return(const sk_keyspace *keyspace, sk_trash_cost cost); // within the present bounds

void sk_trash_empty(sk_keyspace *keyspace);
void sk_trash_advance(sk_keyspace *keyspace, size_t budget); // in items
uint64_t sk_trash_deadline(const sk_keyspace *keyspace);     // by the space's clock; UINT64_MAX: none
bool sk_trash_is_in_the_way(const sk_keyspace *keyspace);    // it has room to give back (T2)

#endif

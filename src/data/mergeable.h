// The state of a mergeable space. Any replica may change any key, and replicas that have seen the same changes agree,
// regardless of order and duplicates. No I/O and no system clock. It consists of five trees:
//
//   keys      place, key -> head              context, scalar, expiry, number of parts
//   parts     key, slot, place, name -> part  a set member's dots, or a map field's scalar
//   index     actor, counter, key -> plain    the entries of all context vectors, to find changes since a vector; those
//                                             covered by base may be missing. Tagged 1 only if the key is live and
//                                             has no dead tallies, so that settling need not visit it
//   expiries  due, key -> nothing             live keys with a deadline, by when this node should clear them
//   halves    place, key -> vector            keys that have come in part, here or at a peer that we copied, with the
//                                             changes that they may show beyond their context. Such a key counts as
//                                             changed by them, until its context or base covers them
//
// A *place* is a hash of a name, equal on all replicas. Names are sorted by it, so a numeric cursor (SCAN, SSCAN,
// HSCAN) can continue on any replica without missing anything.
//
// A *change* (SET, SADD, DEL, ...) touches one key and takes the actor's next counters: one per item added, and at
// least one. It is applied locally and encoded as an *operation* for the peers. Each actor's operations are applied in
// counter order, and `seen` says how far. A *piece* is all or part of one key's state and can be merged in any order. A
// *chunk* is a run of pieces and says which range of keys it covers completely.
//
// A deleted key keeps its context as a tombstone, so that old writes do not resurrect it. Every context implicitly
// contains `base`, and metadata covered by it is dropped (sk_mergeable_settle). Replicas with different bases merge
// correctly, but one that has not seen all of a peer's base needs the full state.
//
// An expired key's tombstone keeps its deadline, so an older write that arrives late expires at once. A write to an
// absent key records its time, so that earlier deadlines do not apply to it. That fails if the writer has
// dropped the tombstone, a peer has not, and the writer's clock is before the deadline. Such a write names all of base
// as seen, which removes the deadline there.
//
// Invariants (sk_mergeable_check): index and expiries as above; base is within seen; counts and content are the sums.
#ifndef SK_DATA_MERGEABLE_H
#define SK_DATA_MERGEABLE_H

#include "clock/hlc.h"
#include "data/scalar.h"
#include "data/tree.h"

// Special values of the expiry register: the deadline was removed; the key was created at this time.
// sk_slot says what a key holds. The bits form its tag in `keys`, and the lowest one is shown.
#define SK_NO_DEADLINE UINT64_MAX
#define SK_BEGAN       ((uint64_t)1 << 63)
enum sk_slot { SK_SLOT_REGISTER = 1, SK_SLOT_COUNTER = 2, SK_SLOT_SET = 4, SK_SLOT_MAP = 8 };

// The state's user may build a type of its own from registers. A key is *marked* if the value that its register shows
// begins with SK_MARK, and *hidden* if its name does too. Both are further bits of its tag.
#define SK_MARK "\377\0SKts\1\376"
enum { SK_MARK_SIZE = 8, SK_TAG_MARKED = 16, SK_TAG_HIDDEN = 32 };

static inline bool sk_is_marked(sk_slice bytes)
{
    return bytes.size >= SK_MARK_SIZE && !memcmp(bytes.data, SK_MARK, SK_MARK_SIZE);
}

typedef struct sk_head {
    sk_context context;
    sk_scalar scalar;
    sk_register expiry; // eight-byte values: a deadline in wall milliseconds, or one of the special values
    uint64_t members;   // of the set
    uint64_t fields;    // live fields of the map
    uint64_t parts;     // entries of this key in `parts`; more than members + fields: dead tallies of fields
} sk_head;

typedef struct sk_piece {
    uint8_t flags;
    sk_slice key;
    sk_slice after; // FULL without FIRST: parts up to this name have been in earlier pieces
    sk_context context;
    sk_scalar scalar;
    sk_register expiry;
    uint64_t count; // of parts
    sk_slice parts; // still as bytes
} sk_piece;

typedef struct sk_mergeable {
    sk_tree_garbage garbage;
    sk_tree keys, parts, index, expiries, halves;
    // The user's, made from marked keys: `derive`, if set, is told when such an entry of `keys` comes or goes.
    sk_tree derived[2];
    void (*derive)(struct sk_mergeable *state, sk_slice key, const sk_value *entry, bool add);
    uint64_t hidden, hidden_expiring; // of the live keys
    sk_vector seen, base;
    uint32_t node;
    sk_actor self; // 0: not identified yet
    sk_hlc clock;
    uint64_t dropped_ms; // no deadline that went with a tombstone is later, as far as we can tell
    uint64_t content;    // sum of the hashes of all live data; equal wherever `seen` is equal
    uint64_t live;       // keys that hold something
    uint64_t settling;   // actor whose settled operations are being forgotten; 0: none left
    uint64_t effort;     // of all changes so far, in bytes copied or their equivalent; not replicated
    uint64_t parts_max;  // that a key has had; not replicated
    uint64_t cut_place;  // of the key that the latest chunk ended within; 0: none. Not replicated
    struct {             // the stored form of the head loaded last
        sk_buffer entry;
        sk_tree_place place;
        sk_slice value;
        sk_vector vector;
        uint64_t due, hash;
        uint8_t tag;
        bool fresh; // `keys` was not written since
    } loaded;
    void *watcher; // with it `changed` is called when a head's content changes. It must not touch the state
    void (*changed)(void *watcher, sk_slice key, const sk_head *head);
    sk_head head; // this and all fields below are scratch
    sk_piece piece;
    sk_scalar scalar, other_scalar;
    sk_dots dots, other_dots;
    sk_buffer entry, name, part, index_key, encoded, hashed, change;
} sk_mergeable;

void sk_mergeable_init(sk_mergeable *state, uint32_t node, uint64_t drift_max_ms);
void sk_mergeable_deinit(sk_mergeable *state);
// Sets the life that makes changes here. It must never have made one before.
void sk_mergeable_identify(sk_mergeable *state, uint64_t life);

// Some clock has shown this time, so deadlines up to about then may have been dropped, also before a restart.
static inline void sk_mergeable_note_stamp(sk_mergeable *state, uint64_t stamp)
{
    uint64_t drift_ms = state->clock.drift_max_ms;
    if (sk_hlc_ms(stamp) > state->dropped_ms + drift_ms) state->dropped_ms = sk_hlc_ms(stamp) - drift_ms;
}

// ---- Reading ----

// Decodes the head of a key into `out`, which must be zeroed or used before; borrowed from the tree until the next
// change. False: nothing is known of the key (out is empty). The tag tells what is there.
bool sk_mergeable_head(sk_mergeable *state, sk_slice key, sk_head *out, uint8_t *tag);
void sk_head_deinit(sk_head *head);
typedef struct sk_head_extent {
    uint64_t bytes, parts;
} sk_head_extent;
sk_head_extent sk_mergeable_extent(const sk_mergeable *state, sk_slice key); // live or not
// The same in two steps, which also work on a snapshot of `keys`.
bool sk_keys_get(const sk_tree *keys, sk_slice key, sk_value *entry);
void sk_head_of(const sk_value *entry, sk_head *out);
// The key's expiry in wall time; 0: never. The latest write wins, whether it set or removed a deadline.
uint64_t sk_head_deadline(const sk_head *head);
// Whether the key is live now. The value's tag gives its type.
bool sk_mergeable_find(sk_mergeable *state, sk_slice key, uint64_t wall_ms, sk_value *out);

bool sk_mergeable_has_member(sk_mergeable *state, sk_slice key, sk_slice member);
// False: no such field. The scalar is borrowed until the next change.
bool sk_mergeable_field(sk_mergeable *state, sk_slice key, sk_slice field, sk_scalar *out);
// A name's place: below 2^SK_PLACE_BITS.
enum { SK_PLACE_BITS = 52, SK_PLACE_SIZE = 8 };
uint64_t sk_place(sk_slice name);
// Iterates over keys from a place on, including tombstones and expired keys.
void sk_key_seek(sk_tree_cursor *cursor, const sk_mergeable *state, uint64_t place);
bool sk_key_next(sk_tree_cursor *cursor, sk_slice *key, sk_value *value);
// Members or fields of a key from a place on, or from the one at an index (of all of that slot, dead fields included).
typedef struct sk_part_cursor {
    sk_tree_cursor cursor;
    sk_buffer bytes;
    size_t prefix_size;
} sk_part_cursor;
void sk_part_seek(sk_part_cursor *cursor, const sk_mergeable *state, sk_slice key, enum sk_slot slot, uint64_t place);
void sk_part_seek_at(sk_part_cursor *cursor, const sk_mergeable *state, sk_slice key, enum sk_slot slot,
                     uint64_t index);
bool sk_part_next(sk_part_cursor *cursor, sk_slice *name, sk_value *value); // value.tag: 1 if it is there, 0 if dead
void sk_part_deinit(sk_part_cursor *cursor);

// Prefetches memory for changes to up to SK_TREE_TOGETHER keys.
void sk_mergeable_prefetch(sk_mergeable *state, const sk_slice *keys, size_t count);

// ---- Changing ----
// Each call is one change; its operation is appended to `out`. Nothing is appended and false returned where nothing
// changes.

typedef struct sk_writer {
    sk_mergeable *state;
    uint64_t wall_ms;
    sk_buffer *out;
    bool begins; // the key is absent: the next change to a part records its creation time
} sk_writer;

// Call this before any change. Clears the key if it has expired.
void sk_change_begin(sk_writer *writer, sk_slice key);
// Sets the register and removes everything else seen at the key. `deadline` 0: none.
void sk_change_set(sk_writer *writer, sk_slice key, sk_slice value, uint64_t deadline);
bool sk_change_clear(sk_writer *writer, sk_slice key); // false: nothing is there
// After a removal: if nothing is left, the deadline goes too, so that what is added later does not get it.
void sk_change_clear_emptied(sk_writer *writer, sk_slice key);
// A deadline of 0 removes the expiry, including earlier deadlines that have not arrived yet.
bool sk_change_expire(sk_writer *writer, sk_slice key, uint64_t deadline);
// False: this actor's tally would go beyond 64 bits.
bool sk_change_count(sk_writer *writer, sk_slice key, sk_total more);
// True if the member is new. Writes an operation either way.
bool sk_change_add_member(sk_writer *writer, sk_slice key, sk_slice member);
bool sk_change_remove_member(sk_writer *writer, sk_slice key, sk_slice member);
bool sk_change_set_field(sk_writer *writer, sk_slice key, sk_slice field, sk_slice value); // true: it was not there
bool sk_change_count_field(sk_writer *writer, sk_slice key, sk_slice field, sk_total more);
bool sk_change_remove_field(sk_writer *writer, sk_slice key, sk_slice field);

// An expired key reads as absent at once, but still has to be cleared. The node that set the deadline does that on
// time; the others wait SK_EXPIRY_LATE_MS longer, in case it is gone. clear_due clears up to `budget` keys due by
// `until_ms`, a time that has certainly passed. `own` selects this node's deadlines or the others'. next_due returns
// UINT64_MAX if there is none.
enum { SK_EXPIRY_LATE_MS = 60000 };
void sk_change_clear_due(sk_writer *writer, bool own, uint64_t until_ms, size_t budget);
uint64_t sk_mergeable_next_due(const sk_mergeable *state, bool own);

// ---- Merging ----

// The operation at the start of `bytes`. sk_operation_read returns 0 or SK_EPROTOCOL.
typedef struct sk_operation {
    sk_actor actor;
    uint64_t first, last;
    sk_slice piece;
    size_t size;
} sk_operation;
int sk_operation_read(sk_slice bytes, sk_operation *out);
bool sk_operation_key(const sk_operation *operation, sk_slice *key); // which key; false: malformed
// Applies it. 0: applied, or seen before; SK_EAGAIN: one before it is missing; SK_EPROTOCOL: malformed. Then nothing
// has changed.
int sk_mergeable_apply(sk_mergeable *state, const sk_operation *operation, uint64_t wall_ms);
// Merges a chunk (see sk_walk_next). 0 or SK_EPROTOCOL; pieces before the malformed one are merged then.
int sk_mergeable_merge(sk_mergeable *state, sk_slice chunk, uint64_t wall_ms);
// Replaces `out` with each actor's last change that may be visible anywhere in the state. Exceeds `seen` after a
// partial merge.
void sk_mergeable_shown(const sk_mergeable *state, sk_vector *out);
// The state now reflects all changes up to `seen`; and, after a full walk, whatever `base` (may be NULL) says.
void sk_mergeable_join(sk_mergeable *state, const sk_vector *seen, const sk_vector *base);
// Raises the base to `stable`, capped at `seen`. sk_mergeable_collect then drops the covered contexts and tombstones.
void sk_mergeable_settle(sk_mergeable *state, const sk_vector *stable);
bool sk_mergeable_collect(sk_mergeable *state, size_t budget); // true: there is more

// ---- Walking: what changed since a vector, or everything, as chunks ----

typedef struct sk_walk sk_walk;
// Walks a snapshot of the state. Walks everything if `since` is NULL or does not cover base.
sk_walk *sk_walk_open(sk_mergeable *state, const sk_vector *since);
bool sk_walk_is_full(const sk_walk *walk);
// Appends one chunk of about `budget` bytes. False: it was the last.
//   chunk   flags u8 (1: complete for the keys between the two bounds), base vector, [two bounds, each 0 or 1 and sized place and key],
//           sized pieces
bool sk_walk_next(sk_walk *walk, sk_buffer *out, size_t budget);
const sk_vector *sk_walk_seen(const sk_walk *walk); // as it was when the walk began
const sk_vector *sk_walk_base(const sk_walk *walk);
void sk_walk_close(sk_walk *walk); // before the state is freed

// The whole state of one key as one piece: equal states have equal bytes. For comparing.
void sk_mergeable_export(sk_mergeable *state, sk_slice key, sk_buffer *out);

uint64_t sk_mergeable_bytes(const sk_mergeable *state); // logical
void sk_mergeable_check(sk_mergeable *state);           // aborts; O(n)

#endif

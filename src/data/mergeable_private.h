// For src/data/mergeable*.c only.
#ifndef SK_DATA_MERGEABLE_PRIVATE_H
#define SK_DATA_MERGEABLE_PRIVATE_H

#include "data/mergeable.h"

// A piece as bytes:
//   flags u8, key sized, [FULL without FIRST: after, sized], context,
//   [not FULL, or FIRST: scalar, expiry], varint count of parts, each: slot u8, name sized, body sized (dots or scalar)
//
// A FULL piece is the key's state: anything that its context covers and that it lacks was removed. A large key is split
// between parts, marked FIRST and LAST. Any other piece is an operation on one part, and its context names exactly what
// it removes.
//
// A FULL piece that is neither FIRST nor LAST and has no parts changes no key. Its context passes on the key's entry in
// `halves`. Releases without that tree merge it to no effect.
enum { SK_PIECE_FULL = 1, SK_PIECE_FIRST = 2, SK_PIECE_LAST = 4, SK_PIECE_FLAGS_END = 8 };

// A part's name within its key: slot and name.
typedef struct sk_part_name {
    uint8_t slot;
    sk_slice name;
} sk_part_name;
int sk_part_compare(sk_part_name a, sk_part_name b);

// Parses and validates a piece with its parts. The result is borrowed. 0 or SK_EPROTOCOL.
int sk_piece_read(sk_mergeable *state, sk_slice bytes, sk_piece *out);
// The next of a piece's parts: false at the end.
bool sk_piece_part(sk_reader *parts, uint64_t *left, sk_part_name *name, sk_slice *body);
void sk_piece_write_begin(sk_buffer *out, uint8_t flags, sk_slice key, sk_slice after, const sk_context *context);
void sk_piece_write_part(sk_buffer *out, sk_part_name name, sk_slice body);
void sk_piece_deinit(sk_piece *piece);

// Tree keys. In `parts`, the user's key is followed by a *tail*: slot, place, name.
sk_slice sk_key_entry(sk_buffer *buffer, sk_slice key);
sk_slice sk_entry_name(sk_slice entry); // behind the place
sk_part_name sk_part_of(sk_slice tail);
sk_slice sk_part_key(sk_buffer *buffer, sk_slice key, sk_part_name name);
sk_slice sk_part_prefix(sk_buffer *buffer, sk_slice key);
sk_slice sk_index_key(sk_buffer *buffer, sk_actor actor, uint64_t counter, sk_slice key);
sk_dot sk_index_dot(sk_slice index_key, sk_slice *key);

int sk_head_read(sk_head *out, sk_slice bytes);
// Reads the context and counts, and locates the scalar and expiry; decodes those only if the key has parts. 0 or
// SK_ECORRUPT.
int sk_head_read_outline(sk_head *out, sk_slice bytes, sk_slice *content);
// Loads a key's head for changing; false, with an empty head, if the key is unknown. `keys` must not be written before
// sk_head_store, because the position is cached.
bool sk_head_load(sk_mergeable *state, sk_slice key, sk_head *head);
// Whether settling has nothing to drop from this key (see `index` in mergeable.h). `tag` is its tag in `keys`.
bool sk_head_plain(const sk_head *head, uint8_t tag);
// Stores the head loaded last, and updates index, expiries, content and live.
void sk_head_store(sk_mergeable *state, sk_slice key, sk_head *head);
// When this node should clear the key; 0: never. Other nodes' deadlines have this bit set, so they sort last.
#define SK_DUE_OTHERS ((uint64_t)1 << 63)
uint64_t sk_head_due(const sk_mergeable *state, const sk_head *head);
// Like sk_mergeable_next_due, and also returns the key, borrowed.
uint64_t sk_mergeable_first_due(const sk_mergeable *state, bool own, sk_slice *key);
uint64_t sk_head_hash(sk_mergeable *state, sk_slice key, const sk_head *head);
uint64_t sk_part_hash(sk_slice key, sk_part_name name, sk_slice content);

// One part of a key: stored, or removed if it holds nothing. Keeps content and the head's counts.
void sk_member_store(sk_mergeable *state, sk_head *head, sk_slice key, sk_slice member, const sk_dots *before,
                     const sk_dots *dots);
void sk_field_store(sk_mergeable *state, sk_head *head, sk_slice key, sk_slice field, uint64_t hash, bool was,
                    bool was_live, const sk_scalar *scalar);
uint64_t sk_field_hash(sk_mergeable *state, sk_slice key, sk_slice field, const sk_scalar *scalar);
bool sk_member_load(const sk_mergeable *state, sk_buffer *buffer, sk_slice key, sk_slice member, sk_dots *out);
bool sk_field_load(const sk_mergeable *state, sk_buffer *buffer, sk_slice key, sk_slice field, sk_scalar *out);

// The next entry of `halves`, or of a snapshot of it. `out` is replaced.
bool sk_half_next(sk_tree_cursor *cursor, sk_slice *key, sk_vector *out);
// Updates `halves` for state->piece, which has just been merged.
void sk_halves_note(sk_mergeable *state);
void sk_halves_settle(sk_mergeable *state); // after base has risen

// Merges a piece that has been read into state->piece. `base` of whoever sent it, or NULL; `dot`: the operation's last,
// or 0.
void sk_piece_merge(sk_mergeable *state, const sk_vector *base, sk_dot dot, uint64_t wall_ms);

#endif

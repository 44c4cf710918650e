// Which keys have changed in ordered spaces, for those who wait for that: noted as entries are applied, taken up once a
// turn (node.c).
#ifndef SK_NODE_SPACE_CHANGES_H
#define SK_NODE_SPACE_CHANGES_H

#include "base/bytes.h"

typedef struct sk_changes {
    const size_t *wanted; // how many want to know; nothing is noted for none
    sk_buffer bytes;      // of each: varint space, u8 whole (a change of all, without a key), sized key
} sk_changes;

typedef struct sk_change {
    uint32_t space;
    bool whole;
    sk_slice key;
} sk_change;

// All that this command, which was applied, may have changed.
void sk_changes_note(sk_changes *changes, uint32_t space, sk_slice command);
// The next one from `*at` (0 at first) on, borrowed. False: there are no more.
bool sk_changes_next(const sk_changes *changes, size_t *at, sk_change *out);

#endif

// Adds a space to those that a connection has used.
#ifndef SK_NODE_SPACE_NOTE_USE_H
#define SK_NODE_SPACE_NOTE_USE_H

#include "node/client/used_spaces.h"
#include "node/space/space.h"

// In a full list, spaces that have been dropped since make room.
void sk_used_spaces_add(sk_used_spaces *spaces, const sk_space *space);

#endif

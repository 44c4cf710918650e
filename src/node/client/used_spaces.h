// Spaces that a connection has used, oldest first, for its session tokens (server/command/token.h) and WAIT (server/command/acks.h).
#ifndef SK_NODE_CLIENT_USED_SPACES_H
#define SK_NODE_CLIENT_USED_SPACES_H

#include <stdbool.h>
#include <stdint.h>

enum { SK_USED_SPACES_MAX = 8 };

typedef struct sk_used_spaces {
    uint32_t list[SK_USED_SPACES_MAX];
    uint32_t count;
    bool more; // the list has overflowed: there can be no token, and WAIT covers all spaces
} sk_used_spaces;

static inline void sk_used_spaces_add(sk_used_spaces *spaces, uint32_t id)
{
    for (uint32_t i = 0; i < spaces->count; i++) {
        if (spaces->list[i] == id) return;
    }
    if (spaces->count == SK_USED_SPACES_MAX) spaces->more = true;
    else spaces->list[spaces->count++] = id;
}

#endif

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

#endif

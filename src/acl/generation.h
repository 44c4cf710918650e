// A user's certificates end by generation, since the clock that issues them may be wrong.
//
// Each ending raises the number `revoked_ms` of that name. A certificate is issued with the next number, and counts while
// that is the higher one. So the next ending reaches it, whether or not the site has ever seen it.
//
// The numbers follow the clock where they can. That gives a place among them to certificates that were issued where no
// generation is known, such as another CA's, and keeps them rising across a restore.
#ifndef SK_ACL_GENERATION_H
#define SK_ACL_GENERATION_H

#include <string.h>
#include "base/hash.h"

static inline void sk_generation_end(uint64_t *revoked_ms, uint64_t now_ms)
{
    *revoked_ms = now_ms > *revoked_ms ? now_ms : *revoked_ms + 1;
}

// Generations belong to names, and outlive their users.
static inline uint64_t sk_generation_owner(const char *name)
{
    return sk_hash64(0, name, strlen(name));
}

#endif

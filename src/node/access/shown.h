// The certificates that a user has shown. They are issued without the site, which knows of no others.
//
//   certificate/USER-ID   in the system space: these four numbers, with spaces between them
#ifndef SK_NODE_ACCESS_SHOWN_H
#define SK_NODE_ACCESS_SHOWN_H

#include "node/space/space.h"

#define SK_SHOWN_KEY_PREFIX "certificate/"

enum { SK_SHOWN_KEY_SIZE = 24 };

typedef struct sk_shown_certificates {
    uint64_t begin_ms, end_ms;            // the validity of the newest certificate
    uint64_t older_end_ms, older_used_ms; // these describe an older certificate that ends soon
} sk_shown_certificates;

sk_slice sk_shown_key(uint32_t user, char room[SK_SHOWN_KEY_SIZE]);
sk_shown_certificates sk_shown_load(const sk_spaces *spaces, uint32_t user); // zeroed if it has shown none

#endif

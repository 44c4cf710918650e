// The keys that a request may touch, for comparison with locks and claims.
#ifndef SK_REDIS_COMMIT_FOOTPRINT_H
#define SK_REDIS_COMMIT_FOOTPRINT_H

#include "redis/request.h"
#include "redis/transaction.h"

typedef struct sk_footprint {
    // About the commands that have been passed so far:
    bool unnamed; // one uses keys that it does not name
    bool fenced;  // so does one that an IFTOKEN wraps. Entries below level 3 are applied without regard to this
    bool script;  // one is a script, which may do so

    sk_transaction rest;
    sk_request_read read;
    sk_key key;
} sk_footprint;

// `request` is an encoded command, transaction or step, and is borrowed. Call end in any case.
void sk_footprint_begin(sk_footprint *footprint, sk_slice request);
bool sk_footprint_next(sk_footprint *footprint, sk_slice *key); // a key may come more than once
void sk_footprint_end(sk_footprint *footprint);

#endif

// Connectors, bridges and floating addresses keep their claims (kit/claim.h) and notes in plain keys.
#ifndef SK_REDIS_KEYSPACE_CLAIMS_H
#define SK_REDIS_KEYSPACE_CLAIMS_H

#include "base/bytes.h"

bool sk_is_claim(sk_slice key, sk_slice holder); // decides outcomes: never change it
// Of a command's first words. A site sets these by itself, so they are nobody's data.
bool sk_sets_claim_or_note(const sk_slice argv[3]);

#endif

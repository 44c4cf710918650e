// Connectors, bridges and floating addresses keep their claims (kit/claim.h) and notes in plain keys.
#ifndef SK_REDIS_KEYSPACE_CLAIMS_H
#define SK_REDIS_KEYSPACE_CLAIMS_H

#include "base/bytes.h"

bool sk_is_claim(sk_slice key, sk_slice holder); // decides outcomes: never change it
// Takes a command's first three words. A site sets claims and notes by itself, so they are not user data.
bool sk_sets_claim_or_note(const sk_slice argv[3]);

#endif

// Signed replies. A client sends the same call to all members, and believes a reply that f + 1 of them have signed.
#ifndef SK_TRUST_REPLY_H
#define SK_TRUST_REPLY_H

#include "trust/trust.h"

enum { SK_CALL_LIFE_MAX_MS = 30 * 1000 }; // how far ahead a call's deadline may be

// Identifies a call by its words: nonce, deadline, command and arguments.
sk_digest sk_call_digest(size_t argc, const sk_slice *argv);
void sk_reply_sign(const sk_trust *trust, const sk_digest *call, sk_slice reply, sk_signature *out);

// What the members have answered to one call. Begins zeroed, except for the first two fields.
typedef struct sk_reply_tally {
    const sk_trust *trust;
    sk_digest call;
    bool answered[SK_TRUST_MEMBERS_MAX];
    sk_digest replies[SK_TRUST_MEMBERS_MAX];
} sk_reply_tally;

// True: f + 1 different members have now signed this reply (B11).
bool sk_reply_tally_add(sk_reply_tally *tally, uint32_t node, sk_slice reply, const sk_signature *signature);

#endif

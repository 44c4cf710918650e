// Keeps the address on the interface while this machine holds its claim (kit/claimant.h).
//
// A holder that runs removes the address when its claim runs out. For one that hangs or is killed the kernel does it, but
// later: a lifetime counts from its renewal and has whole seconds, and Linux looks at lifetimes at most once a second. So a
// successor first asks the neighbours, and waits while one of them still has the address. A machine that is dead or cut
// off does not answer, and costs no such wait.
#ifndef SK_CONNECTORS_ADDRESS_TENURE_H
#define SK_CONNECTORS_ADDRESS_TENURE_H

#include "base/time.h"
#include "connectors/address/interface.h"

// The address outlives a claim by the age of that claim's renewal, and by the kernel's delay, each at most a second.
// Whoever answers after both is no member.
#define SK_FLOATING_LINGER (2 * SK_S)

// Zero it whenever the claim is not held.
typedef struct sk_floating_tenure {
    sk_ns began_at; // when the claim was won; if 0, the first renewal sets it
    sk_ns until;    // the claim's end when the address was last added; 0: it was never added
} sk_floating_tenure;

// Call it after each renewal of the claim, which lasts `until` then. It blocks for some milliseconds before the first add.
// 1: it has added or renewed the address, as it does about twice a second; 0: that is not due; -1: see errno.
int sk_floating_renew(sk_floating_tenure *tenure, const sk_floating *address, sk_ns until);

#endif

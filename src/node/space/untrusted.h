// Executes one request of a space whose members may lie (protocol/byzantine.h). A liar can have any bytes ordered, so
// every replica checks what other spaces leave to their leader. What passes is no more than a client could ask for.
#ifndef SK_NODE_SPACE_UNTRUSTED_H
#define SK_NODE_SPACE_UNTRUSTED_H

#include "node/space/batch.h"
#include "node/space/calls.h"
#include "node/space/space.h"

// The order of a control entry (controls.h) that is followed by a call's words: nonce, deadline, command, arguments.
enum { SK_ORDER_CALL = 64 };

// `envelope` has a proven origin. `effect` only gives the random seed. Returns as sk_space_apply does.
bool sk_untrusted_execute(sk_space *space, sk_calls *calls, const sk_trust *trust, const sk_effect *effect,
                          sk_envelope *envelope, sk_applied *out);
// Runs it on a fork of the space's machine instead, if it may run, and drops the reply.
void sk_untrusted_try(sk_space *space, sk_machine *fork, const sk_envelope *envelope, uint64_t clock_ms, uint64_t seed);

#endif

// Turns a true pbft message into a plausible lie: one field is changed, and the liar signs it again with its own key
// (B20). It also replays older messages and certificates.
#ifndef SIM_BASE_LIAR_H
#define SIM_BASE_LIAR_H

#include "base/prng.h"
#include "trust/trust.h"

// Alters `message` in place. `older` is an earlier message of anybody, or empty.
void sim_liar_alter(const sk_trust *trust, unsigned self, sk_prng *prng, sk_slice older, sk_buffer *message);

#endif

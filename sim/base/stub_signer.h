// Signatures that cost a short hash. They bind key and message as real ones do, but anybody could compute them, so a
// simulated liar must only ever be handed its own signer.
#ifndef SIM_BASE_STUB_SIGNER_H
#define SIM_BASE_STUB_SIGNER_H

#include "crypto/sign.h"

sk_signer sim_stub_signer(uint32_t node);

#endif

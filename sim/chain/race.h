// A private fork races against plain k-deep finality, with the protocol's own proof of work.
#ifndef SIM_CHAIN_RACE_H
#define SIM_CHAIN_RACE_H

#include "base/prng.h"

// True: an attacker with `percent` of all hashes draws level, once the others have mined `confirmations` blocks.
bool sim_chain_race(sk_prng *prng, unsigned percent, unsigned confirmations);
// The chance of that, by Rosenfeld, "Analysis of hashrate-based double spending" (2014).
double sim_chain_rosenfeld(unsigned percent, unsigned confirmations);

#endif

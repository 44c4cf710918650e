#include "sim/chain/race.h"

#include <math.h>
#include "protocol/chain/block.h"

bool sim_chain_race(sk_prng *prng, unsigned percent, unsigned confirmations)
{
    // From this far behind, fewer than one in a million would catch up.
    uint64_t hopeless = (uint64_t)ceil(log(1e-6) / log(percent / (100.0 - percent)));
    sk_chain_header next[2] = {{.nonce = sk_prng_next(prng)}, {.nonce = sk_prng_next(prng), .miner = 1}};
    for (;;) {
        sk_chain_header *header = &next[sk_prng_chance(prng, percent, 100)];
        header->point.height = header->parent.height + 1;
        if (!sk_chain_try(header, UINT64_MAX / 2, 1)) continue;
        header->parent = header->point;
        uint64_t honest = next[0].parent.height, attacker = next[1].parent.height;
        if (honest >= confirmations && (attacker >= honest || honest - attacker >= hopeless)) return attacker >= honest;
    }
}

double sim_chain_rosenfeld(unsigned percent, unsigned confirmations)
{
    double q = percent / 100.0, p = 1 - q, n = confirmations, chance = 1, ways = 1;
    for (unsigned m = 0; m < confirmations; m++) {
        chance -= ways * (pow(p, n) * pow(q, m) - pow(q, n) * pow(p, m));
        ways = ways * (m + n) / (m + 1);
    }
    return chance;
}

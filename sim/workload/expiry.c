#include "sim/workload/workload.h"

static sim_operation read_one(const sim_workload_draw *draw)
{
    // Prefer recent leases, since old ones have expired.
    uint32_t count = draw->keys->lease_count, newest = count < 4 ? count : 4;
    uint64_t back = sk_prng_below(draw->prng, sk_prng_chance(draw->prng, 3, 4) ? newest : count);
    enum sim_operation_kind kind = sk_prng_chance(draw->prng, 1, 4) ? SIM_OPERATION_LEFT : SIM_OPERATION_GET;
    return (sim_operation){.kind = kind, .key = draw->keys->leases[count - 1 - back]};
}

sim_operation sim_workload_expiry(const sim_workload_draw *draw)
{
    sim_keys *keys = draw->keys;
    bool full = keys->lease_count == SIM_KEYS_LEASES_MAX;
    // Read more often than write: reads show when a key expired.
    if (keys->lease_count && (full || draw->read || sk_prng_chance(draw->prng, 3, 4))) return read_one(draw);
    uint32_t key = sim_keys_add(keys, SIM_KEY_LEASE);
    keys->leases[keys->lease_count++] = key;
    // Some live long enough to see leaders change, and the power fail; some end at a time of day.
    bool by_wall = sk_prng_chance(draw->prng, 1, 6), long_one = by_wall || sk_prng_chance(draw->prng, 1, 3);
    sk_ns length =
        long_one ? sk_prng_between(draw->prng, 8 * SK_S, 90 * SK_S) : sk_prng_between(draw->prng, 1, 4000) * SK_MS;
    return (sim_operation){.kind = SIM_OPERATION_LEND, .key = key, .length = length / SK_MS * SK_MS, .amount = by_wall};
}

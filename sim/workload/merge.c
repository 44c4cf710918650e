// Over a mergeable space: writes that any node may take at any time.
#include "sim/workload/workload.h"

static uint32_t key_of(const sim_workload_draw *draw, enum sim_key_kind kind)
{
    return sim_keys_room(draw->keys, kind, draw->slot);
}

// One write in ten removes the key; of counters only those with an odd number are ever removed, so that others show
// plain sums.
static bool removes(const sim_workload_draw *draw)
{
    return sk_prng_chance(draw->prng, 1, 10);
}

static int64_t amount_of(const sim_workload_draw *draw)
{
    int64_t amount = sk_prng_chance(draw->prng, 1, 2) ? 1 : (int64_t)sk_prng_between(draw->prng, 1, 1000);
    return sk_prng_chance(draw->prng, 1, 3) ? -amount : amount;
}

sim_operation sim_workload_merge_register(const sim_workload_draw *draw)
{
    uint32_t key = key_of(draw, SIM_KEY_MERGE_REGISTER);
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_MERGE_GET, .key = key};
    return (sim_operation){.kind = removes(draw) ? SIM_OPERATION_MERGE_DEL : SIM_OPERATION_MERGE_SET, .key = key};
}

sim_operation sim_workload_merge_counter(const sim_workload_draw *draw)
{
    uint32_t key = key_of(draw, SIM_KEY_MERGE_COUNTER);
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_MERGE_TOTAL, .key = key};
    if (key % 2 && removes(draw)) return (sim_operation){.kind = SIM_OPERATION_MERGE_DEL, .key = key};
    return (sim_operation){.kind = SIM_OPERATION_MERGE_COUNT, .key = key, .amount = amount_of(draw)};
}

sim_operation sim_workload_merge_set(const sim_workload_draw *draw)
{
    uint32_t key = key_of(draw, SIM_KEY_MERGE_SET);
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_MERGE_MEMBERS, .key = key};
    if (removes(draw)) return (sim_operation){.kind = SIM_OPERATION_MERGE_DEL, .key = key};
    return (sim_operation){.kind =
                               sk_prng_chance(draw->prng, 3, 5) ? SIM_OPERATION_MERGE_ADD : SIM_OPERATION_MERGE_REMOVE,
                           .key = key,
                           .cell = (uint32_t)sk_prng_below(draw->prng, SIM_CELLS_MAX)};
}

// Even fields are registers, odd ones counters.
sim_operation sim_workload_merge_map(const sim_workload_draw *draw)
{
    uint32_t key = key_of(draw, SIM_KEY_MERGE_MAP), cell = (uint32_t)sk_prng_below(draw->prng, 4);
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_MERGE_FIELDS, .key = key};
    if (removes(draw)) return (sim_operation){.kind = SIM_OPERATION_MERGE_DEL, .key = key};
    if (sk_prng_chance(draw->prng, 1, 5))
        return (sim_operation){.kind = SIM_OPERATION_MERGE_HDEL, .key = key, .cell = cell};
    if (cell % 2)
        return (sim_operation){.kind = SIM_OPERATION_MERGE_HCOUNT, .key = key, .cell = cell, .amount = amount_of(draw)};
    return (sim_operation){.kind = SIM_OPERATION_MERGE_HSET, .key = key, .cell = cell};
}

// A set that gets a deadline while several nodes add to it.
static sim_operation visit(const sim_workload_draw *draw)
{
    uint32_t key = key_of(draw, SIM_KEY_MERGE_VISITS);
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_MERGE_MEMBERS, .key = key};
    if (sk_prng_chance(draw->prng, 1, 4))
        return (sim_operation){
            .kind = SIM_OPERATION_MERGE_EXPIRE, .key = key, .length = sk_prng_between(draw->prng, 8000, 16000) * SK_MS};
    return (sim_operation){
        .kind = SIM_OPERATION_MERGE_ADD, .key = key, .cell = (uint32_t)sk_prng_below(draw->prng, SIM_CELLS_MAX)};
}

sim_operation sim_workload_merge_expiry(const sim_workload_draw *draw)
{
    if (sk_prng_chance(draw->prng, 1, 3)) return visit(draw);
    uint32_t key = key_of(draw, SIM_KEY_MERGE_LEASE);
    if (draw->read || sk_prng_chance(draw->prng, 1, 2))
        return (sim_operation){.kind = SIM_OPERATION_MERGE_GET, .key = key};
    // Some outlive the run, unless somebody's clock runs away.
    sk_ns length = sk_prng_between(draw->prng, 1, 4000) * SK_MS * (sk_prng_chance(draw->prng, 1, 4) ? 10000 : 1);
    bool expire = key % 2 && sk_prng_chance(draw->prng, 1, 3);
    return (sim_operation){
        .kind = expire ? SIM_OPERATION_MERGE_EXPIRE : SIM_OPERATION_MERGE_LEND, .key = key, .length = length};
}

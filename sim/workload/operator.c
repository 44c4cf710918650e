#include "sim/history/churn.h"
#include "sim/workload/workload.h"

enum { RECENT = 8 }; // of the keys, may be deleted

static uint32_t some_key(const sim_workload_draw *draw)
{
    uint32_t found[RECENT], count = 0;
    for (uint32_t i = draw->keys->count; i-- > 0 && count < RECENT;) {
        if (draw->keys->list[i].kind == SIM_KEY_CHURN) found[count++] = i;
    }
    return count ? found[sk_prng_below(draw->prng, count)] : sim_keys_add(draw->keys, SIM_KEY_CHURN);
}

// The created_only ones need options, or have their own limits on faults. Paxos takes part in its own runs.
static uint64_t some_protocol(const sim_workload_draw *draw)
{
    bool own = draw->swarm->protocol->per_key && sk_prng_chance(draw->prng, 3, 4);
    size_t found[16], count = 0;
    for (size_t i = 0; i < sk_protocol_count(); i++) {
        if (own ? sk_protocol_at(i)->kind == SK_KIND_REGISTERS : !sk_protocol_at(i)->created_only) found[count++] = i;
    }
    return found[sk_prng_below(draw->prng, count)];
}

sim_operation sim_workload_operator(const sim_workload_draw *draw)
{
    uint64_t lot = sk_prng_below(draw->prng, 100);
    sim_operation change = {.kind = SIM_OPERATION_OPERATE, .key = draw->keys->spaces};
    change.expect = some_protocol(draw);
    change.cell = (uint32_t)sk_prng_below(draw->prng, SIM_CHURN_PREFIXES);
    if (lot < 20) return change;
    if (lot < 40) {
        bool force = draw->swarm->operator_forces && sk_prng_chance(draw->prng, 1, 3);
        change.expect = force ? SIM_CHURN_FORCE : SIM_CHURN_DROP;
        return change;
    }
    if (lot < 55) return (sim_operation){.kind = SIM_OPERATION_KEEP, .key = sim_keys_add(draw->keys, SIM_KEY_CHURN)};
    return (sim_operation){.kind = lot < 95 ? SIM_OPERATION_FORGET : SIM_OPERATION_LOOK, .key = some_key(draw)};
}

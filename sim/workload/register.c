#include "sim/workload/workload.h"

sim_operation sim_workload_register(const sim_workload_draw *draw)
{
    uint32_t key = draw->keys->current[SIM_KEY_REGISTER][draw->slot];
    if (!draw->read && draw->swarm->protocol->kind == SK_KIND_CACHE && sk_prng_chance(draw->prng, 1, 4))
        return (sim_operation){.kind = SIM_OPERATION_FORGET, .key = key};
    return (sim_operation){.kind = draw->read ? SIM_OPERATION_GET : SIM_OPERATION_SET, .key = key};
}

// Half of the writes expect the value that somebody saw last; they fail when another client was faster.
sim_operation sim_workload_cas(const sim_workload_draw *draw)
{
    uint32_t key = draw->keys->current[SIM_KEY_REGISTER][draw->slot];
    uint64_t seen = draw->keys->list[key].seen;
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_GET, .key = key};
    if (!seen || sk_prng_chance(draw->prng, 1, 4)) return (sim_operation){.kind = SIM_OPERATION_SET, .key = key};
    return (sim_operation){.kind = SIM_OPERATION_CAS, .key = key, .expect = seen};
}

// A key is replaced before its history is too long to be searched. It is left alone most of the time, so that its
// tombstone can be removed.
sim_operation sim_workload_mailbox(const sim_workload_draw *draw)
{
    enum { MAILBOXES = 3, WRITES_MAX = 30 };
    uint32_t *key = &draw->keys->current[SIM_KEY_MAILBOX][sk_prng_below(draw->prng, MAILBOXES)];
    if (!*key || draw->keys->list[*key].writes >= WRITES_MAX) *key = sim_keys_add(draw->keys, SIM_KEY_MAILBOX);
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_GET, .key = *key};
    return (sim_operation){.kind = sk_prng_chance(draw->prng, 1, 2) ? SIM_OPERATION_PUT : SIM_OPERATION_TAKE,
                           .key = *key};
}

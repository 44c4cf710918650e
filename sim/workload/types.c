// Collections (sim/history/collections.h) and transactions (sim/history/transaction.h).
#include "sim/history/transaction.h"
#include "sim/workload/workload.h"

enum { TRANSACTIONS_MAX = 40 }; // on one key: reads return whole lists

// The key in the drawn slot. It is made on first use, and replaced after `operations_max` operations.
static uint32_t key_of(const sim_workload_draw *draw, enum sim_key_kind kind, uint32_t operations_max)
{
    uint32_t *current = &draw->keys->current[kind][draw->slot];
    if (!*current || draw->keys->list[*current].writes >= operations_max) *current = sim_keys_add(draw->keys, kind);
    return *current;
}

sim_operation sim_workload_collections(const sim_workload_draw *draw)
{
    return (sim_operation){.kind = SIM_OPERATION_COLLECTION,
                           .key = key_of(draw, SIM_KEY_COLLECTIONS, UINT32_MAX),
                           .expect = sk_prng_next(draw->prng)};
}

sim_operation sim_workload_transaction(const sim_workload_draw *draw)
{
    sim_operation op = {.kind = SIM_OPERATION_TRANSACT, .key = key_of(draw, SIM_KEY_LISTS, TRANSACTIONS_MAX)};
    op.scripted = sk_prng_chance(draw->prng, 1, 4);
    for (uint64_t left = sk_prng_between(draw->prng, 1, SIM_TRANSACTION_STEPS_MAX); left; left--) {
        uint32_t list = (uint32_t)sk_prng_below(draw->prng, SIM_TRANSACTION_LISTS);
        sim_transaction_add_step(&op, list, !draw->read && sk_prng_chance(draw->prng, 1, 2));
    }
    return op;
}

sim_operation sim_workload_bank(const sim_workload_draw *draw)
{
    sim_operation op = {.kind = SIM_OPERATION_READ_ALL, .key = key_of(draw, SIM_KEY_BANK, TRANSACTIONS_MAX)};
    op.scripted = sk_prng_chance(draw->prng, 1, 3);
    if (draw->read) return op;
    op.kind = op.scripted ? SIM_OPERATION_TRANSACT : SIM_OPERATION_WATCH;
    op.amount = (int64_t)sk_prng_between(draw->prng, 1, 60);
    uint32_t from = (uint32_t)sk_prng_below(draw->prng, SIM_TRANSACTION_LISTS);
    uint32_t to = (from + (uint32_t)sk_prng_between(draw->prng, 1, SIM_TRANSACTION_LISTS - 1)) % SIM_TRANSACTION_LISTS;
    for (int step = 0; step < (op.scripted ? 4 : 2); step++)
        sim_transaction_add_step(&op, step % 2 ? to : from, step >= 2);
    return op;
}

sim_operation sim_workload_types(const sim_workload_draw *draw)
{
    uint64_t lot = sk_prng_below(draw->prng, 100);
    if (lot < 40) return sim_workload_collections(draw);
    if (lot < 60) return sim_workload_transaction(draw);
    if (lot < 85) return sim_workload_bank(draw);
    return lot < 98 ? sim_workload_script(draw) : sim_workload_space(draw);
}

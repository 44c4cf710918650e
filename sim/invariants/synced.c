#include "sim/invariants/synced.h"

typedef struct sync_stage {
    uint64_t number;
    sk_vector seen;
} sync_stage;

void sim_synced_init(sim_synced *synced)
{
    *synced = (sim_synced){0};
    sk_ring_init(&synced->pending, sizeof(sync_stage));
}

void sim_synced_restart(sim_synced *synced)
{
    for (size_t i = 0; i < synced->pending.count; i++)
        sk_vector_deinit(&((sync_stage *)sk_ring_at(&synced->pending, i))->seen);
    sk_ring_pop_front(&synced->pending, synced->pending.count);
}

void sim_synced_deinit(sim_synced *synced)
{
    sim_synced_restart(synced);
    sk_ring_deinit(&synced->pending);
    sk_vector_deinit(&synced->vector);
}

void sim_synced_lose(sim_synced *synced)
{
    sim_synced_restart(synced);
    sk_vector_clear(&synced->vector);
}

static bool is_new(const sim_synced *synced, uint64_t number)
{
    size_t count = synced->pending.count;
    return !count || ((const sync_stage *)sk_ring_at(&synced->pending, count - 1))->number < number;
}

void sim_synced_look(sim_synced *synced, uint64_t number, uint64_t durable, const sk_vector *seen)
{
    if (number > durable && is_new(synced, number)) {
        sync_stage *last = sk_ring_push(&synced->pending);
        *last = (sync_stage){.number = number};
        sk_vector_copy(&last->seen, seen);
    }
    while (synced->pending.count) {
        sync_stage *first = sk_ring_at(&synced->pending, 0);
        if (first->number > durable) break;
        sk_vector_join(&synced->vector, &first->seen);
        sk_vector_deinit(&first->seen);
        sk_ring_pop_front(&synced->pending, 1);
    }
    if (number <= durable) sk_vector_join(&synced->vector, seen);
}

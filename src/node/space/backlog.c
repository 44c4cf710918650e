#include "node/space/backlog.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/state.h"

enum { OF_ORDERED = 4 }; // times turn_work_max: what is ordered comes first, since everybody must do it

void sk_backlog_init(sk_backlog *backlog)
{
    *backlog = (sk_backlog){0};
    sk_ring_init(&backlog->waiting, sizeof(sk_effect));
}

static sk_effect *first(const sk_backlog *backlog)
{
    return sk_ring_at(&backlog->waiting, 0);
}

static void drop_first(sk_backlog *backlog)
{
    if (first(backlog)->kind == SK_EFFECT_APPLY) sk_free((void *)(uintptr_t)first(backlog)->apply.payload.data);
    sk_ring_pop_front(&backlog->waiting, 1);
}

void sk_backlog_deinit(sk_backlog *backlog)
{
    while (backlog->waiting.count) drop_first(backlog);
    sk_ring_deinit(&backlog->waiting);
}

bool sk_backlog_has_time(const sk_node *node)
{
    return node->ordered_work < OF_ORDERED * node->config.turn_work_max;
}

bool sk_backlog_takes(sk_space *space, const sk_effect *effect)
{
    sk_backlog *backlog = &space->backlog;
    bool apply = effect->kind == SK_EFFECT_APPLY;
    if (space->protocol->mergeable) return false; // what it applies has been run
    if (apply) backlog->handed = effect->apply.position;
    if (!backlog->waiting.count && (!apply || sk_backlog_has_time(space->node))) return false;
    sk_effect *kept = sk_ring_push(&backlog->waiting);
    *kept = *effect;
    if (!apply) return true;
    sk_slice payload = effect->apply.payload;
    uint8_t *copy = payload.size ? sk_alloc(payload.size) : NULL;
    if (copy) memcpy(copy, payload.data, payload.size);
    kept->apply.payload = sk_slice_make(copy, payload.size);
    return true;
}

bool sk_backlog_next(sk_space *space, sk_effect *out)
{
    sk_backlog *backlog = &space->backlog;
    // An installed snapshot has them.
    while (backlog->waiting.count && first(backlog)->kind == SK_EFFECT_APPLY &&
           first(backlog)->apply.position <= space->applied)
        drop_first(backlog);
    if (!backlog->waiting.count || !sk_backlog_has_time(space->node)) return false;
    *out = *first(backlog);
    sk_ring_pop_front(&backlog->waiting, 1);
    return true;
}

uint64_t sk_backlog_handed(const sk_space *space)
{
    return space->backlog.handed > space->applied ? space->backlog.handed : space->applied;
}

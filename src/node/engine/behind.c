#include "node/engine/behind.h"

#include "base/numbers.h"

static uint64_t goal_of(const sk_engine *engine, const sk_status *status)
{
    if (status->remote) return 0; // the leader answers for it
    if (!status->leader) return UINT64_MAX;
    return sk_min(engine->goal, status->present > status->committed ? status->present : status->committed);
}

void sk_behind_turn(sk_engine *engine)
{
    engine->goal = goal_of(engine, &engine->space.status);
}

bool sk_engine_is_behind(const sk_engine *engine, const sk_status *status)
{
    const sk_space *space = &engine->space;
    if (!status->present || status->remote) return false; // its writes wait for no earlier entries here
    bool awaits_snapshot = !sk_list_empty(&engine->transfers.incoming) && space->applied < engine->transfers.arriving;
    return awaits_snapshot || space->applied < goal_of(engine, status);
}

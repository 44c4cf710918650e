#include "node/engine/hold.h"

#include "redis/part.h"

static const sk_ns hold_time = 50 * SK_MS;

static bool may_wait(sk_slice entry)
{
    if (!sk_is_transaction(entry)) return false;
    SK_EACH_PART (part, NULL, may_wait)
        if (part->may_wait(entry)) return true;
    return false;
}

bool sk_engine_begins_hold(sk_engine *engine, const sk_envelope *envelope)
{
    if (!may_wait(envelope->command) || !sk_space_leads(&engine->space)) return false;
    engine->hold_until = engine->env->now + hold_time;
    return true;
}

sk_ns sk_engine_holds_until(const sk_engine *engine)
{
    const sk_ring *waiting = &engine->space.scripts.waiting;
    if (engine->env->now >= engine->hold_until || engine->env->stopping || waiting->count >= engine->members->count)
        return 0;
    for (size_t i = 0; i < waiting->count; i++) {
        if (!may_wait(((const sk_script_waiting *)sk_ring_at(waiting, i))->envelope.command)) return 0;
    }
    return waiting->count ? engine->hold_until : 0;
}

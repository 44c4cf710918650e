#include "node/engine/hold.h"

#include "site/broker/state/link_entry.h"

static const sk_ns hold_time = 50 * SK_MS;

bool sk_engine_begins_hold(sk_engine *engine, const sk_envelope *envelope)
{
    if (!sk_link_entry_is_gathered(envelope->command) || !sk_space_leads(&engine->space)) return false;
    engine->hold_until = engine->env->now + hold_time;
    return true;
}

sk_ns sk_engine_holds_until(const sk_engine *engine)
{
    const sk_ring *waiting = &engine->space.scripts.waiting;
    if (engine->env->now >= engine->hold_until || engine->env->stopping || waiting->count >= engine->members->count)
        return 0;
    for (size_t i = 0; i < waiting->count; i++) {
        if (!sk_link_entry_is_gathered(((const sk_envelope *)sk_ring_at(waiting, i))->command)) return 0;
    }
    return waiting->count ? engine->hold_until : 0;
}

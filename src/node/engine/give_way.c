#include "node/engine/give_way.h"

#include "redis/table.h"
#include "redis/transaction.h"

// Only clients send these. A node's own requests would not be sent again.
static bool can_give_way(const sk_envelope *envelope)
{
    if (envelope->flags & SK_ENVELOPE_CONTROL) return false;
    if (sk_is_transaction(envelope->command)) return sk_eval_is_needed(envelope->command);
    sk_slice name;
    const sk_command *row = sk_command_peek(envelope->command, &name, 1) ? sk_command_find(name) : NULL;
    return row && sk_eval_is_scripting(row) && !sk_command_part(row);
}

// A script that gives way to a later write of its own connection fails. So its user's other requests count only if it
// is a runaway, or if they may be a peer's own, which are anonymous while there are no users.
static bool deserves_way(const sk_envelope *held, const sk_env *env, uint32_t user, bool is_runaway)
{
    if (held->caller.user != user) return true;
    bool may_be_a_peers = user == SK_USER_ANONYMOUS && !held->caller.version && held->origin != env->identity.node;
    return (is_runaway || may_be_a_peers) && !can_give_way(held);
}

static bool is_script_of(const sk_envelope *envelope, uint32_t user)
{
    return envelope->caller.user == user && can_give_way(envelope);
}

static bool has_plain_request(const sk_scripts *scripts, uint32_t user)
{
    for (size_t i = 1; i < scripts->waiting.count; i++) {
        const sk_script_waiting *one = sk_ring_at(&scripts->waiting, i);
        if (one->envelope.caller.user == user && !can_give_way(&one->envelope)) return true;
    }
    return false;
}

static bool holds_up(const sk_scripts *scripts, const sk_env *env, uint32_t user, sk_ns patience, bool is_runaway)
{
    bool is_behind = false;
    for (size_t i = 1; i < scripts->waiting.count; i++) {
        const sk_script_waiting *one = sk_ring_at(&scripts->waiting, i);
        if (scripts->spent - one->spent_before < patience) return false; // the others came later still
        if (is_behind && deserves_way(&one->envelope, env, user, is_runaway)) return true;
        is_behind = is_behind || is_script_of(&one->envelope, user);
    }
    return false;
}

void sk_give_way_note_run(sk_scripts *scripts, const sk_env *env, const sk_envelope *ran, sk_ns held, bool was_stopped)
{
    if ((!held && !was_stopped) || !can_give_way(ran)) return;
    // One sound run is never enough, however long. A stop counts for more than its time, since the next script must
    // wait for a commit.
    sk_ns half = env->config.request_timeout / 8;
    bool is_runaway = was_stopped && held >= SK_SCRIPT_THROTTLED_MS * SK_MS;
    if (is_runaway) scripts->spent += held > half ? 2 * half : half;
    else if (was_stopped) scripts->spent += half / 4;
    else scripts->spent += sk_earlier(held, half);
    if (!holds_up(scripts, env, ran->caller.user, 2 * half, is_runaway)) return;
    // A script fails if a later write of its pipeline passes it. Sound ones risk that only when others would time out.
    if (!was_stopped && has_plain_request(scripts, ran->caller.user) &&
        !holds_up(scripts, env, ran->caller.user, 6 * half, false))
        return;
    // Also those further back, so that each connection's scripts keep their order.
    for (size_t i = 1; i < scripts->waiting.count; i++) {
        sk_script_waiting *one = sk_ring_at(&scripts->waiting, i);
        one->gives_way |= is_script_of(&one->envelope, ran->caller.user);
    }
}

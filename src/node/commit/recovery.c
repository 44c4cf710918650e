#include "node/commit/recovery.h"

#include "node/catalogue/catalogue_machine.h"
#include "redis/commit/decisions.h"
#include "redis/commit/prepared.h"

enum { SWEPT_MAX = 256 }; // of one space at a time, so that an unavailable space leaves room for the others

static sk_ns period(const sk_env *env)
{
    return env->config.request_timeout / 8;
}

uint64_t sk_commit_unfinished(const sk_space *space)
{
    if (space->id == SK_SPACE_SYSTEM) return sk_decisions_count(sk_catalogue_machine_keyspace(space->machine));
    const sk_keyspace *keyspace = sk_votes_of(space);
    return keyspace ? sk_prepared_count(keyspace) : 0;
}

uint64_t sk_commit_unfinished_total(const sk_spaces *spaces)
{
    uint64_t total = 0;
    for (size_t i = 0; i < spaces->count; i++) total += sk_commit_unfinished(spaces->list[i]);
    return total;
}

static sk_ns recover_at(const sk_space *space, const sk_commit_id *id)
{
    const sk_env *env = space->env;
    sk_node_id node = sk_commit_id_node(id);
    if (!sk_space_leads(space)) return env->now + 6 * period(env);
    return node == env->identity.node || sk_peer_linked(space->members, node) ? env->now + 4 * period(env) : env->now;
}

static void sweep_decisions(sk_coordinator *coordinator, const sk_space *system)
{
    const sk_keyspace *keyspace = sk_catalogue_machine_keyspace(system->machine);
    sk_commit_id id;
    sk_slice parts;
    for (uint64_t i = 0; i < SWEPT_MAX && sk_decisions_at(keyspace, i, &id, &parts); i++) {
        sk_plan plan = {0};
        if (sk_plan_read(&plan, parts)) sk_coordinator_suspect(coordinator, &id, &plan, true, recover_at(system, &id));
        sk_plan_deinit(&plan);
    }
}

static void sweep_prepared(sk_coordinator *coordinator, const sk_space *space)
{
    sk_commit_step step;
    for (uint64_t i = 0; i < SWEPT_MAX && sk_prepared_at(sk_votes_of(space), i, &step); i++) {
        sk_plan plan = {0};
        sk_plan_part(&plan, space->id, step.one_key ? &step.data : NULL)->number = step.part;
        sk_coordinator_suspect(coordinator, &step.id, &plan, false, recover_at(space, &step.id));
        sk_plan_deinit(&plan);
    }
}

void sk_commit_recovery_turn(sk_commit_recovery *recovery, const sk_engines *engines)
{
    const sk_env *env = engines->env;
    if (env->identity.witness) return;
    for (size_t i = 0; recovery->sweep_at == SK_NEVER && i < engines->active_count; i++) {
        if (sk_commit_unfinished(engines->active[i])) recovery->sweep_at = env->now + period(env);
    }
    if (recovery->sweep_at > env->now) return;
    recovery->sweep_at = SK_NEVER;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_space *space = engines->spaces->list[i];
        if (!sk_commit_unfinished(space)) continue;
        recovery->sweep_at = env->now + period(env);
        if (space->id == SK_SPACE_SYSTEM) sweep_decisions(recovery->coordinator, space);
        else sweep_prepared(recovery->coordinator, space);
    }
}

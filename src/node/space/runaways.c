#include "node/space/runaways.h"

#include "eval/eval.h"
#include "redis/commit/step.h"

enum { REPAY_FACTOR = 10 };

static const sk_ns allowance = 10 * SK_S; // a program may be looking for a batch that fits

static sk_ns cpu_time(const sk_env *env)
{
    sk_cpu_time used = env->host->ops->cpu_time(env->host);
    return used.user + used.system;
}

// Returns the user's slot, or else the slot with the least debt.
static size_t place_of(const sk_runaways *runaways, uint32_t user)
{
    size_t least = 0;
    for (size_t i = 0; i < SK_RUNAWAYS_MAX; i++) {
        if (runaways->list[i].user == user) return i;
        if (runaways->list[i].repaid_at < runaways->list[least].repaid_at) least = i;
    }
    return least;
}

static sk_ns debt_of(const sk_runaways *runaways, const sk_env *env, uint32_t user)
{
    const sk_runaway *one = &runaways->list[place_of(runaways, user)];
    return one->user == user && one->repaid_at > env->now ? (one->repaid_at - env->now) / REPAY_FACTOR : 0;
}

bool sk_runaways_is_throttled(const sk_runaways *runaways, const sk_env *env, uint32_t user)
{
    return debt_of(runaways, env, user) > allowance;
}

void sk_runaways_begin(sk_runaways *runaways, const sk_env *env)
{
    runaways->cpu_began = cpu_time(env);
}

sk_ns sk_runaways_cost(const sk_runaways *runaways, const sk_env *env)
{
    sk_ns now = cpu_time(env);
    return now > runaways->cpu_began ? now - runaways->cpu_began : 0;
}

bool sk_runaways_note_stop(sk_runaways *runaways, const sk_env *env, uint32_t user, sk_ns cost, sk_slice entry)
{
    // A locked key is no fault of the script, and its node tries again by itself.
    if (memmem(entry.data, entry.size, SK_REPLY_LOCKED, strlen(SK_REPLY_LOCKED))) return false;
    if (cost < SK_SCRIPT_THROTTLED_MS * SK_MS || sk_runaways_is_throttled(runaways, env, user)) return true;
    sk_ns debt = debt_of(runaways, env, user) + cost;
    runaways->list[place_of(runaways, user)] = (sk_runaway){user, env->now + debt * REPAY_FACTOR};
    return true;
}

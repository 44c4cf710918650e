#include "node/space/runaways.h"

#include "base/hash.h"
#include "redis/command.h"

enum { PAUSE_FACTOR = 10 };

static const sk_ns costly = 20 * SK_MS;

static sk_ns cpu_time(const sk_env *env)
{
    sk_cpu_time used = env->host->ops->cpu_time(env->host);
    return used.user + used.system;
}

// Its arguments are left out, since they often hold the time. 0: it calls no script or function.
static uint64_t script_of(const sk_envelope *request)
{
    sk_slice argv[2];
    if (sk_command_peek(request->command, argv, 2) < 2) return 0;
    bool calls = sk_slice_equal_nocase(argv[0], "eval") || sk_slice_equal_nocase(argv[0], "evalsha") ||
                 sk_slice_equal_nocase(argv[0], "fcall");
    return calls ? sk_hash64(request->caller.user, argv[1].data, argv[1].size) | 1 : 0;
}

static sk_runaway *find(sk_runaways *runaways, const sk_envelope *request)
{
    uint64_t script = runaways->next ? script_of(request) : 0;
    for (size_t i = 0; script && i < SK_RUNAWAYS_MAX; i++) {
        if (runaways->list[i].script == script) return &runaways->list[i];
    }
    return NULL;
}

sk_slice sk_runaways_begin(sk_runaways *runaways, const sk_env *env, const sk_envelope *request)
{
    sk_runaway *known = find(runaways, request);
    if (known && env->now < known->paused_until) return sk_buffer_slice(&known->entry);
    if (known) known->cpu_began = cpu_time(env);
    return (sk_slice){0};
}

void sk_runaways_end(sk_runaways *runaways, const sk_env *env, const sk_envelope *request, sk_slice stop)
{
    sk_runaway *known = find(runaways, request);
    if (known && !stop.size) {
        known->script = 0;
    } else if (known) {
        sk_ns cost = cpu_time(env) - known->cpu_began;
        if (cost >= costly) known->paused_until = env->now + PAUSE_FACTOR * cost;
        sk_buffer_set(&known->entry, stop);
    } else if (stop.size && script_of(request)) {
        sk_runaway *place = &runaways->list[runaways->next++ % SK_RUNAWAYS_MAX];
        place->script = script_of(request);
        place->paused_until = 0;
    }
}

void sk_runaways_deinit(sk_runaways *runaways)
{
    for (size_t i = 0; i < SK_RUNAWAYS_MAX; i++) sk_buffer_deinit(&runaways->list[i].entry);
}

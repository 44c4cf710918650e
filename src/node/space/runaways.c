#include "node/space/runaways.h"

#include "base/hash.h"
#include "eval/eval.h"
#include "redis/command.h"
#include "redis/commit/step.h"

enum { PAUSE_FACTOR = 10 };

static const sk_ns costly = 20 * SK_MS;
static const uint64_t stops_max[SK_RUNAWAY_KINDS] = {[SK_RUNAWAY_CALL] = 2, [SK_RUNAWAY_SCRIPT] = 12};

static sk_ns cpu_time(const sk_env *env)
{
    sk_cpu_time used = env->host->ops->cpu_time(env->host);
    return used.user + used.system;
}

// A call may also be a transaction with a script in it. 0: the request is not of that kind.
static uint64_t hash_of(const sk_envelope *request, enum sk_runaway_kind kind)
{
    sk_slice whole = request->command, argv[2];
    if (kind == SK_RUNAWAY_CALL)
        return whole.size && sk_eval_is_needed(whole) ? sk_hash64(request->caller.user, whole.data, whole.size) | 1 : 0;
    if (sk_command_peek(whole, argv, 2) < 2) return 0;
    bool calls = sk_slice_equal_nocase(argv[0], "eval") || sk_slice_equal_nocase(argv[0], "evalsha") ||
                 sk_slice_equal_nocase(argv[0], "fcall");
    return calls ? sk_hash64(request->caller.user, argv[1].data, argv[1].size) | 1 : 0;
}

static sk_runaway *find(sk_runaways *runaways, const sk_envelope *request, enum sk_runaway_kind kind)
{
    uint64_t hash = runaways->added[kind] ? hash_of(request, kind) : 0;
    for (size_t i = 0; hash && i < SK_RUNAWAYS_MAX; i++) {
        if (runaways->lists[kind][i].hash == hash) return &runaways->lists[kind][i];
    }
    return NULL;
}

sk_slice sk_runaways_begin(sk_runaways *runaways, const sk_env *env, const sk_envelope *request)
{
    for (enum sk_runaway_kind kind = 0; kind < SK_RUNAWAY_KINDS; kind++) {
        sk_runaway *known = find(runaways, request, kind);
        if (known && env->now < known->paused_until) return sk_buffer_slice(&known->entry);
        if (known) known->cpu_began = cpu_time(env);
    }
    return (sk_slice){0};
}

void sk_runaways_end(sk_runaways *runaways, const sk_env *env, const sk_envelope *request, sk_slice stop)
{
    // A locked key is no fault of the script, and its node tries again by itself.
    if (stop.size && memmem(stop.data, stop.size, SK_REPLY_LOCKED, strlen(SK_REPLY_LOCKED))) return;
    for (enum sk_runaway_kind kind = 0; kind < SK_RUNAWAY_KINDS; kind++) {
        sk_runaway *known = find(runaways, request, kind);
        if (known && !stop.size) {
            known->hash = 0;
        } else if (known) {
            sk_ns cost = cpu_time(env) - known->cpu_began;
            if (cost >= costly && ++known->stops >= stops_max[kind])
                known->paused_until = env->now + PAUSE_FACTOR * cost;
            sk_buffer_set(&known->entry, stop);
        } else if (stop.size && hash_of(request, kind)) {
            sk_runaway *place = &runaways->lists[kind][runaways->added[kind]++ % SK_RUNAWAYS_MAX];
            *place = (sk_runaway){hash_of(request, kind), .stops = 1, .entry = place->entry};
        }
    }
}

void sk_runaways_deinit(sk_runaways *runaways)
{
    for (enum sk_runaway_kind kind = 0; kind < SK_RUNAWAY_KINDS; kind++) {
        for (size_t i = 0; i < SK_RUNAWAYS_MAX; i++) sk_buffer_deinit(&runaways->lists[kind][i].entry);
    }
}

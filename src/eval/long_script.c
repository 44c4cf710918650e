#include "eval/long_script.h"

#include "base/alloc.h"
#include "base/list.h"
#include "redis/keyspace/data.h"
#include "redis/keyspace/long_run.h"

enum { STACK_SIZE = 8 * 1024 * 1024 }; // as much as a short script has; pages that are not used cost nothing

struct sk_long_script {
    sk_long_run run;
    sk_eval_setup setup;
    sk_script_engine *engine;
    sk_buffer request, prefix, entry;
    bool was_stopped;
};

static void work(sk_long_run *run)
{
    sk_long_script *script = SK_CONTAINER(run, sk_long_script, run);
    if (!run->abandoned)
        script->was_stopped = !sk_eval(&script->setup, sk_buffer_slice(&script->request), &script->entry);
}

static void close_script(sk_long_run *run)
{
    sk_long_script *script = SK_CONTAINER(run, sk_long_script, run);
    sk_script_engine_close(script->engine);
    sk_buffer_deinit(&script->request);
    sk_buffer_deinit(&script->prefix);
    sk_buffer_deinit(&script->entry);
    sk_free(script);
}

sk_long_script *sk_long_script_begin(const sk_eval_setup *setup, sk_slice request, size_t memory_max)
{
    sk_long_script *script = sk_alloc_zeroed(sizeof *script);
    script->run = (sk_long_run){.work = work, .close = close_script};
    sk_long_run_begin(&script->run, setup->fork, STACK_SIZE);
    sk_buffer_append_slice(&script->request, request);
    if (memory_max > SK_LONG_SCRIPT_MEMORY_MAX) memory_max = SK_LONG_SCRIPT_MEMORY_MAX;
    script->setup = *setup;
    sk_buffer_append_slice(&script->prefix, setup->prefix);
    script->setup.prefix = sk_buffer_slice(&script->prefix);
    script->setup.engine = &script->engine;
    script->setup.fork = &script->run.fork->machine;
    script->setup.context.may_be_long = true;
    script->setup.abandoned = &script->run.abandoned;
    script->setup.limits =
        (sk_eval_limits){.work_max = (uint64_t)SK_LONG_SCRIPT_TIMES * SK_EVAL_WORK_MAX,
                         .request_ms_max = SK_LONG_SCRIPT_CPU_MAX_MS,
                         .script_ms_max = SK_LONG_SCRIPT_CPU_MAX_MS,
                         .script = {.steps_max = (uint64_t)SK_LONG_SCRIPT_TIMES * SK_SCRIPT_STEPS_MAX,
                                    .memory_max = memory_max > SK_SCRIPT_MEMORY_MAX ? memory_max : SK_SCRIPT_MEMORY_MAX,
                                    .reply_max = SK_LONG_SCRIPT_BYTES_MAX}};
    return script;
}

bool sk_long_script_slice(sk_long_script *script, uint64_t units)
{
    return sk_long_run_slice(&script->run, units);
}

bool sk_long_script_was_stopped(const sk_long_script *script)
{
    return script->was_stopped;
}

sk_slice sk_long_script_entry(const sk_long_script *script)
{
    return sk_buffer_slice(&script->entry);
}

void sk_long_script_end(sk_long_script *script)
{
    if (script) sk_long_run_end(&script->run);
}

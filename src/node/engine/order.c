// The leader's side of a write: wraps it in an envelope and submits it to the replica. Scripts run here first
// (space/scripts.h).
#include "node/engine/engine.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "eval/eval.h"
#include "node/catalogue/internal_reply.h"
#include "node/engine/answers.h"
#include "node/engine/step.h"

// A mergeable space runs requests on this node's replica. It has no forwarding and no control entries.
static void run_here(sk_engine *engine, const sk_envelope *envelope)
{
    sk_space *space = &engine->space;
    SK_ASSERT(envelope->origin == engine->env->identity.node && !(envelope->flags & SK_ENVELOPE_CONTROL));
    uint64_t elsewhere = sk_space_turns_away(space, envelope->routing, envelope->command);
    if (elsewhere) {
        space->turned_away++;
        sk_buffer_reset(&space->reply, SK_SPACE_SCRATCH_KEPT);
        sk_internal_reply_write(&space->reply, &(sk_internal_reply){.kind = SK_INTERNAL_AGAIN, .version = elsewhere});
        sk_answers_hold(engine, 0, envelope->number, sk_buffer_slice(&space->reply));
        return;
    }
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_SUBMIT,
                                      .submit = {.request = sk_submit_id(envelope),
                                                 .command = envelope->command,
                                                 .seed = sk_prng_next(&engine->env->prng),
                                                 .resp = envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2}});
}

// There is nothing to agree on, so the order span is empty.
static void run_here_traced(sk_engine *engine, const sk_envelope *envelope)
{
    sk_write_id write = sk_write_id_of(engine, envelope);
    sk_tracer_order(engine->all->tracer, write, engine->space.name);
    sk_tracer_commit(engine->all->tracer, write);
    run_here(engine, envelope);
    sk_tracer_applied(engine->all->tracer, write);
}

// ---- Scripts ----

// A larger ordinary request is not worth running twice: it ends the batch.
enum { BATCHED_SIZE_MAX = 64 * 1024 };

_Static_assert(SK_EVAL_ENTRY_MAX + 1024 * 1024 <= SK_FRAME_SIZE_MAX, "an entry and its headers travel in one frame");

static uint64_t cpu_ms(void *owner)
{
    const sk_space *space = owner;
    sk_cpu_time used = space->env->host->ops->cpu_time(space->env->host);
    return (used.user + used.system) / SK_MS;
}

static bool is_foreign(void *owner, sk_slice command)
{
    return sk_space_turns_away(owner, 0, command) != 0;
}

// Replaces the command by what it wrote and replies. One that the dedup table or a fence will keep from being executed
// stays as it is.
static void evaluate(sk_engine *engine, sk_script_batch *batch, sk_envelope *envelope)
{
    sk_space *space = &engine->space;
    if (envelope->origin && !sk_script_batch_takes(batch, &space->dedup, envelope)) return;
    if (envelope->command.size && sk_space_turns_away(space, envelope->routing, envelope->command)) return;
    sk_eval_setup setup = {.engine = &space->scripts.engine,
                           .fork = batch->machine,
                           .sink = engine->env->sink,
                           .owner = space,
                           .cpu_ms = cpu_ms,
                           .is_foreign = is_foreign};
    sk_space_context(space, envelope->flags & SK_ENVELOPE_RESP3 ? 3 : 2, &setup.context);
    bool ahead = envelope->clock_ms > space->clock.applied_ms;
    setup.context.clock_ms = ahead ? envelope->clock_ms : space->clock.applied_ms;
    setup.context.wall_offset_ms = sk_space_clock_offset_ms(&space->clock, envelope);
    setup.context.audience = space->all->audience;
    setup.context.grown_max = SK_GROWN_MAX;
    uint64_t work = batch->machine->work;
    bool reusable = sk_eval(&setup, envelope->command, &space->reply);
    engine->all->ordered_work += batch->machine->work - work;
    envelope->command = sk_buffer_slice(&space->reply);
    if (!reusable) sk_script_batch_end(batch);
}

static sk_slice make_entry(sk_engine *engine, const sk_envelope *envelope)
{
    sk_buffer_reset(&engine->envelope, SK_SPACE_SCRATCH_KEPT);
    if (envelope->has_room) return sk_envelope_wrap(envelope);
    sk_envelope_write(&engine->envelope, envelope);
    return sk_buffer_slice(&engine->envelope);
}

// False: the replica refused it.
static bool submit(sk_engine *engine, sk_envelope *envelope, sk_script_batch *batch)
{
    if (envelope->origin) envelope->flags |= SK_ENVELOPE_ORIGIN;
    if (envelope->command.size && !(envelope->flags & SK_ENVELOPE_CONTROL))
        envelope->flags |= SK_ENVELOPE_GROWN | SK_ENVELOPE_TYPES;
    if (envelope->routing) envelope->flags |= SK_ENVELOPE_ROUTED;
    uint64_t proposed_ms = engine->space.clock.proposed_ms;
    sk_space_clock_stamp(&engine->space.clock, envelope);
    if (engine->all->tracer) sk_tracer_order(engine->all->tracer, sk_write_id_of(engine, envelope), engine->space.name);
    if (batch) evaluate(engine, batch, envelope);
    sk_slice entry = make_entry(engine, envelope);
    uint64_t request = sk_submit_id(envelope);
    engine->refused = 0;
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_SUBMIT, .submit = {.request = request, .command = entry}});
    if (engine->refused != request) return true;
    engine->space.clock.proposed_ms = proposed_ms; // that time never reached the log
    return false;
}

// Only then does a script see everything that was ordered before it.
bool sk_engine_is_settled(const sk_engine *engine)
{
    sk_status status = engine->space.protocol->status(engine->space.replica);
    return status.role == SK_ROLE_LEADER && status.last == engine->space.applied && !engine->backlog.waiting.count;
}

static bool is_script(const sk_space *space, const sk_envelope *envelope)
{
    return !(envelope->flags & SK_ENVELOPE_CONTROL) && space->machine->ops->fork &&
           (envelope->row ? sk_eval_is_scripting(envelope->row) : sk_eval_is_needed(envelope->command));
}

// Scripts, and what came behind them. Ordinary writes run on the same fork, so that a script behind one of them need
// not wait for another commit.
void sk_engine_order_waiting(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_script_batch batch = {0};
    sk_envelope next;
    bool good = true;
    while (good && space->scripts.waiting.count) {
        const sk_envelope *first = sk_ring_at(&space->scripts.waiting, 0);
        bool joins = batch.machine && !(first->flags & SK_ENVELOPE_CONTROL) && first->command.size <= BATCHED_SIZE_MAX;
        bool runs = joins || is_script(space, first);
        if (runs && !batch.machine && !sk_engine_is_settled(engine)) break;
        if (runs && !sk_engines_have_time(engine->all)) break;
        if (runs && !batch.machine) batch.machine = space->machine->ops->fork(space->machine);
        if (!runs) sk_script_batch_end(&batch);
        sk_scripts_take(&space->scripts, &next);
        sk_slice command = next.command;
        good = submit(engine, &next, runs ? &batch : NULL);
        sk_free((void *)(uintptr_t)command.data);
    }
    sk_script_batch_end(&batch);
    if (good) return;
    sk_engine_refuse_waiting(engine, SK_EBUSY); // later requests would be out of order
    sk_engine_refuse(engine, &next, SK_EBUSY);
}

void sk_engine_order(sk_engine *engine, sk_envelope *envelope)
{
    sk_space *space = &engine->space;
    if (space->protocol->mergeable) {
        if (engine->all->tracer) run_here_traced(engine, envelope);
        else run_here(engine, envelope);
    } else if (space->scripts.waiting.count || is_script(space, envelope)) {
        envelope->has_room = false; // what waits is a copy
        sk_scripts_wait(&space->scripts, envelope);
        sk_space_touch(space);
    } else {
        submit(engine, envelope, NULL);
    }
}

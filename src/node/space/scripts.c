#include "node/space/scripts.h"

#include "base/alloc.h"
#include "base/assert.h"

void sk_scripts_init(sk_scripts *scripts)
{
    *scripts = (sk_scripts){0};
    sk_ring_init(&scripts->waiting, sizeof(sk_script_waiting));
}

void sk_scripts_deinit(sk_scripts *scripts)
{
    sk_envelope waiting;
    while (sk_scripts_take(scripts, &waiting)) sk_free((void *)(uintptr_t)waiting.command.data);
    sk_ring_deinit(&scripts->waiting);
    sk_script_engine_close(scripts->engine);
}

// ---- Waiting ----

void sk_scripts_wait(sk_scripts *scripts, const sk_envelope *envelope)
{
    uint8_t *own = sk_alloc(envelope->command.size);
    if (envelope->command.size) memcpy(own, envelope->command.data, envelope->command.size);
    sk_script_waiting *waiting = sk_ring_push(&scripts->waiting);
    *waiting = (sk_script_waiting){.envelope = *envelope, .spent_before = scripts->spent};
    waiting->envelope.command.data = own;
}

static void end_long(sk_scripts *scripts)
{
    sk_long_script_end(scripts->running);
    scripts->running = NULL;
    scripts->first_is_long = false;
}

bool sk_scripts_take(sk_scripts *scripts, sk_envelope *out)
{
    if (!scripts->waiting.count) return false;
    end_long(scripts);
    *out = ((sk_script_waiting *)sk_ring_at(&scripts->waiting, 0))->envelope;
    sk_ring_pop_front(&scripts->waiting, 1);
    return true;
}

bool sk_scripts_take_last(sk_scripts *scripts, sk_envelope *out)
{
    size_t count = scripts->waiting.count;
    if (!count) return false;
    if (count == 1) end_long(scripts);
    *out = ((sk_script_waiting *)sk_ring_at(&scripts->waiting, count - 1))->envelope;
    sk_ring_pop_back(&scripts->waiting, 1);
    return true;
}

// ---- Batches ----

// As its session will judge it (dedup.h).
static bool is_next(const sk_script_batch *batch, size_t at, const sk_dedup *dedup, const sk_envelope *envelope)
{
    sk_slice reply;
    if (at == batch->count) {
        enum sk_dedup_verdict verdict =
            sk_dedup_look(dedup, envelope->origin, envelope->boot, envelope->number, &reply);
        // Requests that were answered and are missing were lost in a failover: see sk_dedup_skip_lost.
        return verdict == SK_DEDUP_EXECUTE || (verdict == SK_DEDUP_GAP && envelope->number == envelope->answered + 1);
    }
    uint64_t boot = batch->last[at].boot;
    return envelope->number == (envelope->boot > boot ? 1 : batch->last[at].number + 1) && envelope->boot >= boot;
}

bool sk_script_batch_takes(sk_script_batch *batch, const sk_dedup *dedup, const sk_envelope *envelope)
{
    SK_ASSERT(!sk_script_batch_is_full(batch));
    size_t i = 0;
    while (i < batch->count && batch->last[i].origin != envelope->origin) i++;
    if (!is_next(batch, i, dedup, envelope)) return false;
    batch->last[i].origin = envelope->origin;
    batch->last[i].boot = envelope->boot;
    batch->last[i].number = envelope->number;
    if (i == batch->count) batch->count++;
    return true;
}

void sk_script_batch_end(sk_script_batch *batch)
{
    if (batch->machine) batch->machine->ops->close(batch->machine);
    *batch = (sk_script_batch){0};
}

#include "node/space/tentative.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "node/space/untrusted.h"
#include "protocol/mining.h"

enum { TURNS_OF_WORK_MAX = 8, SLICE = 1000 };

void sk_tentative_drop(sk_space *space)
{
    sk_tentative *self = space->tentative;
    if (!self) return;
    self->fork->ops->close(self->fork);
    sk_buffer_deinit(&self->batch.bytes);
    sk_free(self);
    space->tentative = NULL;
}

static sk_tentative *current(sk_space *space)
{
    uint64_t fingerprint = space->protocol->fingerprint(space->replica);
    if (space->tentative && space->tentative->fingerprint == fingerprint) return space->tentative;
    sk_tentative_drop(space);
    sk_tentative *self = space->tentative = sk_alloc(sizeof *self);
    *self = (sk_tentative){.fork = space->machine->ops->fork(space->machine),
                           .fingerprint = fingerprint,
                           .position = space->applied,
                           .clock_ms = space->clock.applied_ms};
    return self;
}

static bool next_batch(sk_tentative *self, const sk_space *space)
{
    sk_buffer_clear(&self->batch.bytes);
    if (!space->protocol->mining->batch(space->replica, self->position + 1, &self->batch.bytes)) return false;
    self->position++;
    sk_batch_cursor_open(&self->batch, &self->clock_ms);
    self->fork->ops->advance(self->fork, self->clock_ms);
    self->fork->work += 1 + self->batch.bytes.size / 1024;
    return true;
}

// False: the work is used up. The next read goes on from here.
static bool replay(sk_tentative *self, sk_space *space, uint64_t until)
{
    sk_batch_cursor *batch = &self->batch;
    while (self->fork->work < until) {
        sk_envelope envelope;
        if (!sk_batch_cursor_find(batch)) {
            if (!next_batch(self, space)) return true;
            continue;
        }
        uint64_t seed = sk_hash_mix(self->position, batch->origin * SK_BUNDLE_COUNT_MAX + batch->index++);
        self->fork->work++;
        if (sk_envelope_read(sk_read_sized(&batch->requests), &envelope) < 0 || envelope.origin != batch->origin)
            continue;
        sk_untrusted_try(space, self->fork, &envelope, self->clock_ms, seed);
    }
    return false;
}

// A job must not outlive the fork, so it runs at once. False: the work is used up.
static bool query(sk_machine *fork, const sk_command_context *context, sk_slice command, sk_buffer *reply,
                  uint64_t until)
{
    sk_machine_job *job = fork->ops->query(fork, context, command, reply);
    if (!job) return true;
    bool more = true;
    for (; more && fork->work < until; fork->work++) more = job->ops->run(job, reply, SLICE);
    job->ops->close(job);
    return !more;
}

void sk_tentative_query(sk_space *space, sk_command_context *context, sk_slice command, sk_buffer *reply)
{
    static const char behind[] = "-TRYAGAIN this node is still going through the newest blocks\r\n";
    if (space->partly_applied) {
        sk_buffer_append_text(reply, behind);
        return;
    }
    sk_tentative *self = current(space);
    sk_machine *fork = self->fork;
    uint64_t before = fork->work, allowed = (uint64_t)TURNS_OF_WORK_MAX * space->env->config.turn_work_max;
    size_t size = reply->size;
    bool ready = replay(self, space, before + allowed);
    context->may_be_long = false;
    if (context->clock_ms < self->clock_ms) context->clock_ms = self->clock_ms;
    if (!ready) {
        sk_buffer_append_text(reply, behind);
    } else if (!query(fork, context, command, reply, fork->work + allowed)) {
        reply->size = size;
        sk_buffer_append_text(reply, "-ERR this read is too long for READMODE tentative\r\n");
    }
    space->machine->work += fork->work - before;
}

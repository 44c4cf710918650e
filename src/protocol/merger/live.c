// Steps; a turn's submits, and their answers.
#include "base/alloc.h"
#include "base/assert.h"
#include "protocol/merger/merger.h"

static void refuse(sk_merger *merger, uint64_t request, int why)
{
    sk_effect *effect = sk_effects_add(merger->out, SK_EFFECT_REFUSE);
    effect->refuse.request = request;
    effect->refuse.why = why;
}

void sk_merger_step(sk_merger *merger, const sk_event *event, sk_effects *out)
{
    SK_ASSERT(merger->started && event->now >= merger->now);
    merger->now = event->now;
    if (event->wall_ms) merger->wall_ms = event->wall_ms;
    merger->sure_ms = event->sure_ms;
    merger->disk_behind = event->disk_behind;
    merger->out = out;
    if (event->kind == SK_EVENT_LINK && event->link.peer <= SK_NODE_ID_MAX)
        merger->linked[event->link.peer] = event->link.up;
}

bool sk_merger_admit(sk_merger *merger, const sk_event *event)
{
    bool full = merger->answer_count >= merger->limits.pending_max || merger->disk_behind || merger->job;
    bool hidden = merger->loading || sk_merger_why_idle(merger);
    if (full || hidden) refuse(merger, event->submit.request, full ? SK_EBUSY : SK_EAGAIN);
    return !full && !hidden;
}

// Its reply is what `replies` has from there on.
static void add_answer(sk_merger *merger, uint64_t request, size_t from)
{
    if (merger->answer_count == merger->answer_capacity) {
        merger->answer_capacity = merger->answer_capacity ? merger->answer_capacity * 2 : 16;
        merger->answers = sk_realloc(merger->answers, merger->answer_capacity * sizeof *merger->answers);
    }
    merger->answers[merger->answer_count++] =
        (sk_merger_answer){.request = request, .from = from, .size = merger->replies.size - from};
}

static void end_job(sk_merger *merger, sk_slice reply)
{
    size_t from = merger->replies.size;
    sk_buffer_append_slice(&merger->replies, reply);
    add_answer(merger, merger->job_request, from);
    sk_buffer_reset(&merger->job_reply, 0);
    merger->job->ops->close(merger->job);
    merger->job = NULL;
}

void sk_merger_resume(sk_merger *merger)
{
    static const char cut_short[] = "-UNKNOWN may have been applied in part: this node no longer takes writes\r\n";
    sk_machine_job *job = merger->job;
    if (!job) return;
    if (sk_merger_why_idle(merger)) {
        end_job(merger, sk_slice_text(cut_short));
    } else if (!merger->disk_behind) {
        merger->slices++;
        if (!job->ops->run(job, &merger->job_reply, SK_MERGER_SLICE))
            end_job(merger, sk_buffer_slice(&merger->job_reply));
    }
}

void sk_merger_run(sk_merger *merger, const sk_event *event)
{
    sk_command_context context = {.clock_ms = merger->wall_ms,
                                  .lead_ms = event->lead_ms,
                                  .later_ms = event->later_ms,
                                  .seed = event->submit.seed,
                                  .level = event->submit.level,
                                  .resp = event->submit.resp == 3 ? 3 : 2};
    size_t from = merger->replies.size;
    SK_ASSERT(!merger->job);
    merger->job =
        merger->ops->prepare(merger->machine, &context, event->submit.command, &merger->replies, &merger->operations);
    if (!merger->job) {
        add_answer(merger, event->submit.request, from);
        return;
    }
    merger->job_request = event->submit.request;
    sk_merger_resume(merger);
    if (merger->job) sk_effects_add(merger->out, SK_EFFECT_STATUS);
}

void sk_merger_on_read(sk_merger *merger, const sk_event *event)
{
    if (merger->loading || sk_merger_why_idle(merger)) {
        refuse(merger, event->read.request, SK_EAGAIN);
        return;
    }
    sk_effect *effect = sk_effects_add(merger->out, SK_EFFECT_QUERY);
    effect->query.request = event->read.request;
    effect->query.position = merger->number;
}

void sk_merger_clear_due(sk_merger *merger)
{
    if (merger->loading || sk_merger_why_idle(merger)) return;
    sk_due next = merger->ops->next_due(merger->machine), until = sk_merger_due(merger);
    if (next.own_ms > until.own_ms && next.others_ms > until.others_ms) return;
    merger->ops->clear_due(merger->machine, merger->wall_ms, until, &merger->operations);
}

void sk_merger_answer_all(sk_merger *merger)
{
    enum { BYTES_KEPT = 64 * 1024 };
    sk_slice replies = sk_arena_copy(&merger->out->arena, sk_buffer_slice(&merger->replies));
    for (size_t i = 0; i < merger->answer_count; i++) {
        const sk_merger_answer *answer = &merger->answers[i];
        sk_effect *effect = sk_effects_add(merger->out, SK_EFFECT_ANSWER);
        effect->answer.request = answer->request;
        effect->answer.reply = sk_slice_make(replies.data + answer->from, answer->size);
        effect->answer.after = merger->number > merger->durable ? merger->number : 0;
    }
    merger->answer_count = 0;
    sk_buffer_reset(&merger->replies, BYTES_KEPT);
    sk_buffer_reset(&merger->operations, BYTES_KEPT);
}

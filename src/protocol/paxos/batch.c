// Runs a job's requests on a value, and answers them.
#include "protocol/paxos/replica.h"

#include "base/alloc.h"
#include "base/assert.h"

// Each request may load and save the whole value. That counts as work, so a batch on a large value is short.
enum { BATCH_MAX = 256, BATCH_REQUEST_BYTES = 1024 * 1024, BATCH_WORK_MAX = 8 * 1024 };
enum { BATCH_REPLY_BYTES = 1024 * 1024, REPLIES_KEPT = 64 * 1024 };
enum { OFFSET_IGNORED_MS = 250 }; // so that EXPIRETIME returns what EXPIREAT was given

bool sk_paxos_batch_writes(const sk_paxos_job *job)
{
    const sk_paxos_request *request = job->first;
    for (int i = 0; request && i < BATCH_MAX; i++, request = request->next) {
        if (request->writes) return true;
    }
    return !job->first;
}

void sk_paxos_batch_take(sk_paxos_job *job)
{
    SK_ASSERT(!job->attempts);
    size_t bytes = 0;
    job->batch = 0;
    for (const sk_paxos_request *request = job->first; request; request = request->next) {
        bytes += request->size;
        if (++job->batch == BATCH_MAX || bytes >= BATCH_REQUEST_BYTES) break;
    }
}

// The acceptors by whose count the timer is at least so old. For those that do not have it, the wall clocks decide.
static sk_paxos_set have_reached(const sk_paxos_job *job, uint64_t timer, uint64_t wall_age_ms, uint64_t age_ms)
{
    sk_paxos_set holders = 0, reached = 0;
    for (const sk_paxos_age *age = job->ages; age; age = age->next) {
        if (age->timer != timer) continue;
        holders |= age->acceptor;
        if (age->age_ms >= age_ms) reached |= age->acceptor;
    }
    return wall_age_ms >= age_ms ? reached | (job->heard & ~holders) : reached;
}

uint64_t sk_paxos_batch_age_ms(const sk_paxos_replica *paxos, const sk_paxos_job *job)
{
    sk_paxos_timer timer = sk_paxos_job_value(job).timer;
    if (!timer.id) return 0;
    const sk_paxos_age wall = {.next = job->ages, .age_ms = sk_paxos_wall_age_ms(paxos, &timer)};
    uint64_t best = 0;
    for (const sk_paxos_age *age = &wall; age; age = age->next) {
        sk_paxos_set reached = have_reached(job, timer.id, wall.age_ms, age->age_ms);
        if (age->age_ms > best && sk_paxos_is_quorum(&paxos->state.config, reached)) best = age->age_ms;
    }
    return best;
}

static sk_command_context context_of(const sk_paxos_replica *paxos, const sk_paxos_timer *timer, uint64_t age_ms)
{
    uint64_t clock_ms = timer->id ? timer->clock_ms + age_ms : paxos->wall_ms ? paxos->wall_ms : 1;
    int64_t offset_ms = (int64_t)(paxos->wall_ms - clock_ms);
    if (offset_ms > -OFFSET_IGNORED_MS && offset_ms < OFFSET_IGNORED_MS) offset_ms = 0;
    return (sk_command_context){.clock_ms = clock_ms, .wall_offset_ms = offset_ms};
}

static void add_attempt(sk_paxos_replica *paxos, sk_paxos_job *job, sk_command_context context,
                        sk_register_value *working)
{
    sk_buffer *replies = &paxos->replies;
    uint64_t work_max = paxos->machine->work + BATCH_WORK_MAX;
    const sk_paxos_request *request = job->first;
    for (uint32_t i = 0; i < job->batch; i++, request = request->next) {
        size_t at = replies->size;
        sk_write_u32(replies, 0);
        context.seed = request->seed;
        context.resp = request->resp;
        context.level = request->level;
        paxos->ops->run(paxos->machine, &context, job->key, sk_slice_make(request->command, request->size), working,
                        replies);
        sk_put_u32(replies->data + at, (uint32_t)(replies->size - at - sizeof(uint32_t)));
        bool full = replies->size >= BATCH_REPLY_BYTES || paxos->machine->work >= work_max;
        if (!job->attempts && full) job->batch = i + 1; // the first attempt fixes it
    }
    sk_paxos_attempt *attempt = sk_alloc(sizeof *attempt + replies->size);
    *attempt = (sk_paxos_attempt){.next = job->attempts, .id = job->nonce, .size = replies->size};
    memcpy(attempt->replies, replies->data, replies->size);
    job->proposed = job->attempts = attempt;
    sk_buffer_reset(replies, REPLIES_KEPT);
}

// Names this attempt as our newest, and drops nodes that have left.
static sk_slice add_author(sk_paxos_replica *paxos, sk_slice authors, uint64_t attempt)
{
    sk_buffer *out = &paxos->scratch;
    sk_buffer_clear(out);
    sk_write_u8(out, (uint8_t)paxos->self);
    sk_write_u64(out, attempt);
    for (size_t at = 0; at < authors.size; at += SK_PAXOS_AUTHOR_SIZE) {
        sk_node_id node = authors.data[at];
        if (node != paxos->self && sk_paxos_config_node(&paxos->state.config, node))
            sk_buffer_append(out, authors.data + at, SK_PAXOS_AUTHOR_SIZE);
    }
    return sk_buffer_slice(out);
}

void sk_paxos_batch_run(sk_paxos_replica *paxos, sk_paxos_job *job, uint64_t age_ms)
{
    sk_paxos_value value = sk_paxos_job_value(job);
    sk_command_context context = context_of(paxos, &value.timer, age_ms);
    sk_register_value *working = &(sk_register_value){.bytes = job->value};
    working->deadline_ms = value.timer.id ? value.timer.clock_ms + value.timer.due_ms : 0;
    if (value.timer.id && age_ms >= value.timer.due_ms)
        paxos->ops->run(paxos->machine, &context, job->key, (sk_slice){0}, working, NULL);
    if (job->batch) add_attempt(paxos, job, context, working);
    if (working->behind) paxos->ops->run(paxos->machine, &context, job->key, (sk_slice){0}, working, NULL);

    // The timer runs on unless a deadline was set, so writes do not postpone expiry.
    if (working->deadline_set || !value.timer.id)
        value.timer = (sk_paxos_timer){.id = job->nonce, .clock_ms = context.clock_ms, .wall_ms = paxos->agreed_ms};
    else if (!value.timer.wall_ms && paxos->agreed_ms > age_ms) value.timer.wall_ms = paxos->agreed_ms - age_ms;
    value.timer.due_ms = working->deadline_ms > value.timer.clock_ms ? working->deadline_ms - value.timer.clock_ms : 0;
    if (!working->deadline_ms) value.timer = (sk_paxos_timer){0};
    sk_slice authors = add_author(paxos, value.authors, job->nonce);
    sk_buffer_clear(&job->authors);
    sk_buffer_append_slice(&job->authors, authors);
    job->timer = value.timer;
    job->value = working->bytes;
}

void sk_paxos_batch_answer(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    SK_ASSERT(!job->batch == !job->proposed);
    size_t at = 0;
    for (uint32_t i = 0; i < job->batch; i++) {
        const uint8_t *reply = job->proposed->replies + at;
        size_t size = sk_get_u32(reply);
        at += sizeof(uint32_t) + size;
        SK_ASSERT(at <= job->proposed->size);
        sk_effect *effect = sk_effects_add(paxos->out, SK_EFFECT_ANSWER);
        effect->answer.request = job->first->id;
        effect->answer.reply = sk_arena_copy(&paxos->out->arena, sk_slice_make(reply + sizeof(uint32_t), size));
        sk_paxos_job_pop(&paxos->jobs, job);
    }
    sk_paxos_job_end_batch(job);
}

void sk_paxos_refuse(sk_paxos_replica *paxos, uint64_t request, int why)
{
    sk_effect *effect = sk_effects_add(paxos->out, SK_EFFECT_REFUSE);
    effect->refuse.request = request;
    effect->refuse.why = why;
}

bool sk_paxos_batch_expire(sk_paxos_replica *paxos, sk_paxos_job *job, sk_ns now)
{
    const sk_paxos_request *last = job->first;
    for (uint32_t i = 1; i < job->batch; i++) last = last->next;
    if (!last || last->deadline > now) return false;
    for (uint32_t i = 0; job->first && (i < job->batch || job->first->deadline <= now); i++) {
        sk_paxos_refuse(paxos, job->first->id, SK_EUNKNOWN);
        sk_paxos_job_pop(&paxos->jobs, job);
    }
    sk_paxos_job_end_batch(job);
    return true;
}

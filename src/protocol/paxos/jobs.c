#include "protocol/paxos/jobs.h"

#include "base/alloc.h"
#include "base/assert.h"

enum { BUCKETS_MIN = 16, VALUE_KEPT = 4096 };

static sk_paxos_job **bucket_of(const sk_paxos_jobs *jobs, uint64_t hash)
{
    return &jobs->buckets[hash & (jobs->bucket_count - 1)];
}

static void insert(sk_paxos_jobs *jobs, sk_paxos_job *job)
{
    job->next = *bucket_of(jobs, job->hash);
    *bucket_of(jobs, job->hash) = job;
}

static void resize(sk_paxos_jobs *jobs, size_t bucket_count)
{
    sk_free(jobs->buckets);
    jobs->buckets = sk_alloc_zeroed(bucket_count * sizeof *jobs->buckets);
    jobs->bucket_count = bucket_count;
    for (sk_list *at = jobs->all.next; at != &jobs->all; at = at->next)
        insert(jobs, SK_CONTAINER(at, sk_paxos_job, link));
}

void sk_paxos_jobs_init(sk_paxos_jobs *jobs, sk_hash_key secret)
{
    *jobs = (sk_paxos_jobs){.secret = secret, .wake = SK_NEVER};
    sk_list_init(&jobs->all);
    sk_list_init(&jobs->ready);
    sk_list_init(&jobs->deferred);
    resize(jobs, BUCKETS_MIN);
}

void sk_paxos_jobs_deinit(sk_paxos_jobs *jobs)
{
    while (jobs->count) sk_paxos_job_close(jobs, SK_CONTAINER(jobs->all.next, sk_paxos_job, link));
    SK_ASSERT(!jobs->requests && !jobs->chores && !jobs->bytes && !jobs->accept_bytes);
    sk_free(jobs->buckets);
}

sk_paxos_job *sk_paxos_job_find(const sk_paxos_jobs *jobs, sk_slice key)
{
    if (!jobs->count) return NULL;
    uint64_t hash = sk_siphash(jobs->secret, key.data, key.size);
    sk_paxos_job *job = *bucket_of(jobs, hash);
    while (job && (job->hash != hash || !sk_slice_equal(job->key, key))) job = job->next;
    return job;
}

sk_paxos_job *sk_paxos_job_open(sk_paxos_jobs *jobs, sk_slice key, bool chore)
{
    if (jobs->count == jobs->bucket_count) resize(jobs, 2 * jobs->bucket_count);
    sk_paxos_job *job = sk_alloc(sizeof *job + key.size);
    if (key.size) memcpy(job + 1, key.data, key.size);
    *job = (sk_paxos_job){.hash = sk_siphash(jobs->secret, key.data, key.size),
                          .key = sk_slice_make(job + 1, key.size),
                          .chore = chore,
                          .wake = SK_NEVER};
    insert(jobs, job);
    sk_list_init(&job->deferred);
    sk_list_push_back(&jobs->all, &job->link);
    sk_list_push_back(&jobs->ready, &job->ready);
    jobs->count++;
    jobs->chores += chore;
    return job;
}

void sk_paxos_job_count_bytes(sk_paxos_jobs *jobs, sk_paxos_job *job)
{
    jobs->bytes -= job->bytes;
    jobs->accept_bytes -= job->accept_bytes;
    size_t size = job->value.size + job->authors.size + (job->proposed ? job->proposed->size : 0);
    job->bytes = job->phase == SK_PAXOS_WAITING ? 0 : size;
    job->accept_bytes = job->phase == SK_PAXOS_ACCEPTING ? job->bytes : 0;
    jobs->bytes += job->bytes;
    jobs->accept_bytes += job->accept_bytes;
}

static void end_phase(sk_paxos_jobs *jobs, sk_paxos_job *job)
{
    job->phase = SK_PAXOS_WAITING;
    job->wake = SK_NEVER;
    sk_list_remove(&job->deferred);
    sk_paxos_job_count_bytes(jobs, job);
    sk_buffer_reset(&job->value, VALUE_KEPT);
    while (job->ages) {
        sk_paxos_age *age = job->ages;
        job->ages = age->next;
        sk_free(age);
    }
}

void sk_paxos_job_close(sk_paxos_jobs *jobs, sk_paxos_job *job)
{
    while (job->first) sk_paxos_job_pop(jobs, job);
    sk_paxos_job_end_batch(job);
    end_phase(jobs, job);
    sk_paxos_job **at = bucket_of(jobs, job->hash);
    while (*at != job) at = &(*at)->next;
    *at = job->next;
    sk_list_remove(&job->link);
    sk_list_remove(&job->ready);
    jobs->chores -= job->chore;
    if (!--jobs->count) jobs->wake = SK_NEVER;
    sk_buffer_deinit(&job->authors);
    sk_buffer_deinit(&job->value);
    sk_free(job);
}

void sk_paxos_job_make_ready(sk_paxos_jobs *jobs, sk_paxos_job *job)
{
    end_phase(jobs, job);
    if (sk_list_empty(&job->ready)) sk_list_push_back(&jobs->ready, &job->ready);
}

void sk_paxos_job_wake_at(sk_paxos_jobs *jobs, sk_paxos_job *job, sk_ns at)
{
    job->wake = at;
    if (at < jobs->wake) jobs->wake = at;
}

void sk_paxos_job_push(sk_paxos_jobs *jobs, sk_paxos_job *job, const sk_event *submit, bool writes)
{
    sk_slice command = submit->submit.command;
    sk_paxos_request *request = sk_alloc(sizeof *request + command.size);
    *request = (sk_paxos_request){.id = submit->submit.request,
                                  .seed = submit->submit.seed,
                                  .deadline = submit->submit.deadline,
                                  .resp = submit->submit.resp,
                                  .level = submit->submit.level,
                                  .writes = writes,
                                  .size = command.size};
    memcpy(request->command, command.data, command.size);
    if (job->first) job->last->next = request;
    else job->first = request;
    job->last = request;
    jobs->requests++;
}

void sk_paxos_job_pop(sk_paxos_jobs *jobs, sk_paxos_job *job)
{
    sk_paxos_request *request = job->first;
    SK_ASSERT(request && jobs->requests);
    job->first = request->next;
    jobs->requests--;
    sk_free(request);
}

void sk_paxos_job_end_batch(sk_paxos_job *job)
{
    while (job->attempts) {
        sk_paxos_attempt *attempt = job->attempts;
        job->attempts = attempt->next;
        sk_free(attempt);
    }
    job->proposed = NULL;
    job->batch = job->losses = job->yields = 0;
    job->must_prepare = false;
}

void sk_paxos_job_set_value(sk_paxos_job *job, const sk_ballot *ballot, const sk_paxos_value *value)
{
    job->newest = *ballot;
    job->votes = 0;
    job->timer = value->timer;
    sk_buffer_clear(&job->authors);
    sk_buffer_append_slice(&job->authors, value->authors);
    sk_buffer_clear(&job->value);
    sk_buffer_append_slice(&job->value, value->bytes);
}

sk_paxos_value sk_paxos_job_value(const sk_paxos_job *job)
{
    return (sk_paxos_value){
        .timer = job->timer, .authors = sk_buffer_slice(&job->authors), .bytes = sk_buffer_slice(&job->value)};
}

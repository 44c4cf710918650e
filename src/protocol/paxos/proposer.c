// The proposer.
//
//               +--> READING ----> REPAIRING --+
//               |       +----------------------+
//     WAITING --+--> PREPARING --> ACCEPTING --+--> answered
//               +-- we wrote last -----^
//
// A job that is refused goes back to WAITING. Silence only makes it repeat its request.
//
// A few bytes of request can mean a large value and much work. So jobs begin, and run their batches, only while there
// is room. To the protocol a deferred job looks like one whose last reply is late.
#include "protocol/paxos/replica.h"

#include "base/alloc.h"
#include "base/assert.h"

enum { READ_TRIES = 3, YIELDS_MAX = 3, CHORE_RESENDS_MAX = 3, DOUBLINGS_MAX = 3, LOSSES_COUNTED = 8 };
enum { TICK_WORK_MAX = 8192 }; // units (machine.h)

static const sk_ns chore_lag_max = 30 * SK_S; // bounds how long a chore keeps its place

// Time enough for another proposer to get from its prepare to its accept.
static sk_ns patience(const sk_paxos_replica *paxos)
{
    return sk_paxos_earlier(2 * SK_MS + 2 * sk_paxos_round_trip(paxos), paxos->timing.election_min);
}

// ---- Room ----

enum { WINDOW_BYTES = 2 * 1024 * 1024 };

// A tick has one budget, and the replies between two ticks have another.
static bool has_time(const sk_paxos_replica *paxos)
{
    return paxos->machine->work - paxos->jobs.work_from < TICK_WORK_MAX;
}

// Only accepts count here, since they end without needing room again. True: a tick will resume the job.
static bool defers(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    sk_paxos_jobs *jobs = &paxos->jobs;
    if (has_time(paxos) && jobs->accept_bytes < WINDOW_BYTES) return false;
    if (sk_list_empty(&job->deferred)) sk_list_push_back(&jobs->deferred, &job->deferred);
    return true;
}

bool sk_paxos_proposer_can_go_on(const sk_paxos_replica *paxos)
{
    const sk_paxos_jobs *jobs = &paxos->jobs;
    if (!sk_list_empty(&jobs->deferred)) return jobs->accept_bytes < WINDOW_BYTES;
    return !sk_list_empty(&jobs->ready) && jobs->bytes < WINDOW_BYTES;
}

// ---- Sending ----

static void broadcast(sk_paxos_replica *paxos, const sk_paxos_item *request)
{
    paxos->peers[0]->stamp = paxos->now / SK_US;
    sk_paxos_serve(paxos, paxos->peers[0], request);
    sk_paxos_queue_request(paxos, request);
}

// Only if our acceptor holds the value before, as the others then probably do. So an accept that is repeated is whole.
static void add_patch(sk_paxos_replica *paxos, const sk_paxos_job *job, sk_paxos_item *accept)
{
    if (!job->first || job->first->level < SK_LEVEL_3 || accept->value.bytes.size < SK_PATCHED_SIZE_MIN) return;
    sk_paxos_register own = sk_paxos_load(paxos, job->key);
    if (!sk_ballot_equal(&own.accepted, &job->before)) return;
    if (!sk_patch_make(own.value.bytes, accept->value.bytes, &paxos->patch)) return;
#ifdef SK_VERIFY
    bool applies = sk_patch_apply(own.value.bytes, sk_buffer_slice(&paxos->patch), &paxos->patched);
    SK_ASSERT(applies && sk_slice_equal(sk_buffer_slice(&paxos->patched), accept->value.bytes));
#endif
    accept->known = job->before;
    accept->patch = sk_buffer_slice(&paxos->patch);
}

static void send_request(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    SK_ASSERT(job->phase != SK_PAXOS_WAITING);
    sk_paxos_item request = {.verb = SK_PAXOS_READ, .key = job->key, .nonce = job->nonce, .known = job->newest};
    if (job->phase == SK_PAXOS_PREPARING) {
        request.verb = SK_PAXOS_PREPARE;
        request.ballot = job->ballot;
    } else if (job->phase != SK_PAXOS_READING) {
        request.verb = SK_PAXOS_ACCEPT;
        request.ballot = job->newest;
        request.has_value = true;
        request.value = sk_paxos_job_value(job);
        if (job->phase == SK_PAXOS_ACCEPTING) add_patch(paxos, job, &request);
    }
    sk_paxos_job_count_bytes(&paxos->jobs, job);
    broadcast(paxos, &request);
    sk_ns pause = paxos->timing.heartbeat_active + patience(paxos);
    sk_paxos_job_wake_at(&paxos->jobs, job, paxos->now + (pause << sk_paxos_earlier(job->resends, DOUBLINGS_MAX)));
}

static void enter(sk_paxos_replica *paxos, sk_paxos_job *job, enum sk_paxos_phase phase)
{
    sk_list_remove(&job->deferred);
    job->phase = phase;
    job->nonce = ++paxos->nonce;
    job->resends = 0;
    job->refusals = job->signatures = 0;
}

// ---- Ends of a phase ----

static void go_on(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    if (job->first) sk_paxos_job_make_ready(&paxos->jobs, job);
    else sk_paxos_job_close(&paxos->jobs, job);
}

// The random pause separates proposers that cannot hear each other. The winner's accept ends it early.
static void lose(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    bool read = job->phase == SK_PAXOS_REPAIRING, pauses = job->first && job->losses && !read;
    if (!job->first)
        sk_paxos_note_silence(paxos, job->phase == SK_PAXOS_PREPARING ? job->heard : job->votes, job->prepared);
    if (job->losses < LOSSES_COUNTED) job->losses++;
    job->must_prepare = !read || job->losses >= READ_TRIES;
    go_on(paxos, job);
    if (!pauses) return;
    sk_list_remove(&job->ready);
    sk_paxos_job_wake_at(&paxos->jobs, job, paxos->now + 1 + sk_prng_below(&paxos->prng, 2 * patience(paxos)));
}

// Sends the accept that follows `after`. If the value already contains an attempt of this batch, that one stands (P10).
static void propose(sk_paxos_replica *paxos, sk_paxos_job *job, sk_ballot after, uint64_t age_ms)
{
    SK_ASSERT(sk_paxos_is_ours(paxos, &after));
    enter(paxos, job, SK_PAXOS_ACCEPTING);
    if (job->attempts) {
        sk_paxos_value value = sk_paxos_job_value(job);
        uint64_t contained = sk_paxos_value_attempt(&value, paxos->self);
        job->proposed = job->attempts;
        while (job->proposed && job->proposed->id != contained) job->proposed = job->proposed->next;
    } else {
        sk_paxos_batch_take(job);
    }
    if (!job->proposed) sk_paxos_batch_run(paxos, job, age_ms);
    job->before = job->newest;
    job->newest = after;
    job->newest.step++;
    job->votes = 0;
    send_request(paxos, job);
}

// The promises have aged on their way. A batch that sets a deadline starts the timer again from this age, so for the
// value's other deadlines that time would be lost at every such write. The best count that we know makes up for it, by
// no more than the prepare has taken, and ends nothing.
static uint64_t age_after_promises(const sk_paxos_replica *paxos, const sk_paxos_job *job, const sk_paxos_register *own)
{
    sk_paxos_timer timer = sk_paxos_job_value(job).timer;
    uint64_t agreed_ms = sk_paxos_batch_age_ms(paxos, job);
    if (agreed_ms >= timer.due_ms) return agreed_ms;
    uint64_t best_ms = own->value.timer.id == timer.id ? sk_paxos_age_ms(paxos, own) : 0;
    for (const sk_paxos_age *age = job->ages; age; age = age->next) {
        uint64_t now_ms = age->age_ms + (paxos->now - age->heard) / SK_MS;
        if (age->timer == timer.id && now_ms > best_ms) best_ms = now_ms;
    }
    uint64_t most_ms = sk_paxos_earlier(agreed_ms + (paxos->now - job->prepared) / SK_MS + 1, timer.due_ms - 1);
    return best_ms > agreed_ms ? sk_paxos_earlier(best_ms, most_ms) : agreed_ms;
}

static void after_promise(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    if (!sk_paxos_is_quorum(&paxos->state.config, job->heard) || defers(paxos, job)) return;
    sk_paxos_register own = sk_paxos_load(paxos, job->key);
    if (sk_ballot_equal(&own.promised, &job->ballot))
        propose(paxos, job, job->ballot, age_after_promises(paxos, job, &own));
    else lose(paxos, job);
}

// Our own vote is needed too, so that a node's disk has every write that it answered. SPACE DROP relies on that.
static void after_accepted(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    const sk_paxos_config *config = &paxos->state.config;
    if (!sk_paxos_is_quorum(config, job->votes) || !(job->votes & paxos->own)) return;
    sk_paxos_set everybody = sk_paxos_everybody(config);
    if (!job->first && !config->joint && job->signatures == job->votes && sk_paxos_reachable(paxos) == everybody) {
        if (job->signatures != everybody) return;
        broadcast(paxos, &(sk_paxos_item){.verb = SK_PAXOS_FORGET, .key = job->key, .ballot = job->newest});
    }
    sk_paxos_batch_answer(paxos, job);
    go_on(paxos, job);
}

// A read may return a value only when a quorum has voted for exactly its ballot (P05). Votes of an earlier epoch prove
// nothing, since its quorums were different. And a key is absent only when its expiry has been written.
static void after_read(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    const sk_paxos_config *config = &paxos->state.config;
    if (!sk_paxos_is_quorum(config, job->heard) || defers(paxos, job)) return;
    sk_paxos_timer timer = sk_paxos_job_value(job).timer;
    uint64_t age_ms = sk_paxos_batch_age_ms(paxos, job);
    bool outdated = job->newest.epoch && job->newest.epoch != config->epoch;
    if (outdated || (timer.id && age_ms >= timer.due_ms)) {
        job->must_prepare = true;
        go_on(paxos, job);
    } else if (sk_paxos_is_quorum(config, job->votes)) {
        sk_paxos_batch_run(paxos, job, age_ms);
        sk_paxos_batch_answer(paxos, job);
        go_on(paxos, job);
    } else if (job->phase == SK_PAXOS_READING) {
        enter(paxos, job, SK_PAXOS_REPAIRING);
        send_request(paxos, job);
    }
}

// ---- Replies ----

static void on_holds(sk_paxos_replica *paxos, sk_paxos_job *job, sk_paxos_set from, const sk_paxos_item *reply)
{
    if (job->heard & from) return;
    if (sk_ballot_less(&job->newest, &reply->ballot)) { // P04
        if (!reply->has_value) return;
        sk_paxos_job_set_value(job, &reply->ballot, &reply->value);
    }
    job->heard |= from;
    if (reply->voted && sk_ballot_equal(&job->newest, &reply->ballot)) job->votes |= from;
    if (reply->timer) {
        sk_paxos_age *age = sk_alloc(sizeof *age);
        *age = (sk_paxos_age){
            .next = job->ages, .acceptor = from, .timer = reply->timer, .age_ms = reply->age_ms, .heard = paxos->now};
        job->ages = age;
    }
    if (job->phase == SK_PAXOS_READING) after_read(paxos, job);
    else after_promise(paxos, job);
}

static void on_accepted(sk_paxos_replica *paxos, sk_paxos_job *job, sk_paxos_set from, const sk_paxos_item *reply)
{
    job->votes |= from;
    if (reply->signs) job->signatures |= from;
    if (job->phase == SK_PAXOS_REPAIRING) after_read(paxos, job);
    else after_accepted(paxos, job);
}

// The others may still make a quorum, but one of them may be dead: do not wait long.
static void on_refused(sk_paxos_replica *paxos, sk_paxos_job *job, sk_paxos_set from)
{
    job->refusals |= from;
    if (!sk_paxos_is_quorum(&paxos->state.config, sk_paxos_reachable(paxos) & ~job->refusals)) lose(paxos, job);
    else sk_paxos_job_wake_at(&paxos->jobs, job, sk_paxos_earlier(job->wake, paxos->now + patience(paxos)));
}

void sk_paxos_on_reply(sk_paxos_replica *paxos, sk_paxos_set from, const sk_paxos_item *reply)
{
    if (reply->verb == SK_PAXOS_REFUSED) sk_paxos_adopt_floor(paxos, reply);
    sk_paxos_job *job = sk_paxos_job_find(&paxos->jobs, reply->key);
    if (!job || job->phase == SK_PAXOS_WAITING || job->nonce != reply->nonce) return;
    bool asking = job->phase == SK_PAXOS_READING || job->phase == SK_PAXOS_PREPARING;
    if (reply->verb == SK_PAXOS_HOLDS && asking) on_holds(paxos, job, from, reply);
    else if (reply->verb == SK_PAXOS_ACCEPTED && !asking) on_accepted(paxos, job, from, reply);
    else if (reply->verb == SK_PAXOS_REFUSED) on_refused(paxos, job, from);
}

// ---- Beginning ----

// Lets a proposer that has prepared finish, instead of outbidding it at once (P10). True: the job waits.
static bool yields(sk_paxos_replica *paxos, sk_paxos_job *job, const sk_paxos_register *own)
{
    if (own->promised.step || own->promised.node == paxos->self || job->yields == YIELDS_MAX) return false;
    const sk_paxos_peer *rival = sk_paxos_peer_find(paxos, own->promised.node);
    if (!rival || !rival->linked || paxos->now >= own->changed + patience(paxos)) return false;
    job->yields++;
    sk_paxos_job_wake_at(&paxos->jobs, job, own->changed + patience(paxos));
    return true;
}

// Of proposers that begin together, the one that has waited longest bids highest.
static void prepare(sk_paxos_replica *paxos, sk_paxos_job *job, const sk_paxos_register *own)
{
    if (own->promised.round > paxos->round) paxos->round = own->promised.round;
    paxos->round += (uint64_t)1 << (2 * job->losses + job->yields);
    job->yields = 0;
    job->ballot = (sk_ballot){
        .epoch = paxos->state.config.epoch, .round = paxos->round, .node = paxos->self, .boot = paxos->boot};
    job->prepared = paxos->now;
    enter(paxos, job, SK_PAXOS_PREPARING);
    send_request(paxos, job);
}

// Our last accept is the newest thing that our acceptor knows, so the promises behind it probably still stand. Expiry
// needs the others' clocks, though.
static bool may_skip_prepare(const sk_paxos_replica *paxos, const sk_paxos_register *own)
{
    if (own->value.timer.id && sk_paxos_age_ms(paxos, own) >= own->value.timer.due_ms) return false;
    return sk_paxos_is_ours(paxos, &own->accepted) && sk_ballot_equal(&own->accepted, &own->promised);
}

static void begin(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    SK_ASSERT(job->phase == SK_PAXOS_WAITING && paxos->own);
    sk_paxos_register own = sk_paxos_load(paxos, job->key);
    sk_paxos_job_set_value(job, &own.accepted, &own.value);
    job->heard = 0;
    // A chore always prepares: it needs everybody, and an acceptor may have refused our accepts unnoticed.
    bool fresh = job->first && !job->must_prepare && !job->attempts;
    if (fresh && !sk_paxos_batch_writes(job)) {
        sk_paxos_batch_take(job);
        enter(paxos, job, SK_PAXOS_READING);
        send_request(paxos, job);
    } else if (fresh && may_skip_prepare(paxos, &own)) {
        propose(paxos, job, own.accepted, sk_paxos_age_ms(paxos, &own));
    } else if (!yields(paxos, job, &own)) {
        prepare(paxos, job, &own);
    }
}

void sk_paxos_submit(sk_paxos_replica *paxos, const sk_event *event)
{
    sk_slice key;
    bool writes;
    const char *error = paxos->ops->admit(paxos->machine, event->submit.command, &key, &writes);
    if (error) {
        sk_effect *effect = sk_effects_add(paxos->out, SK_EFFECT_ANSWER);
        effect->answer.request = event->submit.request;
        effect->answer.reply = sk_slice_text(error);
    } else if (!paxos->own || paxos->disk_behind || paxos->jobs.requests >= paxos->limits.pending_max) {
        sk_paxos_refuse(paxos, event->submit.request, SK_EBUSY);
    } else {
        sk_paxos_job *job = sk_paxos_job_find(&paxos->jobs, key);
        if (!job) job = sk_paxos_job_open(&paxos->jobs, key, false);
        else if (!job->first) sk_paxos_job_make_ready(&paxos->jobs, job); // a chore waits for the slowest node
        sk_paxos_job_push(&paxos->jobs, job, event, writes);
    }
}

// ---- Time ----

// A chore takes two round trips, and they vary. It does not wait for a peer that is known to hang, because other keys
// need its place.
static bool gives_up(const sk_paxos_replica *paxos, const sk_paxos_job *job)
{
    if (job->first || job->resends <= CHORE_RESENDS_MAX) return false;
    return paxos->now >= job->prepared + 6 * sk_paxos_earlier(sk_paxos_lag(paxos, false), chore_lag_max);
}

static void on_wake(sk_paxos_replica *paxos, sk_paxos_job *job)
{
    job->resends++;
    if (sk_paxos_batch_expire(paxos, job, paxos->now) || job->phase == SK_PAXOS_WAITING) go_on(paxos, job);
    else if (job->refusals || gives_up(paxos, job)) lose(paxos, job);
    else send_request(paxos, job);
}

static void run_next(sk_paxos_replica *paxos)
{
    sk_paxos_jobs *jobs = &paxos->jobs;
    sk_paxos_job *job = sk_list_empty(&jobs->deferred) ? SK_CONTAINER(jobs->ready.next, sk_paxos_job, ready)
                                                       : SK_CONTAINER(jobs->deferred.next, sk_paxos_job, deferred);
    SK_ASSERT(job->phase != SK_PAXOS_ACCEPTING);
    sk_list_remove(&job->ready);
    sk_list_remove(&job->deferred);
    if (sk_paxos_batch_expire(paxos, job, paxos->now)) go_on(paxos, job);
    else if (job->phase == SK_PAXOS_WAITING) begin(paxos, job);
    else if (job->phase == SK_PAXOS_PREPARING) after_promise(paxos, job);
    else after_read(paxos, job);
}

void sk_paxos_proposer_tick(sk_paxos_replica *paxos)
{
    sk_paxos_jobs *jobs = &paxos->jobs;
    if (jobs->wake <= paxos->now) {
        jobs->wake = SK_NEVER;
        for (sk_list *at = jobs->all.next; at != &jobs->all;) {
            sk_paxos_job *job = SK_CONTAINER(at, sk_paxos_job, link);
            at = at->next;
            if (job->wake <= paxos->now) on_wake(paxos, job);
            else sk_paxos_job_wake_at(jobs, job, job->wake);
        }
    }
    jobs->work_from = paxos->machine->work;
    while (has_time(paxos) && sk_paxos_proposer_can_go_on(paxos)) run_next(paxos);
    jobs->work_from = paxos->machine->work;
}

// A new peer gets the open requests at once, and no job waits for a peer that is gone.
void sk_paxos_proposer_peers_changed(sk_paxos_replica *paxos, bool gained)
{
    for (sk_list *at = paxos->jobs.all.next; at != &paxos->jobs.all; at = at->next) {
        sk_paxos_job *job = SK_CONTAINER(at, sk_paxos_job, link);
        if (gained || job->refusals || job->phase == SK_PAXOS_WAITING)
            sk_paxos_job_wake_at(&paxos->jobs, job, paxos->now);
    }
}

// No answer and no promise carries over (P09).
void sk_paxos_proposer_new_epoch(sk_paxos_replica *paxos)
{
    for (sk_list *at = paxos->jobs.all.next; at != &paxos->jobs.all;) {
        sk_paxos_job *job = SK_CONTAINER(at, sk_paxos_job, link);
        at = at->next;
        if (!paxos->own) sk_paxos_batch_expire(paxos, job, SK_NEVER);
        go_on(paxos, job);
    }
}

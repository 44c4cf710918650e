#include "node/commit/locked.h"

#include "node/space/rights.h"
#include "redis/commit/footprint.h"
#include "redis/commit/step.h"

enum { CLAIM_AFTER_MS = 10, CLAIM_MS_MAX = 1000, CLAIM_BYTES_MAX = 16 * 1024 };

// Writes an EXISTS for each key, or nothing if the whole space must be claimed.
static void write_keys(sk_slice request, sk_buffer *out)
{
    sk_footprint footprint;
    sk_footprint_begin(&footprint, request);
    sk_slice argv[2] = {sk_slice_text("exists")};
    while (out->size <= CLAIM_BYTES_MAX && sk_footprint_next(&footprint, &argv[1])) sk_transaction_add(out, 2, argv);
    if (footprint.unnamed || footprint.fenced || footprint.script || out->size > CLAIM_BYTES_MAX) sk_buffer_clear(out);
    sk_footprint_end(&footprint);
}

// Nobody ends this claim, so it lasts only for about two more tries.
static void claim(sk_space *space, const sk_task *task)
{
    sk_client *client = task->client;
    sk_ns now = space->env->now, since = sk_client_slot(client, task->slot)->since;
    uint64_t lease_ms = 2 + 2 * (now - (client->retried_at > since ? client->retried_at : since)) / SK_MS;
    client->retried_at = now;
    if (now - since < CLAIM_AFTER_MS * SK_MS || space->kind->votes_by_key) return;
    sk_buffer keys = {0}, bytes = {0};
    write_keys(task->command, &keys);
    sk_commit_step_write(&bytes, &(sk_commit_step){.kind = SK_STEP_CLAIM,
                                                   .id = sk_commit_id_make(0, space->env->identity.node, 0, client->id),
                                                   .age_ms = (now - since) / SK_MS,
                                                   .lease_ms = lease_ms < CLAIM_MS_MAX ? lease_ms : CLAIM_MS_MAX,
                                                   .commands = sk_buffer_slice(&keys)});
    sk_engine_submit_encoded(sk_engine_of(space), NULL, 0, 2, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&keys);
    sk_buffer_deinit(&bytes);
}

static void resend(sk_space *space, const sk_parked *one)
{
    const sk_task *task = &one->task;
    sk_client *client = task->client;
    if (task->slot == client->slot_first && !one->gave_way) claim(space, task);
    if (sk_is_transaction(task->command)) {
        sk_engine_submit_encoded(sk_engine_of(space), client, task->slot, task->resp, task->command);
        return;
    }
    // A read that was sent behind writes must see them.
    enum sk_reads_mode mode = client->ordered ? SK_READS_LINEARIZABLE : client->read_mode;
    sk_request_read read;
    sk_request_read_begin(&read, task->command);
    if (one->ordered) sk_engine_submit_request(sk_engine_of(space), client, task->slot, &read.request);
    else sk_pending_read(&sk_engine_of(space)->pending, mode, client, task->slot, read.request.argc, read.argv);
    sk_request_read_end(&read);
}

// The requests of a connection behind its oldest one.
enum later_requests { ALL_WAIT, ONE_IS_UNDER_WAY, ONE_HAS_RUN };

static enum later_requests later_requests_of(const sk_client *client)
{
    for (size_t i = 1; i < client->slots.count; i++) {
        const sk_reply_slot *slot = sk_client_slot(client, client->slot_first + i);
        if (!slot->locked && slot->command) return slot->done ? ONE_HAS_RUN : ONE_IS_UNDER_WAY;
    }
    return ALL_WAIT;
}

// A retry carries the present versions of the catalogue and the users, so it must pass their checks again.
static void retry(const sk_spaces *spaces, const sk_parked *one, bool overtaken)
{
    const sk_task *task = &one->task;
    const sk_env *env = task->client->env;
    sk_space *space = sk_spaces_find(spaces, task->space);
    sk_buffer refusal = {0};
    sk_client_slot(task->client, task->slot)->locked = false;
    if (!space || space->closing || task->routing != sk_space_routing(space))
        sk_buffer_append_text(&refusal, SK_REPLY_SPACES_CHANGING);
    else if (overtaken || task->deadline <= env->now || sk_proposals_full(&sk_engine_of(space)->pending.proposals))
        sk_buffer_append_text(&refusal, one->gave_way ? SK_REPLY_GAVE_WAY : SK_REPLY_LOCKED);
    else if (!sk_space_doubts(space, task->caller) ||
             sk_space_allows(space, task->caller, env->identity.node, task->command, &refusal))
        resend(space, one);
    if (refusal.size) sk_client_answer(task->client, task->slot, sk_buffer_slice(&refusal));
    sk_buffer_deinit(&refusal);
}

static sk_ns due_at(const sk_parked *one)
{
    const sk_client *client = one->task.client;
    if (one->task.slot != client->slot_first) return SK_NEVER;
    if (later_requests_of(client) == ONE_IS_UNDER_WAY) return one->task.deadline;
    return sk_earlier(one->retry_at, one->task.deadline);
}

void sk_locked_turn(sk_parking *parking, const sk_spaces *spaces)
{
    uint64_t reader = 0, next_read = 0; // a run of reads of one client is retried together
    for (sk_list *at = parking->locked.next; at != &parking->locked;) {
        sk_parked *one = SK_CONTAINER(at, sk_parked, link);
        const sk_client *client = one->task.client;
        at = at->next;
        bool follows = next_read && !one->ordered && client->id == reader && one->task.slot == next_read;
        if (!follows && due_at(one) > client->env->now) continue;
        bool overtaken = !follows && later_requests_of(client) != ALL_WAIT;
        reader = client->id;
        next_read = one->ordered || overtaken ? 0 : one->task.slot + 1;
        retry(spaces, one, overtaken);
        sk_parked_free(one);
    }
}

sk_ns sk_locked_deadline(const sk_parking *parking)
{
    sk_ns at = SK_NEVER;
    for (const sk_list *link = parking->locked.next; link != &parking->locked; link = link->next)
        at = sk_earlier(at, due_at(SK_CONTAINER(link, sk_parked, link)));
    return at;
}

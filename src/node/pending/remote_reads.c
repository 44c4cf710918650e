#include "node/pending/remote_reads.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/catalogue/internal_reply.h"
#include "node/space/rights.h"
#include "redis/commit/step.h"

enum { SLICE_BUDGET = 1000 };

static const sk_ns lease_again = 300 * SK_MS; // its holder cannot wait long for a frame that was lost

static const char no_answer[] =
    "-CLUSTERDOWN this node has no copy of the space, and its primary did not answer within request-timeout\r\n";
static const char no_leader[] = "-CLUSTERDOWN no leader answered within request-timeout: try again, or elsewhere\r\n";
static const char use_log[] = "?";
static const char too_large[] =
    "-ERR the reply is too large to pass between nodes: ask for less, or ask a node that has a copy\r\n";

typedef struct asked_read {
    sk_list link;
    sk_task task;
    uint64_t number;
    sk_node_id leader; // who was asked last
    sk_ns again_at;
    bool is_lease;
} asked_read;

typedef struct served_read {
    sk_list link;
    sk_future future; // its buffer collects the reply
    sk_task task;
    sk_node_id origin;
    uint64_t life, number;
    sk_machine_job *job;
} served_read;

void sk_remote_reads_init(sk_remote_reads *remote, sk_reads *reads, sk_proposals *proposals)
{
    *remote = (sk_remote_reads){.reads = reads, .proposals = proposals};
    sk_leases_init(&remote->leases, reads->space);
    sk_list_init(&remote->asked);
    sk_list_init(&remote->served);
    sk_list_init(&remote->confirmed);
}

static void free_asked(asked_read *read)
{
    sk_list_remove(&read->link);
    sk_task_free(&read->task);
    sk_free(read);
}

static void free_served(sk_remote_reads *remote, served_read *read)
{
    remote->served_bytes -= sizeof *read + read->task.command.size;
    if (read->job) read->job->ops->close(read->job);
    sk_list_remove(&read->link);
    sk_list_remove(&read->future.link);
    sk_buffer_deinit(&read->future.reply);
    sk_task_free(&read->task);
    sk_free(read);
}

void sk_remote_reads_deinit(sk_remote_reads *remote)
{
    while (!sk_list_empty(&remote->asked)) free_asked(SK_CONTAINER(remote->asked.next, asked_read, link));
    while (!sk_list_empty(&remote->served)) free_served(remote, SK_CONTAINER(remote->served.next, served_read, link));
    sk_leases_deinit(&remote->leases);
}

static sk_buffer *begin_frame(const sk_space *space, uint64_t life, uint64_t number)
{
    sk_buffer *frame = &space->env->scratch;
    sk_buffer_clear(frame);
    sk_write_varint(frame, life);
    sk_write_varint(frame, number);
    return frame;
}

// ---- The origin ----

static uint64_t own_life(const sk_space *space)
{
    return space->env->identity.boot ^ space->env->identity.mark;
}

void sk_remote_reads_add(sk_remote_reads *remote, const sk_task *task)
{
    asked_read *read = sk_alloc(sizeof *read);
    *read = (asked_read){.task = sk_task_copy(task), .number = ++remote->number};
    read->is_lease = !remote->reads->space->protocol->primary_backup;
    sk_list_push_back(&remote->asked, &read->link);
    sk_space_touch(remote->reads->space);
}

static void ask(sk_remote_reads *remote, asked_read *read)
{
    const sk_space *space = remote->reads->space;
    sk_node_id self = space->env->identity.node;
    sk_node_id leader =
        space->status.leader && sk_peer_linked(space->members, space->status.leader) ? space->status.leader : 0;
    if (sk_space_leads(space)) leader = self;
    if (leader == read->leader && space->env->now < read->again_at) return;
    read->leader = leader;
    read->again_at = space->env->now + (read->is_lease ? lease_again : space->env->config.request_timeout / 2);
    if (!leader) return;
    sk_buffer *frame = begin_frame(space, own_life(space), read->number);
    sk_write_varint(frame, read->task.resp);
    sk_write_varint(frame, read->task.caller.user);
    sk_write_varint(frame, read->task.caller.version);
    sk_buffer_append_slice(frame, read->task.command);
    if (leader == self) sk_remote_reads_on_query(remote, self, sk_buffer_slice(frame));
    else sk_peer_queue(space->members, leader, SK_FRAME_QUERY, space->id, sk_buffer_slice(frame), false);
}

void sk_remote_reads_on_result(sk_remote_reads *remote, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t life = sk_read_varint(&reader), number = sk_read_varint(&reader);
    sk_slice reply = sk_read_bytes(&reader, sk_reader_left(&reader));
    if (!reply.size || life != own_life(remote->reads->space)) return;
    for (sk_list *at = remote->asked.next; at != &remote->asked; at = at->next) {
        asked_read *read = SK_CONTAINER(at, asked_read, link);
        sk_internal_reply again;
        if (read->number != number) continue;
        if (read->is_lease && sk_slice_equal(reply, sk_slice_text(use_log))) {
            (void)sk_proposals_add(remote->proposals, &(sk_proposal){.task = read->task}, NULL);
            remote->proposals->turn_due = true;
        } else if (sk_is_internal_reply(reply) && sk_internal_reply_read(reply, &again))
            sk_park_again(remote->reads->parking, remote->reads->space, &read->task, false, again.version);
        else if (sk_is_locked_reply(reply) || sk_is_behind_locked(&read->task))
            sk_park_locked(remote->reads->parking, remote->reads->space, &read->task, false);
        else sk_client_answer(read->task.client, read->task.slot, reply);
        free_asked(read);
        return;
    }
}

void sk_remote_reads_leave(sk_remote_reads *remote)
{
    while (!sk_list_empty(&remote->asked)) {
        asked_read *read = SK_CONTAINER(remote->asked.next, asked_read, link);
        sk_park_again(remote->reads->parking, remote->reads->space, &read->task, false, 0);
        free_asked(read);
    }
}

// ---- The leader ----

void sk_remote_reads_on_query(sk_remote_reads *remote, sk_node_id from, sk_slice payload)
{
    const sk_space *space = remote->reads->space;
    sk_reader reader = sk_reader_make(payload);
    uint64_t life = sk_read_varint(&reader), number = sk_read_varint(&reader);
    sk_task task = {.resp = sk_read_varint(&reader) == 3 ? 3 : 2};
    task.caller.user = (uint32_t)sk_read_varint(&reader);
    task.caller.version = (uint32_t)sk_read_varint(&reader);
    task.command = sk_read_bytes(&reader, sk_reader_left(&reader));
    if (!task.command.size || !(space->protocol->primary_backup || sk_leases_is_command(task.command)) ||
        remote->served_bytes >= space->env->config.origin_bytes_max)
        return;
    served_read *read = sk_alloc(sizeof *read);
    *read = (served_read){.future.resolved = &remote->confirmed,
                          .task = sk_task_copy(&task),
                          .origin = from,
                          .life = life,
                          .number = number};
    sk_list_init(&read->future.link);
    sk_list_push_back(&remote->served, &read->link);
    remote->served_bytes += sizeof *read + task.command.size;
    sk_reads_add(remote->reads, &(sk_task){.future = &read->future, .command = sk_slice_text("")});
}

static enum sk_lease_answer answer_lease(sk_leases *leases, const sk_task *task, sk_buffer *reply)
{
    sk_request_read read;
    bool good = sk_request_read_begin(&read, task->command);
    SK_ASSERT(good); // it was checked when it came
    enum sk_lease_answer answer =
        sk_leases_answer(leases, &read.request, &(sk_reply){.out = reply, .resp = task->resp});
    if (answer == SK_LEASE_ORDINARY && (read.request.command->flags & SK_COMMAND_WRITE)) {
        sk_buffer_append_text(reply, use_log);
        answer = SK_LEASE_REPLIED;
    }
    sk_request_read_end(&read);
    return answer;
}

// False: it gets no answer from this node.
static bool run(sk_remote_reads *remote, served_read *read, sk_buffer *reply)
{
    sk_space *space = remote->reads->space;
    const sk_task *task = &read->task;
    uint64_t elsewhere = sk_space_turns_away(space, 0, task->command);
    if (elsewhere) {
        sk_internal_reply_write(reply, &(sk_internal_reply){.kind = SK_INTERNAL_AGAIN, .version = elsewhere});
        return true;
    }
    if (sk_space_doubts(space, task->caller) &&
        !sk_space_allows(space, task->caller, read->origin, task->command, reply))
        return true;
    enum sk_lease_answer answer =
        space->protocol->primary_backup ? SK_LEASE_ORDINARY : answer_lease(&remote->leases, task, reply);
    if (answer != SK_LEASE_ORDINARY) return answer == SK_LEASE_REPLIED;
    sk_command_context context;
    sk_space_context(space, task->resp, &context);
    sk_space_lend_rights(space, &context);
    context.reply_max = sk_remote_reply_max(&space->env->config);
    context.may_be_long = true;
    read->job = space->machine->ops->query(space->machine, &context, task->command, reply);
    return true;
}

// Answering may use the scratch buffer, in which the frame is.
static void take_own_result(sk_remote_reads *remote, const sk_buffer *frame)
{
    sk_buffer copy = {0};
    sk_buffer_append_slice(&copy, sk_buffer_slice(frame));
    sk_remote_reads_on_result(remote, sk_buffer_slice(&copy));
    sk_buffer_deinit(&copy);
}

// False: it needs another turn.
static bool serve(sk_remote_reads *remote, served_read *read)
{
    const sk_space *space = remote->reads->space;
    sk_buffer *reply = &read->future.reply; // an error, if no leader confirmed the read
    if (!read->job && !reply->size && !run(remote, read, reply)) return true;
    bool more = read->job && read->job->ops->run(read->job, reply, SLICE_BUDGET);
    bool fits = reply->size <= sk_remote_reply_max(&space->env->config);
    if (more && fits) return false;
    // Large replies must not fill the link, which would close it. The origin asks again.
    const sk_peer *peer = sk_members_peer(space->members, read->origin);
    bool is_own = read->origin == space->env->identity.node;
    if (!is_own && (!peer || peer->queue.waiting > space->env->config.peer_output_max / 2)) return true;
    sk_buffer *frame = begin_frame(space, read->life, read->number);
    sk_buffer_append_slice(frame, fits && reply->size ? sk_buffer_slice(reply) : sk_slice_text(too_large));
    if (is_own) take_own_result(remote, frame);
    else sk_peer_queue(space->members, read->origin, SK_FRAME_RESULT, space->id, sk_buffer_slice(frame), false);
    return true;
}

// ---- Both ----

void sk_remote_reads_turn(sk_remote_reads *remote)
{
    sk_space *space = remote->reads->space;
    for (sk_list *at = remote->asked.next; at != &remote->asked;) {
        asked_read *read = SK_CONTAINER(at, asked_read, link);
        at = at->next;
        bool late = read->task.deadline <= space->env->now;
        bool is_local = sk_space_leads(space) && !read->is_lease;
        if (late)
            sk_client_answer(read->task.client, read->task.slot, sk_slice_text(read->is_lease ? no_leader : no_answer));
        else if (is_local) sk_reads_add(remote->reads, &read->task);
        else ask(remote, read);
        if (late || is_local) free_asked(read);
    }
    // One at a time, so that only one reply is being collected.
    uint64_t work_max = space->machine->work + space->env->config.turn_work_max;
    while (!sk_list_empty(&remote->confirmed) && space->machine->work < work_max) {
        served_read *read = SK_CONTAINER(remote->confirmed.next, served_read, future.link);
        if (!serve(remote, read)) break;
        free_served(remote, read);
    }
    sk_leases_turn(&remote->leases);
}

sk_ns sk_remote_reads_deadline(const sk_remote_reads *remote)
{
    sk_ns first = sk_list_empty(&remote->confirmed) ? sk_leases_deadline(&remote->leases) : 0;
    for (const sk_list *at = remote->asked.next; at != &remote->asked; at = at->next) {
        const asked_read *read = SK_CONTAINER(at, asked_read, link);
        first = sk_earlier(first, sk_earlier(read->again_at, read->task.deadline));
    }
    return first;
}

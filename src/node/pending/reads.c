#include "node/pending/reads.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/client/prefetch.h"
#include "node/pending/local_reads.h"
#include "node/pending/query.h"

typedef struct read_item {
    struct read_item *next;
    sk_task task;      // its command is in the group's arena
    uint32_t bound_ms; // 0: it is linearizable
    uint64_t needs;
} read_item;

struct sk_read_group {
    sk_list link;
    uint64_t id; // with SK_READ_REQUEST set: the protocol's request
    sk_ns began, deadline, retry_at;
    bool asked;
    bool has_bounded; // reads that have not been judged yet
    sk_arena arena;
    read_item *first, *last;
    size_t count, bytes; // of items, of their commands
};

static const sk_ns retry_pause = 5 * SK_MS;
static const char no_leader[] = "-CLUSTERDOWN no leader confirmed within request-timeout: try again, or elsewhere\r\n";

void sk_reads_init(sk_reads *reads, sk_space *space, sk_parking *parking, sk_list *spare)
{
    *reads = (sk_reads){.env = space->env, .space = space, .parking = parking, .spare = spare, .next_id = 1};
    sk_list_init(&reads->groups);
}

static sk_read_group *group_of(sk_list *link)
{
    return SK_CONTAINER(link, sk_read_group, link);
}

static void free_all(sk_list *list)
{
    while (!sk_list_empty(list)) {
        sk_read_group *group = group_of(list->next);
        sk_list_remove(&group->link);
        sk_arena_deinit(&group->arena);
        sk_free(group);
    }
}

void sk_reads_spare_free(sk_list *spare)
{
    free_all(spare);
}

void sk_reads_deinit(sk_reads *reads)
{
    free_all(&reads->groups);
}

static sk_read_group *gather(sk_reads *reads)
{
    sk_read_group *group;
    if (sk_list_empty(reads->spare)) {
        group = sk_alloc_zeroed(sizeof *group);
        sk_list_init(&group->link);
    } else {
        group = group_of(reads->spare->next);
        sk_list_remove(&group->link);
    }
    group->id = reads->next_id++;
    group->deadline = reads->env->now + reads->env->config.request_timeout;
    if (!reads->space->status.why) group->deadline += sk_space_patience(reads->space);
    group->began = reads->env->now;
    group->retry_at = 0;
    group->asked = group->has_bounded = false;
    group->first = group->last = NULL;
    group->count = group->bytes = 0;
    sk_list_push_back(&reads->groups, &group->link);
    reads->gathering = group;
    return group;
}

void sk_reads_add(sk_reads *reads, const sk_task *read)
{
    sk_space_touch(reads->space);
    sk_read_group *group = reads->gathering ? reads->gathering : gather(reads);
    read_item *item = sk_arena_take(&group->arena, sizeof *item);
    *item = (read_item){.task = *read};
    item->task.deadline = group->deadline;
    item->task.command = sk_arena_copy(&group->arena, read->command);
    if (group->last) group->last->next = item;
    else group->first = item;
    group->last = item;
    group->count++;
    group->bytes += read->command.size;
    reads->count++;
    reads->bytes += read->command.size;
}

void sk_reads_add_bounded(sk_reads *reads, const sk_task *read, uint32_t bound_ms, uint64_t needs)
{
    sk_reads_add(reads, read);
    reads->gathering->has_bounded = true;
    reads->gathering->last->bound_ms = bound_ms;
    reads->gathering->last->needs = needs;
}

static void end_group(sk_reads *reads, sk_read_group *group)
{
    SK_ASSERT(reads->count >= group->count && reads->bytes >= group->bytes);
    reads->count -= group->count;
    reads->bytes -= group->bytes;
    if (reads->gathering == group) reads->gathering = NULL;
    sk_list_remove(&group->link);
    sk_arena_reset(&group->arena);
    sk_list_push_back(reads->spare, &group->link);
}

static sk_read_group *find(sk_reads *reads, uint64_t id)
{
    for (sk_list *at = reads->groups.next; at != &reads->groups; at = at->next) {
        if ((group_of(at)->id | SK_READ_REQUEST) == id) return group_of(at);
    }
    return NULL;
}

// Fetches the keys and clients of the next few reads together. Returns the first read after them.
static const read_item *prefetch(sk_machine *machine, const read_item *item)
{
    sk_slice commands[SK_MACHINE_TOGETHER];
    size_t count = 0;
    for (; item && count < SK_MACHINE_TOGETHER; item = item->next) {
        commands[count++] = item->task.command;
        if (item->task.client) sk_client_prefetch(item->task.client);
    }
    if (count > 1 && machine->ops->prefetch) machine->ops->prefetch(machine, commands, count);
    return item;
}

void sk_reads_query(sk_reads *reads, uint64_t id)
{
    sk_read_group *group = find(reads, id);
    if (!group) return; // it ran out of time
    SK_ASSERT(group->asked);
    if (group->began > reads->confirmed_from) reads->confirmed_from = group->began;
    reads->confirmed_to = reads->space->applied;
    const read_item *unfetched = group->first;
    for (read_item *item = group->first; item; item = item->next) {
        if (item == unfetched) unfetched = prefetch(reads->space->machine, item);
        if (item->task.future) sk_future_resolve(item->task.future, (sk_slice){0});
        else sk_query_run(reads->parking, reads->space, &item->task);
    }
    end_group(reads, group);
}

void sk_reads_leave(sk_reads *reads)
{
    while (!sk_list_empty(&reads->groups)) {
        sk_read_group *group = group_of(reads->groups.next);
        for (read_item *item = group->first; item; item = item->next) {
            if (item->task.future) sk_future_resolve(item->task.future, sk_slice_text(SK_REPLY_SPACE_MOVED));
            else sk_park_again(reads->parking, reads->space, &item->task, false, 0);
        }
        end_group(reads, group);
    }
}

void sk_reads_refused(sk_reads *reads, uint64_t id, int why)
{
    sk_read_group *group = find(reads, id);
    if (!group) return;
    group->asked = false;
    group->retry_at = reads->env->now + retry_pause;
}

static void give_up(sk_reads *reads, sk_read_group *group)
{
    for (read_item *item = group->first; item; item = item->next) {
        if (item->task.future) sk_future_resolve(item->task.future, sk_slice_text(no_leader));
        else sk_client_answer(item->task.client, item->task.slot, sk_slice_text(no_leader));
    }
    end_group(reads, group);
}

sk_ns sk_reads_deadline(const sk_reads *reads)
{
    sk_ns at = SK_NEVER;
    for (const sk_list *link = reads->groups.next; link != &reads->groups; link = link->next) {
        const sk_read_group *group = SK_CONTAINER(link, sk_read_group, link);
        if (group->deadline < at) at = group->deadline;
        if (!group->asked && group->retry_at < at) at = group->retry_at;
    }
    return at;
}

// The bound by our clock, which may be slow.
static sk_ns bound_of(const sk_reads *reads, const read_item *item)
{
    return (sk_ns)item->bound_ms * (SK_MS - reads->env->config.lease.drift_ppm);
}

static bool is_within_bound(const sk_reads *reads, const read_item *item)
{
    const sk_space *space = reads->space;
    return reads->confirmed_from && reads->env->now - reads->confirmed_from < bound_of(reads, item) &&
           space->applied >= reads->confirmed_to && !space->status.remote && sk_local_reads_ready(space, item->needs);
}

// Runs the reads that need no round, and takes them out. False: the group needs none either.
static bool run_bounded(sk_reads *reads, sk_read_group *group)
{
    bool aging = false;
    uint64_t ran_client = 0, ran_slot = 0;
    reads->gathering = NULL;
    group->has_bounded = false;
    group->last = NULL;
    for (read_item **at = &group->first, *item; (item = *at);) {
        const sk_task *read = &item->task;
        // It must not overtake an earlier read of its connection, which would then see a later state.
        bool in_order = item->bound_ms && (read->slot == read->client->slot_first ||
                                           (read->client->id == ran_client && read->slot == ran_slot + 1));
        if (!in_order || !is_within_bound(reads, item)) {
            group->last = item;
            at = &item->next;
            continue;
        }
        *at = item->next;
        aging |= reads->env->now - reads->confirmed_from > bound_of(reads, item) / 4;
        ran_client = read->client->id;
        ran_slot = read->slot;
        group->count--;
        reads->count--;
        group->bytes -= read->command.size;
        reads->bytes -= read->command.size;
        sk_query_run(reads->parking, reads->space, read);
    }
    return group->first || (aging && reads->groups.next == &group->link); // else a round is under way
}

uint64_t sk_reads_next(sk_reads *reads)
{
    sk_ns now = reads->env->now;
    for (sk_list *at = reads->groups.next; at != &reads->groups;) {
        sk_read_group *group = group_of(at);
        at = at->next;
        if (group->has_bounded && !run_bounded(reads, group)) {
            end_group(reads, group);
        } else if (group->deadline <= now) {
            give_up(reads, group);
        } else if (!group->asked && group->retry_at <= now) {
            if (reads->gathering == group) reads->gathering = NULL;
            group->asked = true;
            return group->id | SK_READ_REQUEST;
        }
    }
    return 0;
}

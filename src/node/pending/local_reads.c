#include "node/pending/local_reads.h"

#include "base/assert.h"
#include "node/pending/query.h"

static const char behind[] = "-CLUSTERDOWN this node has not yet applied what was answered here before: try again, or "
                             "READMODE local or linearizable\r\n";

typedef struct waiting_read {
    sk_task task;
    uint64_t needs;
} waiting_read;

void sk_local_reads_init(sk_local_reads *reads, sk_space *space, sk_parking *parking)
{
    *reads = (sk_local_reads){.space = space, .parking = parking};
    sk_ring_init(&reads->waiting, sizeof(waiting_read));
}

static waiting_read *oldest(const sk_local_reads *reads)
{
    return reads->waiting.count ? sk_ring_at(&reads->waiting, 0) : NULL;
}

static void drop_oldest(sk_local_reads *reads)
{
    waiting_read *one = oldest(reads);
    SK_ASSERT(one && reads->bytes >= one->task.command.size);
    reads->bytes -= one->task.command.size;
    sk_task_free(&one->task);
    sk_ring_pop_front(&reads->waiting, 1);
}

void sk_local_reads_deinit(sk_local_reads *reads)
{
    while (oldest(reads)) drop_oldest(reads);
    sk_ring_deinit(&reads->waiting);
}

static uint64_t applied_of_ours(const sk_space *space)
{
    const sk_identity *identity = &space->env->identity;
    return sk_dedup_last(&space->dedup, identity->node, sk_space_own_life(space));
}

// A partly loaded state must not be read.
bool sk_local_reads_ready(const sk_space *space, uint64_t needs)
{
    return needs <= applied_of_ours(space) && !sk_space_is_loading(space);
}

void sk_local_reads_add(sk_local_reads *reads, const sk_task *read, uint64_t needs)
{
    if (!oldest(reads) && sk_local_reads_ready(reads->space, needs)) {
        sk_query_run(reads->parking, reads->space, read);
        return;
    }
    *(waiting_read *)sk_ring_push(&reads->waiting) = (waiting_read){.task = sk_task_copy(read), .needs = needs};
    reads->bytes += read->command.size;
    sk_space_touch(reads->space);
}

void sk_local_reads_turn(sk_local_reads *reads)
{
    sk_space *space = reads->space;
    for (const waiting_read *one; (one = oldest(reads)); drop_oldest(reads)) {
        const sk_task *read = &one->task;
        if (sk_local_reads_ready(space, one->needs)) sk_query_run(reads->parking, space, read);
        else if (read->deadline > space->env->now) return;
        else
            sk_client_answer(read->client, read->slot,
                             sk_slice_text(sk_space_is_loading(space) ? SK_REPLY_LOADING : behind));
    }
}

void sk_local_reads_leave(sk_local_reads *reads)
{
    for (const waiting_read *one; (one = oldest(reads)); drop_oldest(reads))
        sk_park_again(reads->parking, reads->space, &one->task, false, 0);
}

sk_ns sk_local_reads_deadline(const sk_local_reads *reads)
{
    const waiting_read *one = oldest(reads);
    return one ? one->task.deadline : SK_NEVER;
}

#include "node/pending/pending.h"
#include "redis/keyspace/gap.h"

void sk_pending_init(sk_pending *pending, sk_space *space, sk_parking *parking, sk_list *spare_groups)
{
    pending->space = space;
    sk_proposals_init(&pending->proposals, space, parking);
    sk_broadcast_init(&pending->broadcast, space);
    sk_forward_init(&pending->forwards, space);
    sk_reads_init(&pending->reads, space, parking, spare_groups);
    sk_remote_reads_init(&pending->remote_reads, &pending->reads, &pending->proposals);
    sk_local_reads_init(&pending->local_reads, space, parking);
}

void sk_pending_deinit(sk_pending *pending)
{
    sk_proposals_deinit(&pending->proposals);
    sk_broadcast_deinit(&pending->broadcast);
    sk_forward_deinit(&pending->forwards);
    sk_reads_deinit(&pending->reads);
    sk_remote_reads_deinit(&pending->remote_reads);
    sk_local_reads_deinit(&pending->local_reads);
}

bool sk_pending_is_empty(const sk_pending *pending)
{
    // A proposal that has timed out keeps its number until a leader resolves it, but nobody waits for it.
    return !pending->proposals.waiting.count && pending->proposals.sent.count == pending->proposals.expired_count &&
           !pending->reads.count && !pending->local_reads.waiting.count && !pending->broadcast.forwarded.count &&
           sk_list_empty(&pending->remote_reads.asked);
}

sk_ns sk_pending_deadline(const sk_pending *pending)
{
    sk_ns at = sk_earlier(sk_proposals_deadline(&pending->proposals), sk_reads_deadline(&pending->reads));
    at = sk_earlier(at, sk_remote_reads_deadline(&pending->remote_reads));
    at = sk_earlier(at, sk_broadcast_deadline(&pending->broadcast));
    return sk_earlier(at, sk_local_reads_deadline(&pending->local_reads));
}

bool sk_pending_reads_full(const sk_pending *pending)
{
    return pending->reads.bytes + pending->local_reads.bytes >= pending->space->env->config.origin_bytes_max;
}

// A failover may have lost that request. An empty one then takes the dedup table past it.
uint64_t sk_pending_session_needs(sk_pending *pending)
{
    sk_proposals *proposals = &pending->proposals;
    const sk_space *space = pending->space;
    if (space->protocol->leaderless) return 0; // it has applied whatever it has answered
    if (proposals->answered_max && proposals->epoch != space->status.epoch && !proposals->waiting.count &&
        !proposals->sent.count && (space->protocol->failover_may_lose || sk_gaps_of(space->machine).count)) {
        (void)sk_proposals_add(proposals, &(sk_proposal){.task.resp = 2, .read = true}, NULL);
        proposals->turn_due = true;
    }
    return proposals->answered_max;
}

bool sk_pending_session_ready(const sk_pending *pending)
{
    const sk_space *space = pending->space;
    return space->protocol->leaderless || sk_local_reads_ready(space, pending->proposals.answered_max);
}

void sk_pending_read(sk_pending *pending, enum sk_reads_mode mode, sk_client *client, uint64_t slot, size_t argc,
                     const sk_slice *argv)
{
    sk_space *space = pending->space;
    sk_env *env = space->env;
    sk_buffer bytes = env->scratch; // taken away while the read runs
    env->scratch = (sk_buffer){0};
    sk_buffer_clear(&bytes);
    sk_command_encode(&bytes, argc, argv);
    sk_task read = {.client = client,
                    .slot = slot,
                    .deadline = env->now + env->config.request_timeout,
                    .routing = sk_space_routing(space),
                    .command = sk_buffer_slice(&bytes),
                    .caller = client->caller,
                    .resp = client->resp};
    if (mode == SK_READS_DEFAULT) mode = space->read_mode;
    // A watch only sees later changes, so what is read under it must be at least as new as its entry.
    if (mode >= SK_READS_LOCAL && client->gates[SK_GATE_TRANSACTION]) mode = SK_READS_SESSION;
    read.tentative = mode == SK_READS_TENTATIVE && space->protocol->mining;
    bool session = mode == SK_READS_SESSION && !space->protocol->leaderless;
    bool bounded = mode == SK_READS_LINEARIZABLE && client->staleness_ms && !space->protocol->leaderless &&
                   !client->gates[SK_GATE_TRANSACTION];
    if (space->status.remote) sk_remote_reads_add(&pending->remote_reads, &read);
    else if (bounded)
        sk_reads_add_bounded(&pending->reads, &read, client->staleness_ms, sk_pending_session_needs(pending));
    else if (mode == SK_READS_LINEARIZABLE) sk_reads_add(&pending->reads, &read);
    else sk_local_reads_add(&pending->local_reads, &read, session ? sk_pending_session_needs(pending) : 0);
    sk_buffer_deinit(&env->scratch);
    env->scratch = bytes;
}

void sk_pending_applied(sk_pending *pending, const sk_applied *applied, bool ordered_here)
{
    const sk_envelope *envelope = applied->envelope;
    if (envelope->origin == pending->space->env->identity.node) {
        if (envelope->boot != sk_space_own_life(pending->space)) return;
        if (applied->gap) sk_proposals_refused(&pending->proposals, envelope->number, SK_EPROTOCOL);
        else sk_proposals_applied(&pending->proposals, envelope->number, applied->reply);
        return;
    }
    if (applied->gap) sk_forward_gap(&pending->forwards, envelope->origin, envelope->boot);
    if (ordered_here)
        sk_forward_answer(&pending->forwards, envelope->origin, envelope->boot, envelope->number,
                          applied->gap ? SK_EPROTOCOL : 0, applied->reply);
}

void sk_pending_installed(sk_pending *pending)
{
    sk_proposals_installed(&pending->proposals);
    sk_forward_forget(&pending->forwards); // one of those entries may have followed a gap
}

void sk_pending_leave(sk_pending *pending)
{
    sk_proposals_leave(&pending->proposals);
    sk_broadcast_leave(&pending->broadcast);
    sk_reads_leave(&pending->reads);
    sk_remote_reads_leave(&pending->remote_reads);
    sk_local_reads_leave(&pending->local_reads);
}

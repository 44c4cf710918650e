// Reports, digest comparison and settling.
#include "protocol/merger/merger.h"

void sk_merger_changed(sk_merger *merger)
{
    if (merger->report_at == SK_NEVER) merger->report_at = merger->now + SK_MERGER_REPORT_PAUSE;
}

void sk_merger_report_soon(sk_merger *merger)
{
    sk_vector_clear(&merger->reported);
    sk_merger_changed(merger);
}

bool sk_merger_report_due(sk_merger *merger)
{
    if (merger->now < merger->report_at) return false;
    merger->report_at = SK_NEVER;
    if (sk_vector_compare(&merger->reported, sk_merger_seen(merger)) == SK_ORDER_EQUAL) return false;
    sk_vector_copy(&merger->reported, sk_merger_seen(merger));
    return true;
}

void sk_merger_report(sk_merger *merger, sk_node_id to, sk_merger_message *message)
{
    message->wall_ms = merger->wall_ms;
    message->life = merger->life;
    message->version = merger->version;
    message->digest = merger->machine->ops->digest(merger->machine);
    message->seen = *sk_merger_seen(merger);
    sk_merger_send(merger, to, message, merger->number);
    merger->counts.reports_sent++;
}

void sk_merger_on_report(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *report, bool exact)
{
    merger->counts.reports_received++;
    sk_vector_copy(&peer->told, &report->seen);
    peer->reported = true;
    peer->life = report->life;
    peer->version = report->version;
    peer->digest = report->digest;
    peer->exact = exact;
}

uint64_t sk_merger_outlived(sk_merger *merger, const sk_merger_peer *peer)
{
    if (!sk_merger_claims_ours(merger, &peer->told)) return 0;
    uint64_t beyond = merger->life;
    for (size_t i = 0; i < peer->told.count; i++) {
        sk_actor actor = peer->told.list[i].actor;
        // A later directory of this number retires all lives of the earlier ones: only a life above its mark is free.
        bool retired = peer->told.list[i].counter == SK_RETIRED;
        bool ours = sk_actor_node(actor) == merger->self &&
                    (retired || sk_life_times(sk_actor_life(actor)) == sk_life_times(beyond));
        if (ours && sk_actor_life(actor) > beyond) beyond = sk_actor_life(actor);
    }
    merger->counts.lives_restarted++;
    return beyond;
}

bool sk_merger_differs(const sk_merger *merger, const sk_merger_peer *peer)
{
    return sk_vector_compare(&peer->told, sk_merger_seen(merger)) == SK_ORDER_EQUAL &&
           peer->digest != merger->machine->ops->digest(merger->machine);
}

bool sk_merger_is_repairing(const sk_merger *merger, const sk_merger_peer *peer)
{
    return peer->repairs < SK_MERGER_REPAIRS && sk_merger_differs(merger, peer);
}

void sk_merger_compare(sk_merger *merger, sk_merger_peer *peer, bool exact)
{
    if (!exact || sk_vector_compare(&peer->told, sk_merger_seen(merger)) != SK_ORDER_EQUAL) return;
    if (!sk_merger_differs(merger, peer)) {
        peer->repairs = 0;
        return;
    }
    merger->counts.mismatches++;
    peer->needs_repair = true;
}

// A mark does not say how many changes that life had, and a member that runs from a backup may count more than those
// who have the mark ever saw. So a life that some have retired is settled no further until all have.
static void drop_half_retired(const sk_merger *merger, sk_vector *stable)
{
    size_t kept = 0;
    for (size_t i = 0; i < stable->count; i++) {
        sk_dot life = stable->list[i];
        bool retired = sk_vector_get(sk_merger_seen(merger), life.actor) == SK_RETIRED;
        for (size_t k = 0; k < merger->peer_count; k++)
            retired |= sk_vector_get(&merger->peers[k]->told, life.actor) == SK_RETIRED;
        if (!retired || life.counter == SK_RETIRED) stable->list[kept++] = life;
    }
    stable->count = kept;
}

void sk_merger_settle(sk_merger *merger)
{
    if (!sk_merger_members_agree(merger)) return;
    // A settled change that only one side has would count as removed, so let the repair spread it first.
    for (size_t i = 0; i < merger->peer_count; i++) {
        if (sk_merger_is_repairing(merger, merger->peers[i])) return;
    }
    sk_vector stable = {0};
    sk_vector_copy(&stable, sk_merger_seen(merger));
    for (size_t i = 0; i < merger->peer_count; i++) sk_vector_meet(&stable, &merger->peers[i]->told);
    drop_half_retired(merger, &stable);
    if (!sk_vector_covers(merger->ops->base(merger->machine), &stable)) merger->ops->settle(merger->machine, &stable);
    sk_vector_deinit(&stable);
}

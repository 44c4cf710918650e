// Linearizable reads. The primary notes what is committed, and confirms by a round of heartbeats that it has not been
// replaced. A backup asks the primary for that position. An asynchronous primary skips the round.
#include "protocol/primary/primary.h"

void sk_primary_read_begin(sk_primary_replica *replica, sk_node_id from, uint64_t life, uint64_t request)
{
    bool own = from == replica->self, leads = replica->role == SK_ROLE_LEADER;
    if ((!leads && !(own && replica->primary)) || replica->reads.count >= replica->limits.pending_max) {
        if (own) sk_primary_refuse(replica, request, leads ? SK_EBUSY : SK_ENOTLEADER);
        return;
    }
    sk_primary_read *read = sk_ring_push(&replica->reads);
    *read = (sk_primary_read){
        .from = from, .life = life, .request = request, .expires = replica->now + replica->timing.election_max};
    if (!leads) {
        sk_primary_send(replica, replica->primary,
                        (sk_primary_message){.kind = SK_PRIMARY_READ, .round = request, .id = life});
        return;
    }
    read->position = sk_primary_answered(replica);
    read->round = ++replica->round;
    if (!sk_primary_round_confirmed(replica, read->round)) replica->read_round = read->round;
}

// The answer serves the reads that began earlier too, whose own may be lost.
void sk_primary_on_read_at(sk_primary_replica *replica, const sk_primary_message *message)
{
    for (size_t i = 0; message->id == replica->life && i < replica->reads.count; i++) {
        sk_primary_read *read = sk_ring_at(&replica->reads, i);
        if (read->request <= message->round && !read->position) read->position = message->commit;
    }
}

static bool is_ready(const sk_primary_replica *replica, const sk_primary_read *read)
{
    if (!read->position || replica->applied < read->position) return false;
    return replica->role == SK_ROLE_LEADER ? sk_primary_round_confirmed(replica, read->round)
                                           : replica->verified >= read->position;
}

void sk_primary_reads_settle(sk_primary_replica *replica)
{
    for (; replica->reads.count; sk_ring_pop_front(&replica->reads, 1)) {
        const sk_primary_read *read = sk_ring_at(&replica->reads, 0);
        if (!is_ready(replica, read)) {
            if (!sk_primary_due(replica, read->expires)) return;
            if (read->from == replica->self) sk_primary_refuse(replica, read->request, SK_EBUSY);
        } else if (read->from != replica->self) {
            sk_primary_send(
                replica, read->from,
                (sk_primary_message){
                    .kind = SK_PRIMARY_READ_AT, .round = read->request, .id = read->life, .commit = read->position});
        } else {
            sk_effect *effect = sk_effects_add(replica->out, SK_EFFECT_QUERY);
            effect->query.request = read->request;
            effect->query.position = read->position;
        }
    }
}

void sk_primary_reads_refuse(sk_primary_replica *replica)
{
    for (; replica->reads.count; sk_ring_pop_front(&replica->reads, 1)) {
        const sk_primary_read *read = sk_ring_at(&replica->reads, 0);
        if (read->from == replica->self) sk_primary_refuse(replica, read->request, SK_ENOTLEADER);
    }
}

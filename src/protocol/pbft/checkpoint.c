// State transfer (rule 10, B08). Each replica takes snapshots and shortens its log by itself: it has applied those
// batches, so it needs nobody's consent, and view changes do not depend on it (B06). Snapshots at the same position are
// only needed for a member that is too far behind:
//
//   NEED_STATE  ->  all    they order a checkpoint, at which all take a snapshot. If nothing is being committed, they
//                          are at the same position anyway, and take it there
//   CHECKPOINT  <-  each   the signed position, size and digest of its snapshot
//   SEND_STATE  ->  one of f + 1 that agree. The node checks the digest before the file replaces anything
#include "protocol/pbft/replica.h"

enum { FIRST_STATE_RECORD = 1 }; // a replica saves its state before it does anything else

static const sk_ns time_per_byte = SK_US; // that a source is given at first

// Batches below the snapshot stay in memory while there is room, for members that are a little behind.
void sk_pbft_on_snapshot_taken(sk_pbft_replica *r, const sk_event *event)
{
    if (!event->snapshot.digest || event->snapshot.position < r->snapshot) return;
    SK_ASSERT(event->snapshot.position <= sk_pbft_committed(r));
    sk_pbft_checkpoint *own = &r->members[r->self].checkpoint;
    own->point.position = r->snapshot = event->snapshot.position;
    own->point.history = *event->snapshot.digest;
    own->size = event->snapshot.size;
    while (r->log.base.position < r->snapshot && r->log.size > r->limits.window_bytes_max / 2)
        sk_pbft_log_drop_first(&r->log);
}

// ---- Serving ----

void sk_pbft_on_need_state(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message)
{
    const sk_pbft_checkpoint *own = &r->members[r->self].checkpoint;
    if (own->point.position > message->committed) {
        sk_pbft_message answer = {.kind = SK_PBFT_CHECKPOINT, .number = own->size};
        answer.point = own->point;
        sk_pbft_sign(r->trust, SK_PURPOSE_CHECKPOINT, &own->point, own->size, &answer.signature);
        sk_pbft_send(r, 1u << from, &answer, 0);
    }
    if (!message->asks || r->now < r->checkpoint_again || message->committed >= sk_pbft_committed(r)) return;
    if (own->point.position == sk_pbft_committed(r)) return;
    // A liar can ask too, so the rate is limited.
    r->checkpoint_again = r->now + r->timing.election_max + own->size * time_per_byte / 8;
    if (r->now - r->committed_at >= r->timing.election_min) sk_effects_add(r->out, SK_EFFECT_SNAPSHOT_WANTED);
    else r->outbox.checkpoint = r->ordered.checkpoints + 1;
}

void sk_pbft_on_send_state(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message)
{
    if (!message->point.position || !sk_pbft_same(&message->point, &r->members[r->self].checkpoint.point)) return;
    sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_SNAPSHOT_OFFERED);
    effect->snapshot_offered.to = r->trust->nodes[from];
    effect->snapshot_offered.at_least = message->point.position;
}

// ---- Receiving ----

static bool is_vouched_for(const sk_pbft_replica *r, const sk_pbft_checkpoint *checkpoint)
{
    unsigned equal = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        const sk_pbft_checkpoint *other = &r->members[i].checkpoint;
        equal += other->size == checkpoint->size && sk_pbft_same(&other->point, &checkpoint->point);
    }
    return equal > sk_trust_faults(r->trust) && checkpoint->point.position > sk_pbft_committed(r);
}

static bool has_source(const sk_pbft_replica *r)
{
    return r->now < r->transfer.until && r->members[r->transfer.source].linked;
}

static void ask_source(sk_pbft_replica *r)
{
    sk_pbft_message message = {.kind = SK_PBFT_SEND_STATE};
    message.point = r->transfer.chosen.point;
    sk_pbft_send(r, 1u << r->transfer.source, &message, 0);
}

// Sources take turns, each longer than the last: one may be a liar, and the link may be slow.
static void choose_source(sk_pbft_replica *r)
{
    sk_pbft_transfer *transfer = &r->transfer;
    for (unsigned i = 1; i <= r->trust->count; i++) {
        unsigned source = (transfer->source + i) % r->trust->count;
        const sk_pbft_checkpoint *checkpoint = &r->members[source].checkpoint;
        if (!r->members[source].linked || !is_vouched_for(r, checkpoint)) continue;
        transfer->source = source;
        transfer->chosen = *checkpoint;
        transfer->until = r->now + ((r->timing.election_min + checkpoint->size * time_per_byte) << transfer->attempts);
        if (transfer->attempts < SK_PBFT_DOUBLINGS_MAX) transfer->attempts++;
        ask_source(r);
        for (unsigned k = 0; k < r->trust->count; k++) {
            if (k != r->self) r->members[k].checkpoint.point.position = 0; // outdated by the next turn
        }
        return;
    }
}

void sk_pbft_on_checkpoint(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message)
{
    if (!r->transfer.needed || has_source(r)) return;
    if (!sk_pbft_verify(r->trust, from, SK_PURPOSE_CHECKPOINT, &message->point, message->number, &message->signature))
        return;
    r->members[from].checkpoint.point = message->point;
    r->members[from].checkpoint.size = message->number;
    choose_source(r);
}

void sk_pbft_transfer_tick(sk_pbft_replica *r)
{
    sk_pbft_transfer *transfer = &r->transfer;
    if (!transfer->needed || r->now < transfer->at) return;
    transfer->at = r->now + r->timing.heartbeat_active;
    if (has_source(r)) {
        transfer->rounds = 0;
        ask_source(r);
        return;
    }
    sk_pbft_message message = {
        .kind = SK_PBFT_NEED_STATE, .committed = sk_pbft_committed(r), .asks = transfer->rounds++ > 0};
    // A start that finds a snapshot and no STATE takes its records for lost (rule 9), so that record goes first.
    sk_pbft_send(r, SK_PBFT_OTHERS(r), &message, FIRST_STATE_RECORD);
}

// The lock stays, even if it is below the snapshot: it still covers every COMMIT that we have sent.
void sk_pbft_on_snapshot_received(sk_pbft_replica *r, sk_slice state)
{
    sk_pbft_ordered ordered;
    if (!sk_pbft_ordered_read(state, &ordered) || ordered.point.position <= sk_pbft_committed(r)) {
        r->running = false;
        r->halted = "more members lie than the space tolerates: they signed a malformed snapshot";
        return;
    }
    r->ordered = ordered;
    r->snapshot = ordered.point.position;
    if (!sk_pbft_log_holds(&r->log, &ordered.point)) {
        sk_pbft_log_truncate(&r->log, 0);
        r->log.base = ordered.point;
    }
    r->transfer.needed = false;
    r->stalled_since = r->now;
    r->unsaved_count = r->unsaved_size = 0;
    r->fetch.doublings = 0;
    sk_pbft_fetch_end(r);
    for (unsigned i = 0; i < r->trust->count; i++) sk_pbft_bundles_settle(r, i);
}

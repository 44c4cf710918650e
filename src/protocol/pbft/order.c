// The primary proposes batches, and backups check and prepare them.
//
// Rule 1 holds because a batch is only prepared as it extends the log. Batches of the current view leave the log only
// for a chain that is already certified, after which the old one cannot get a quorum.
#include "protocol/pbft/replica.h"

// What the next batch of this view must extend; NULL: not known, or not here.
static const sk_pbft_point *next_parent(const sk_pbft_replica *r, uint64_t window)
{
    const sk_pbft_point *tip = sk_pbft_log_tip(&r->log);
    if (tip->view == r->view) return tip->position < sk_pbft_committed(r) + window ? tip : NULL;
    return sk_pbft_may_build(r) && sk_pbft_log_holds(&r->log, &r->base.point) ? &r->base.point : NULL;
}

static void extend(sk_pbft_replica *r, sk_pbft_entry *entry)
{
    if (!sk_pbft_has_begun(r)) sk_pbft_lock_base(r);
    sk_pbft_append(r, entry);
}

// ---- The primary ----

// A new primary proposes at once, even an empty batch, so that older batches are committed under it (B17).
static bool can_propose(const sk_pbft_replica *r)
{
    if (!sk_pbft_is_primary(r) || !sk_pbft_may_prepare(r) || !next_parent(r, SK_PBFT_PIPELINE)) return false;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (sk_pbft_is_due(r, i) && !r->members[i].slot.proposed) return true;
    }
    return r->view > 1 && !sk_pbft_has_begun(r);
}

// Behind a large batch that is still open, bundles wait briefly so that they share the next one's signatures.
sk_ns sk_pbft_propose_at(const sk_pbft_replica *r)
{
    if (!can_propose(r)) return SK_NEVER;
    const sk_pbft_point *tip = sk_pbft_log_tip(&r->log);
    if (tip->view != r->view || tip->position <= sk_pbft_committed(r)) return 0;
    const sk_pbft_entry *open = sk_pbft_log_at(&r->log, tip->position);
    return open->bytes.size < SK_PBFT_LARGE_SIZE ? 0 : open->at + sk_pbft_slack(r);
}

void sk_pbft_send_proposal(sk_pbft_replica *r, uint64_t position, unsigned to)
{
    const sk_pbft_entry *entry = sk_pbft_log_at(&r->log, position);
    SK_ASSERT(entry->point.view == r->view && sk_pbft_is_primary(r));
    bool first = r->has_base && position == r->base.point.position + 1;
    sk_pbft_message message = {.kind = first ? SK_PBFT_NEW_VIEW : SK_PBFT_PRE_PREPARE,
                               .lock = &r->base,
                               .timeouts = &r->timeouts,
                               .bytes = entry->bytes};
    message.point = entry->point;
    sk_pbft_sign(r->trust, SK_PURPOSE_PREPARE, &entry->point, 0, &message.signature);
    sk_pbft_send(r, to & SK_PBFT_OTHERS(r), &message, r->view_record);
    message.kind = SK_PBFT_PREPARE;
    sk_pbft_send(r, to & 1u << r->self, &message, r->view_record);
}

void sk_pbft_propose(sk_pbft_replica *r)
{
    const sk_pbft_point *parent = next_parent(r, SK_PBFT_PIPELINE);
    SK_ASSERT(parent);
    sk_pbft_batch batch = {.view = r->view, .position = parent->position + 1, .clock_ms = r->wall_ms};
    batch.parent = parent->history;
    sk_pbft_batch_write(&r->scratch, &batch);
    for (unsigned i = 0; i < r->trust->count; i++) {
        sk_pbft_slot *slot = &r->members[i].slot;
        if (!sk_pbft_is_due(r, i) || slot->proposed) continue;
        sk_buffer_append_slice(&r->scratch, sk_buffer_slice(&slot->bytes));
        slot->proposed = true;
    }
    sk_pbft_entry entry;
    bool good = sk_pbft_entry_init(&entry, sk_buffer_slice(&r->scratch));
    SK_ASSERT(good);
    sk_buffer_clear(&r->scratch);
    extend(r, &entry);
    sk_pbft_send_proposal(r, batch.position, SK_PBFT_ALL);
}

// ---- Backups ----

// Rule 5 (B04, B05).
static bool is_valid_base(const sk_pbft_replica *r, const sk_pbft_certificate *base, const sk_pbft_timeouts *timeouts)
{
    if (timeouts->view + 1 != r->view || base->point.view >= r->view) return false;
    for (unsigned i = 0; timeouts->signers >> i; i++) {
        if (!(timeouts->signers >> i & 1)) continue;
        sk_pbft_point claimed = sk_pbft_claimed(&timeouts->claims[i]);
        if (sk_pbft_above(&claimed, &base->point)) return false;
    }
    return sk_pbft_timeouts_valid(r->trust, timeouts) && sk_pbft_certificate_valid(r->trust, base);
}

// Signatures, unlike MACs, are valid for all replicas or for none (B12).
static bool bundles_are_valid(const sk_pbft_replica *r, const sk_pbft_batch *batch)
{
    sk_reader reader = sk_reader_make(batch->bundles);
    for (sk_pbft_bundle bundle; sk_pbft_bundle_read(&reader, &bundle);) {
        if (bundle.origin == sk_pbft_primary_of(r, batch->view)) continue;
        if (sk_slice_equal(bundle.bytes, sk_buffer_slice(&r->members[bundle.origin].slot.bytes))) continue;
        if (!sk_pbft_bundle_valid(r->trust, &bundle)) return false;
    }
    return true;
}

static void keep_proposal(sk_pbft_replica *r, const sk_pbft_message *message, sk_pbft_entry *entry)
{
    unsigned primary = sk_pbft_primary_of(r, r->view);
    sk_pbft_vote vote = {.verified = true};
    vote.point = entry->point;
    vote.signature = message->signature;
    if (vote.point.view != r->view || primary == r->self || vote.point.position <= sk_pbft_committed(r)) return;
    if (sk_pbft_log_holds(&r->log, &vote.point)) return;
    if (!sk_pbft_verify(r->trust, primary, SK_PURPOSE_PREPARE, &vote.point, 0, &vote.signature)) return;
    if (!bundles_are_valid(r, &entry->batch)) return;
    if (message->kind == SK_PBFT_NEW_VIEW && !r->has_base) {
        if (!sk_digest_equal(&entry->batch.parent, &message->lock->point.history)) return;
        if (!is_valid_base(r, message->lock, message->timeouts)) return;
        r->base = *message->lock;
        r->has_base = true;
    }
    sk_pbft_entry *kept = &r->early[vote.point.position % SK_PBFT_WINDOW], replaced = *kept;
    *kept = *entry;
    *entry = replaced;
    sk_pbft_on_vote(r, primary, false, &vote);
}

void sk_pbft_on_proposal(sk_pbft_replica *r, const sk_pbft_message *message)
{
    sk_pbft_entry entry;
    if (sk_pbft_entry_init(&entry, message->bytes)) keep_proposal(r, message, &entry);
    sk_pbft_entry_deinit(&entry);
}

// Keys expire by this time. A proposal may have been on its way for as long as the view timer allows.
static bool is_timely(const sk_pbft_replica *r, uint64_t clock_ms)
{
    if (clock_ms > r->wall_ms + SK_PBFT_SKEW_MS) return false;
    return clock_ms + SK_PBFT_SKEW_MS + sk_pbft_timeout(r) / SK_MS >= r->wall_ms;
}

// A PREPARE also speaks for the batches below, so none follows a doubted batch until others have certified that.
void sk_pbft_order_advance(sk_pbft_replica *r)
{
    for (const sk_pbft_point *parent; (parent = next_parent(r, SK_PBFT_WINDOW));) {
        uint64_t position = parent->position + 1;
        sk_pbft_entry *entry = &r->early[position % SK_PBFT_WINDOW];
        if (!entry->bytes.data || entry->point.position != position) return;
        if (!sk_digest_equal(&entry->batch.parent, &parent->history)) return;
        if (!is_timely(r, entry->batch.clock_ms)) r->doubted = position;
        extend(r, entry);
        if (sk_pbft_may_prepare(r) && r->doubted <= r->lock.point.position)
            sk_pbft_send_vote(r, false, sk_pbft_log_tip(&r->log), r->view_record);
    }
}

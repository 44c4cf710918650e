// Votes become certificates. A certificate whose batches are in the log becomes the lock; one of COMMITs also commits.
#include "protocol/pbft/replica.h"

// ---- Applying ----

// Rule 9. A quorum without us prepared this bundle after we started, so no later view had begun before that. Our lock
// now covers all that we may have voted for. Only in the bundle's own view could a new vote contradict a lost one.
static void rejoin(sk_pbft_replica *r, uint64_t view)
{
    r->recovering = false;
    if (r->view == view) r->left = true;
    r->rejoin_record = r->view_record = sk_pbft_save(r);
}

// A liar can complain too, so each view has a tenure. It runs by the ordered clock: all leave at the same batch.
static void hear_complaints(sk_pbft_replica *r, const sk_pbft_bundle *bundles, unsigned count)
{
    if (r->tenure_view != r->ordered.point.view) {
        r->tenure_view = r->ordered.point.view;
        r->tenure_ms = r->ordered.clock_ms;
    }
    if (r->tenure_view != r->view || r->ordered.clock_ms < r->tenure_ms + SK_PBFT_TENURE_MS) return;
    for (unsigned i = 0; i < count; i++) r->left |= bundles[i].complains;
}

static void emit_apply(sk_pbft_replica *r, const sk_pbft_bundle *bundles, unsigned count, bool checkpoint)
{
    sk_pbft_ordered_write(&r->scratch, &r->ordered);
    sk_write_sized(&r->scratch, sk_pbft_take_scratch(r));
    sk_write_varint(&r->scratch, r->ordered.clock_ms);
    sk_write_u8(&r->scratch, checkpoint);
    for (unsigned i = 0; i < count; i++) {
        sk_write_varint(&r->scratch, r->trust->nodes[bundles[i].origin]);
        sk_write_sized(&r->scratch, bundles[i].requests);
    }
    sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_APPLY);
    effect->apply.position = r->ordered.point.position;
    effect->apply.epoch = r->ordered.point.view;
    effect->apply.payload = sk_pbft_take_scratch(r);
    effect->apply.after = r->state_record;
}

static void apply(sk_pbft_replica *r, const sk_pbft_entry *entry)
{
    sk_pbft_ordered *ordered = &r->ordered;
    sk_pbft_bundle bundles[SK_TRUST_MEMBERS_MAX];
    unsigned count = 0;
    bool checkpoint = false;
    sk_reader reader = sk_reader_make(entry->batch.bundles);
    for (sk_pbft_bundle bundle; sk_pbft_bundle_read(&reader, &bundle);) {
        if (bundle.number != ordered->numbers[bundle.origin] + 1) continue;
        ordered->numbers[bundle.origin] = bundle.number;
        ordered->lives[bundle.origin] = bundle.life;
        checkpoint |= bundle.checkpoint == ordered->checkpoints + 1;
        bundles[count++] = bundle;
    }
    ordered->point = entry->point;
    ordered->checkpoints += checkpoint;
    if (entry->batch.clock_ms > ordered->clock_ms) ordered->clock_ms = entry->batch.clock_ms;
    emit_apply(r, bundles, count, checkpoint);
    for (unsigned i = 0; i < count; i++) {
        sk_pbft_bundles_settle(r, bundles[i].origin);
        if (r->recovering && bundles[i].origin == r->self && bundles[i].life == r->life) rejoin(r, entry->point.view);
    }
    hear_complaints(r, bundles, count);
    r->unsaved_count++;
    r->unsaved_size += entry->bytes.size + sizeof *entry;
}

// The timer shrinks after a quick batch, unless a bundle has been waiting for long.
static void relax_timer(sk_pbft_replica *r, const sk_pbft_entry *entry)
{
    sk_ns since = entry->at;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (sk_pbft_is_due(r, i) && r->members[i].slot.since < since) since = r->members[i].slot.since;
    }
    if (r->doublings && entry->batch.bundles.size && r->now - since < sk_pbft_timeout(r) / 8) r->doublings--;
}

static void commit_up_to(sk_pbft_replica *r, uint64_t position)
{
    relax_timer(r, sk_pbft_log_at(&r->log, position));
    while (sk_pbft_committed(r) < position) apply(r, sk_pbft_log_at(&r->log, sk_pbft_committed(r) + 1));
    r->stalled_since = r->committed_at = r->now;
    if (position >= r->postponed.position) r->postponed_until = SK_NEVER;
    r->status_pause = 0;
    r->transfer.needed = false;
    const sk_limits *limits = &r->limits;
    if (r->unsaved_count <= limits->log_entries_max && r->unsaved_size <= limits->log_bytes_max) return;
    r->unsaved_count = r->unsaved_size = 0;
    sk_effects_add(r->out, SK_EFFECT_SNAPSHOT_WANTED);
}

// ---- The lock ----

bool sk_pbft_may_lock(const sk_pbft_replica *r, const sk_pbft_point *point)
{
    if (sk_pbft_above(&r->lock.point, point)) return false;
    return point->view == r->view || (sk_pbft_is_primary(r) && !r->has_base && !sk_pbft_has_begun(r));
}

// After leaving we keep the batches of the lock that our TIMEOUT showed.
bool sk_pbft_may_build(const sk_pbft_replica *r)
{
    return r->has_base && !r->left && !sk_pbft_has_begun(r) && r->base.point.position >= sk_pbft_committed(r);
}

// Rule 6 (B19). A higher lock of ours cannot have been committed, and its batches are about to be dropped.
void sk_pbft_lock_base(sk_pbft_replica *r)
{
    if (sk_pbft_same(&r->lock.point, &r->base.point)) return;
    r->lock = r->base;
    sk_pbft_save(r);
}

void sk_pbft_adopt(sk_pbft_replica *r, const sk_pbft_certificate *certificate)
{
    const sk_pbft_point *point = &certificate->point;
    uint64_t position = point->position;
    bool higher = sk_pbft_above(point, &r->lock.point);
    bool commits = certificate->commits && (position > sk_pbft_committed(r) || position > r->commit.point.position);
    if ((!higher && !commits) || !sk_pbft_log_holds(&r->log, point)) return;
    if (higher && (commits || sk_pbft_may_lock(r, point))) r->lock = *certificate;
    if (!commits) return;
    r->commit = *certificate;
    sk_pbft_save(r);
    if (position > sk_pbft_committed(r)) commit_up_to(r, position);
}

// ---- Certificates ----

static bool is_news(const sk_pbft_replica *r, bool commits, const sk_pbft_point *point)
{
    if (sk_pbft_same(point, commits ? &r->decided.point : &r->prepared.point)) return false;
    if (commits) return point->position > sk_pbft_committed(r) || point->position > r->commit.point.position;
    return sk_pbft_above(point, &r->lock.point);
}

// A certificate also proves that its view has begun.
static void learn(sk_pbft_replica *r, const sk_pbft_certificate *certificate)
{
    sk_pbft_certificate *highest = certificate->commits ? &r->decided : &r->prepared;
    if (certificate->point.view > r->view) sk_pbft_enter(r, certificate->point.view);
    if (sk_pbft_above(&certificate->point, &highest->point)) *highest = *certificate;
    sk_pbft_adopt(r, certificate);
}

void sk_pbft_on_certificate(sk_pbft_replica *r, unsigned from, const sk_pbft_certificate *certificate)
{
    sk_pbft_certificate *shown = &r->members[from].shown;
    bool shows =
        sk_pbft_above(&certificate->point, &r->lock.point) && !sk_pbft_same(&certificate->point, &shown->point);
    if (!shows && !is_news(r, certificate->commits, &certificate->point)) return;
    if (!sk_pbft_certificate_valid(r->trust, certificate)) return;
    if (shows) *shown = *certificate;
    learn(r, certificate);
}

// ---- Votes ----

// Verifies votes for a point, beginning with ours, and drops false ones. True: it has found a quorum.
static bool certify(sk_pbft_replica *r, sk_pbft_certificate *out)
{
    enum sk_purpose purpose = out->commits ? SK_PURPOSE_COMMIT : SK_PURPOSE_PREPARE;
    unsigned count = 0;
    out->signers = 0;
    for (unsigned k = 0; k < r->trust->count && count < sk_trust_quorum(r->trust); k++) {
        unsigned i = (r->self + k) % r->trust->count;
        sk_pbft_vote *vote = &r->members[i].votes[out->commits][out->point.position % SK_PBFT_WINDOW];
        if (!sk_pbft_same(&vote->point, &out->point)) continue;
        vote->verified = vote->verified || sk_pbft_verify(r->trust, i, purpose, &vote->point, 0, &vote->signature);
        if (!vote->verified) {
            vote->point = (sk_pbft_point){0};
            continue;
        }
        out->signers |= (uint8_t)(1u << i);
        out->signatures[i] = vote->signature;
        count++;
    }
    return count >= sk_trust_quorum(r->trust);
}

static void tally(sk_pbft_replica *r, bool commits, const sk_pbft_point *point)
{
    sk_pbft_certificate certificate = {.commits = commits};
    certificate.point = *point;
    if (certify(r, &certificate)) learn(r, &certificate);
}

// COMMITs also commit the batches below (rule 7). So while the space is busy, a backup on which no client waits
// verifies only those of every fourth batch.
static bool postpone(sk_pbft_replica *r, const sk_pbft_point *point)
{
    uint64_t position = point->position, committed = sk_pbft_committed(r);
    if (sk_pbft_is_due(r, r->self) || sk_pbft_is_primary(r) || !sk_pbft_log_holds(&r->log, point)) return false;
    if (position <= committed || position >= committed + SK_PBFT_WINDOW - SK_PBFT_PIPELINE) return false;
    if (sk_pbft_log_at(&r->log, position)->bytes.size < SK_PBFT_LARGE_SIZE) return false;
    if (r->postponed_until == SK_NEVER || position > r->postponed.position) r->postponed = *point;
    if (r->postponed_until == SK_NEVER) r->postponed_until = r->now + sk_pbft_slack(r);
    return true;
}

void sk_pbft_commit_tick(sk_pbft_replica *r)
{
    if (r->now < r->postponed_until) return;
    r->postponed_until = SK_NEVER;
    tally(r, true, &r->postponed);
}

static bool keep_vote(sk_pbft_replica *r, unsigned from, bool commits, const sk_pbft_vote *vote)
{
    sk_pbft_vote *kept = &r->members[from].votes[commits][vote->point.position % SK_PBFT_WINDOW];
    if (kept->verified && !sk_pbft_above(&vote->point, &kept->point)) return false;
    *kept = *vote;
    return true;
}

void sk_pbft_on_vote(sk_pbft_replica *r, unsigned from, bool commits, const sk_pbft_vote *vote)
{
    size_t index = (size_t)(vote->point.position % SK_PBFT_WINDOW);
    if (!keep_vote(r, from, commits, vote) || !is_news(r, commits, &vote->point)) return;
    unsigned count = 0;
    for (unsigned i = 0; i < r->trust->count; i++)
        count += sk_pbft_same(&r->members[i].votes[commits][index].point, &vote->point);
    if (count < sk_trust_quorum(r->trust) || (commits && postpone(r, &vote->point))) return;
    tally(r, commits, &vote->point);
}

void sk_pbft_send_vote(sk_pbft_replica *r, bool commits, const sk_pbft_point *point, uint64_t after)
{
    SK_ASSERT(point->view == r->view && !r->recovering);
    sk_pbft_message message = {.kind = commits ? SK_PBFT_COMMIT : SK_PBFT_PREPARE};
    message.point = *point;
    sk_pbft_sign(r->trust, commits ? SK_PURPOSE_COMMIT : SK_PURPOSE_PREPARE, point, 0, &message.signature);
    sk_pbft_send(r, SK_PBFT_ALL, &message, after);
}

void sk_pbft_commit_advance(sk_pbft_replica *r)
{
    sk_pbft_adopt(r, &r->decided);
    sk_pbft_adopt(r, &r->prepared);
    for (unsigned i = 0; !r->has_base && i < r->trust->count; i++) sk_pbft_adopt(r, &r->members[i].shown);
    const sk_pbft_point *lock = &r->lock.point;
    if (lock->view != r->view || r->left || r->recovering) return;
    if (lock->position <= r->commit_sent || r->lock.commits || !sk_pbft_log_holds(&r->log, lock)) return;
    r->commit_sent = lock->position;
    sk_pbft_send_vote(r, true, lock, sk_pbft_save(r));
    if (r->timed_record) return;
    r->timed_record = r->state_record;
    r->timed_since = r->now;
}

// A single stall must not excuse the primary for long.
void sk_pbft_on_durable(sk_pbft_replica *r, uint64_t record)
{
    r->durable = record;
    if (!r->timed_record || record < r->timed_record) return;
    r->timed_record = 0;
    r->sync_time = (7 * r->sync_time + sk_earlier(r->now - r->timed_since, r->timing.election_min)) / 8;
}

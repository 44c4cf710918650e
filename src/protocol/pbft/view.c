// The view change. A replica leaves its view when its timer runs out, when f + 1 members or the primary have left, or
// when no quorum remains to vote. A quorum of TIMEOUTs begins the next view for everybody who sees them (B18). Timers
// never affect safety.
#include "protocol/pbft/replica.h"

static void restart_timers(sk_pbft_replica *r)
{
    r->stalled_since = r->now;
    for (unsigned i = 0; i < r->trust->count; i++) {
        r->members[i].slot.since = r->now;
        r->members[i].slot.late = false;
    }
}

// Only such a primary is given ever more time.
static bool primary_may_be_slow(const sk_pbft_replica *r)
{
    const sk_pbft_member *primary = &r->members[sk_pbft_primary_of(r, r->view)];
    return primary->linked && primary->abstains != r->view;
}

void sk_pbft_enter(sk_pbft_replica *r, uint64_t view)
{
    SK_ASSERT(view > r->view);
    bool was_slow = primary_may_be_slow(r);
    if (was_slow && r->doublings < SK_PBFT_DOUBLINGS_MAX) r->doublings++;
    r->view = view;
    r->left = r->mute = r->has_base = r->outbox.sent = false;
    r->doubted = r->commit_sent = r->outbox.delay = 0;
    r->status_at = SK_NEVER;
    for (unsigned i = 0; i < SK_PBFT_WINDOW; i++) sk_pbft_entry_deinit(&r->early[i]);
    for (unsigned i = 0; i < r->trust->count; i++) r->members[i].slot.proposed = false;
    restart_timers(r);
    r->view_record = sk_pbft_save(r);
}

void sk_pbft_on_timeouts(sk_pbft_replica *r, const sk_pbft_timeouts *timeouts)
{
    if (timeouts->view < r->view || !sk_pbft_timeouts_valid(r->trust, timeouts)) return;
    r->timeouts = *timeouts;
    sk_pbft_enter(r, timeouts->view + 1);
}

// Sets r->timeouts if a quorum has left `view` with locks no higher than `bound` (NULL: with any).
static bool gather(sk_pbft_replica *r, uint64_t view, const sk_pbft_point *bound)
{
    unsigned signers = 0, count = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        sk_pbft_point claimed = sk_pbft_claimed(&r->members[i].claim);
        if (r->members[i].timed_out != view || (bound && sk_pbft_above(&claimed, bound))) continue;
        signers |= 1u << i;
        count++;
    }
    if (count < sk_trust_quorum(r->trust)) return false;
    r->timeouts.view = view;
    r->timeouts.signers = (uint8_t)signers;
    for (unsigned i = 0; i < r->trust->count; i++) r->timeouts.claims[i] = r->members[i].claim;
    return true;
}

void sk_pbft_on_timeout(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message)
{
    sk_pbft_member *member = &r->members[from];
    uint64_t view = message->number;
    sk_pbft_claim claim = {.view = message->lock->point.view, .position = message->lock->point.position};
    claim.signature = message->signature;
    if (view <= member->timed_out || !sk_pbft_claim_valid(r->trust, from, view, &claim)) return;
    member->timed_out = view;
    member->claim = claim;
    if (view >= r->view && gather(r, view, NULL)) sk_pbft_enter(r, view + 1);
}

// A replica that others have carried into a view still owes its TIMEOUT of the one before: the primary may need it to
// replace a liar's. That ends once the view's base may have lowered the lock, which after a restart is not known.
static uint64_t owed_timeout(const sk_pbft_replica *r)
{
    if (r->recovering) return 0;
    if (r->left) return r->view;
    return sk_pbft_has_begun(r) || r->has_base || r->mute ? 0 : r->view - 1;
}

void sk_pbft_send_timeout(sk_pbft_replica *r, unsigned to)
{
    sk_pbft_message message = {
        .kind = SK_PBFT_TIMEOUT, .number = owed_timeout(r), .lock = &r->lock, .timeouts = &r->timeouts};
    if (!message.number) return;
    if (message.number > r->timeout_sent) {
        r->timeout_sent = message.number;
        sk_pbft_save(r);
        to = SK_PBFT_ALL;
    }
    sk_pbft_point rank = {.view = r->lock.point.view, .position = r->lock.point.position};
    sk_pbft_sign(r->trust, SK_PURPOSE_TIMEOUT, &rank, message.number, &message.signature);
    sk_pbft_send(r, to, &message, r->state_record);
}

static bool others_have_left(const sk_pbft_replica *r)
{
    unsigned count = 0;
    for (unsigned i = 0; i < r->trust->count; i++) count += r->members[i].timed_out >= r->view;
    return count > sk_trust_faults(r->trust) || r->members[sk_pbft_primary_of(r, r->view)].timed_out >= r->view;
}

// Those who have left or abstain vote no more in this view. If the rest are no quorum, the timer need not show it.
static bool lacks_quorum(const sk_pbft_replica *r)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < r->trust->count; i++)
        voters += r->members[i].timed_out < r->view && r->members[i].abstains != r->view;
    return voters < sk_trust_quorum(r->trust);
}

// Rule 11. A directory that was replaced and is started again looks intact, but its successor may have proposed in this
// view. If so, a bundle of the successor is below our base (rule 9). We go on voting, since it may also be one that our
// own last life left under way. The TIMEOUTs that we have gathered show that no later view has begun.
static bool passes_turn(sk_pbft_replica *r)
{
    uint64_t life = sk_pbft_last_life(r, r->lock.point.position);
    if (life == r->life || life == r->life_known) return false;
    r->life_known = life;
    return true;
}

// Rule 8. A liar may claim a lock that does not exist, or whose batches only it has. So the primary raises its own lock
// as far as it can get the batches, and waits for a quorum of TIMEOUTs at or below that.
static void choose_base(sk_pbft_replica *r)
{
    if (r->has_base || !sk_pbft_is_primary(r) || !sk_pbft_may_prepare(r) || sk_pbft_has_begun(r)) return;
    if (r->lock.point.position < sk_pbft_committed(r) || !sk_pbft_log_holds(&r->log, &r->lock.point)) return;
    if (r->view > 1 && !gather(r, r->view - 1, &r->lock.point)) return;
    if (passes_turn(r)) {
        r->left = true;
        sk_pbft_send_timeout(r, SK_PBFT_ALL);
        return;
    }
    r->base = r->lock;
    r->has_base = true;
}

void sk_pbft_view_advance(sk_pbft_replica *r)
{
    if (!r->left && (others_have_left(r) || lacks_quorum(r))) r->left = true;
    if (owed_timeout(r) > r->timeout_sent) sk_pbft_send_timeout(r, SK_PBFT_ALL);
    choose_base(r);
}

// ---- The timer ----

bool sk_pbft_reaches_quorum(const sk_pbft_replica *r)
{
    unsigned linked = 0;
    for (unsigned i = 0; i < r->trust->count; i++) linked += r->members[i].linked;
    return linked >= sk_trust_quorum(r->trust);
}

void sk_pbft_on_link(sk_pbft_replica *r, unsigned member, bool up)
{
    if (r->members[member].linked == up) return;
    if (!sk_pbft_reaches_quorum(r)) restart_timers(r);
    r->members[member].linked = up;
    r->members[member].reported = false;
    for (unsigned i = 0; i < r->trust->count; i++) r->members[i].slot.given &= ~(1u << member);
    r->members[member].poll_pause = r->members[member].resend_at = 0;
    if (up) r->status_at = r->status_pause = 0;
    if (up && member == sk_pbft_primary_of(r, r->view)) r->outbox.sent = false;
}

bool sk_pbft_is_unfinished(const sk_pbft_replica *r)
{
    return sk_pbft_log_tip(&r->log)->position > sk_pbft_committed(r) ||
           (r->view > 1 && r->ordered.point.view < r->view);
}

// A replica that is cut off or catching up cannot judge the primary.
sk_ns sk_pbft_view_deadline(const sk_pbft_replica *r)
{
    if (r->left || !sk_pbft_reaches_quorum(r) || r->decided.point.position > sk_pbft_committed(r)) return SK_NEVER;
    sk_ns since = sk_pbft_is_unfinished(r) ? r->stalled_since : SK_NEVER;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (sk_pbft_is_due(r, i) && r->members[i].slot.since < since) since = r->members[i].slot.since;
    }
    if (primary_may_be_slow(r)) return since == SK_NEVER ? SK_NEVER : since + sk_pbft_timeout(r);
    return since == SK_NEVER ? r->stalled_since + r->timing.election_max : since + r->timing.election_min / 4;
}

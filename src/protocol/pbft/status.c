// While work is open, or a member is not known to be level with us, replicas exchange STATUS. It carries the
// certificates that move the receiver on, and tells it what to send again. An idle space sends nothing.
#include "protocol/pbft/replica.h"

// Repeats must not fill a slow link. So a repeat waits so many times as long as the last one took.
enum { PAUSE_FACTOR = 4 };

static void send_status(sk_pbft_replica *r, unsigned to, bool asks)
{
    sk_pbft_message message = {.kind = SK_PBFT_STATUS,
                               .number = r->view,
                               .committed = sk_pbft_committed(r),
                               .asks = asks,
                               .lock = &r->lock,
                               .commit = &r->commit,
                               .timeouts = &r->timeouts};
    message.point = *sk_pbft_log_tip(&r->log);
    sk_pbft_send(r, to, &message, 0);
}

static void resend_votes(sk_pbft_replica *r, unsigned to, bool commits, const sk_pbft_point *above)
{
    for (unsigned i = 0; i < SK_PBFT_WINDOW; i++) {
        const sk_pbft_vote *vote = &r->members[r->self].votes[commits][i];
        if (vote->point.view != r->view || vote->point.position <= r->commit.point.position) continue;
        sk_pbft_message message = {.kind = commits ? SK_PBFT_COMMIT : SK_PBFT_PREPARE};
        message.point = vote->point;
        message.signature = vote->signature;
        if (sk_pbft_above(&vote->point, above)) sk_pbft_send(r, 1u << to, &message, 0);
    }
}

static void resend_bulk(sk_pbft_replica *r, unsigned to, const sk_pbft_point *its_tip)
{
    for (unsigned i = 0; i < r->trust->count; i++) {
        bool wanted = to == sk_pbft_primary_of(r, r->view) || (i == r->self && r->members[i].slot.late);
        if (wanted && sk_pbft_is_due(r, i)) sk_pbft_send_bundle(r, i, 1u << to);
    }
    if (!sk_pbft_is_primary(r) || !sk_pbft_may_prepare(r)) return;
    for (uint64_t position = sk_pbft_committed(r) + 1; position <= sk_pbft_log_tip(&r->log)->position; position++) {
        const sk_pbft_point *point = &sk_pbft_log_at(&r->log, position)->point;
        if (point->view == r->view && sk_pbft_above(point, its_tip)) sk_pbft_send_proposal(r, position, 1u << to);
    }
}

// STATUS does not say which bundles a member has. So what was slow to arrive is slow to be repeated.
static void put_off_resending(const sk_pbft_replica *r, sk_pbft_member *member)
{
    sk_ns took = r->now - member->bulk_at;
    sk_ns at = r->now + PAUSE_FACTOR * (took < sk_pbft_timeout(r) ? took : sk_pbft_timeout(r));
    if (at > member->resend_at) member->resend_at = at;
}

void sk_pbft_on_status(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message, sk_ns arrived)
{
    sk_pbft_member *member = &r->members[from];
    sk_ns pause = r->timing.heartbeat_active / 2;
    member->reported = true;
    member->view = message->number;
    member->committed = message->committed;
    if (message->asks) send_status(r, 1u << from, false);
    sk_ns poll_pause = PAUSE_FACTOR * (r->now - member->polled_at);
    if (!message->asks && poll_pause < member->poll_pause) member->poll_pause = poll_pause;
    if (r->now < member->help_at) return;
    member->help_at = r->now + pause;
    if (message->number <= r->view + 1) sk_pbft_send_timeout(r, 1u << from);
    if (r->recovering) // it can neither lead, vote nor sign a TIMEOUT
        sk_pbft_send(r, 1u << from, &(sk_pbft_message){.kind = SK_PBFT_ABSTAIN, .number = r->view}, 0);
    resend_votes(r, from, false, &message->lock->point);
    resend_votes(r, from, true, &message->commit->point);
    bool in_flight = arrived && arrived <= member->bulk_at;
    if (in_flight) put_off_resending(r, member);
    in_flight |= r->now < member->bulk_at + pause || r->now < member->resend_at;
    if (!in_flight && message->number == r->view) resend_bulk(r, from, &message->point);
}

static unsigned members_to_ask(const sk_pbft_replica *r)
{
    bool open = sk_pbft_is_unfinished(r) || (r->left && sk_pbft_is_primary(r));
    unsigned linked = 0, different = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        const sk_pbft_member *member = &r->members[i];
        open |= sk_pbft_is_due(r, i) || (r->left && !member->linked && i == sk_pbft_primary_of(r, r->view));
        if (i == r->self || !member->linked) continue;
        linked |= 1u << i;
        if (!member->reported || member->view != r->view || member->committed != sk_pbft_committed(r))
            different |= 1u << i;
    }
    return open ? linked : different;
}

// A STATUS is long and overtakes bulk, so at a fixed rate it could keep all batches out. An answer shortens the pause.
static void poll_members(sk_pbft_replica *r, unsigned members)
{
    unsigned to = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        sk_pbft_member *member = &r->members[i];
        if (!(members >> i & 1) || r->now < member->polled_at + member->poll_pause) continue;
        member->polled_at = r->now;
        member->poll_pause = r->timing.election_min;
        to |= 1u << i;
    }
    if (to) send_status(r, to, true);
}

// The pause doubles while nothing is committed.
void sk_pbft_status_advance(sk_pbft_replica *r)
{
    if (r->status_at != SK_NEVER && r->now < r->status_at) return;
    unsigned to = members_to_ask(r);
    if (r->status_at != SK_NEVER) poll_members(r, to);
    r->status_pause = r->status_at != SK_NEVER && r->status_pause ? 2 * r->status_pause : r->timing.heartbeat_active;
    if (r->status_pause > r->timing.heartbeat_idle) r->status_pause = r->timing.heartbeat_idle;
    r->status_at = to ? r->now + r->status_pause : SK_NEVER;
}

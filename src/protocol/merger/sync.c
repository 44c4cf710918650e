// Catch-up: requests, and answers in parts.
//
// A timeout grows only when what it waited for arrives after all. So a slow link gets the time that it needs. A single
// stall looks the same, so it is forgotten again: a peer that hangs later must not delay a request to another for long.
#include "base/assert.h"
#include "protocol/merger/merger.h"

static const sk_ns timeout = 10 * SK_S; // for the next part, which may wait for the peer's disk
// For the next grant. Longer than the requester's timeout, and allows for a slow disk there.
static const sk_ns answer_timeout = 60 * SK_S;
static const sk_ns timeout_max = 600 * SK_S; // for either: a full part at about 110 bytes a second
static const sk_ns wait_kept = 1800 * SK_S;  // after the last part. A narrow link can pass none for several timeouts
static const sk_ns repair_pause = 60 * SK_S; // between full walks from one peer

static sk_ns longer(sk_ns a, sk_ns b)
{
    return a > b ? a : b;
}

static sk_ns timeout_after(sk_ns longest_wait, sk_ns at_least)
{
    return longer(at_least, 2 * longest_wait < timeout_max ? 2 * longest_wait : timeout_max);
}

static sk_ns ask_deadline(const sk_merger_ask *ask)
{
    return ask->peer && !ask->held ? ask->since + timeout_after(ask->longest, timeout) : SK_NEVER;
}

// We have missed the request's deadline ourselves, and cannot tell since when. No wait then says anything of a link.
static bool has_slept(const sk_merger *merger)
{
    return merger->now > SK_S && merger->now - SK_S > ask_deadline(&merger->ask);
}

static sk_ns answer_deadline(const sk_merger_peer *peer)
{
    return peer->asking ? peer->since + timeout_after(peer->grant_wait, answer_timeout) : SK_NEVER;
}

// ---- Asking ----

bool sk_merger_may_ask(sk_merger *merger)
{
    merger->owed = merger->disk_behind && merger->durable < merger->brought;
    return !merger->ask.peer && !merger->owed && !merger->job;
}

bool sk_merger_may_repair(const sk_merger *merger, const sk_merger_peer *peer)
{
    return peer->needs_repair && (peer->repaired_at == 0 || merger->now - peer->repaired_at >= repair_pause);
}

bool sk_merger_is_ahead(const sk_merger *merger, const sk_merger_peer *peer)
{
    return peer->reported && !sk_vector_covers(sk_merger_seen(merger), &peer->told);
}

void sk_merger_ask_peer(sk_merger *merger, sk_merger_peer *peer, uint8_t kind, bool everything)
{
    SK_ASSERT(!merger->ask.peer);
    if (everything) peer->repaired_at = merger->now;
    peer->needs_repair = false;
    merger->ask = (sk_merger_ask){.peer = peer, .session = ++merger->session, .since = merger->now};
    if (merger->now >= peer->part_at + wait_kept) peer->part_wait = 0;
    if (merger->now >= longer(peer->late_since, peer->part_at) + wait_kept) peer->late = 0;
    merger->ask.longest = peer->part_wait;
    merger->ask.repair = everything;
    merger->counts.asks++;
    sk_merger_message message = {
        .kind = kind, .session = merger->ask.session, .flag = everything, .seen = *sk_merger_seen(merger)};
    sk_merger_send(merger, peer->id, &message, 0);
}

void sk_merger_abandon_ask(sk_merger *merger)
{
    if (merger->ask.repair) merger->ask.peer->repaired_at = 0;
    merger->ask = (sk_merger_ask){0};
}

void sk_merger_got_state(sk_merger *merger)
{
    if (merger->ask.repair && merger->ask.peer->repairs < SK_MERGER_REPAIRS) merger->ask.peer->repairs++;
    merger->ask.repair = false;
}

static void note_wait(sk_merger *merger, sk_merger_peer *peer, sk_ns since)
{
    peer->late = 0;
    if (!has_slept(merger)) peer->part_wait = longer(peer->part_wait, merger->now - since);
    if (merger->ask.peer == peer) merger->ask.longest = longer(merger->ask.longest, peer->part_wait);
}

bool sk_merger_is_asked(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message)
{
    sk_merger_ask *ask = &merger->ask;
    peer->part_at = merger->now;
    bool is_current = ask->peer == peer && ask->session == message->session;
    if (is_current && ask->parts + 1 == message->number) {
        if (!ask->parts) peer->part_wait = 0;
        note_wait(merger, peer, ask->since);
        return true;
    }
    merger->counts.ignored.other_session++;
    if (is_current) peer->late = 0; // a part before it was lost, so the link is lossy rather than slow
    if (peer->late && message->session >= peer->late) note_wait(merger, peer, peer->late_since);
    // Our answer is queued behind the parts of those that we abandoned.
    if (ask->peer == peer && message->session < ask->session) ask->since = merger->now;
    return false;
}

void sk_merger_grant(sk_merger *merger, const sk_merger_peer *peer, uint8_t kind, const sk_merger_message *message)
{
    bool held = merger->disk_behind && merger->number > merger->durable;
    merger->ask.parts++;
    merger->brought = merger->number;
    merger->ask.held = held ? merger->number : 0;
    merger->ask.since = merger->now;
    sk_merger_message grant = {.kind = kind, .session = message->session, .number = message->number};
    sk_merger_send(merger, peer->id, &grant, merger->ask.held);
}

bool sk_merger_on_durable(sk_merger *merger, const sk_event *event)
{
    merger->durable = event->durable.number;
    if (merger->ask.held && merger->durable >= merger->ask.held) {
        merger->ask.held = 0;
        merger->ask.since = merger->now;
    }
    return merger->owed && merger->durable >= merger->brought;
}

bool sk_merger_claims_ours(const sk_merger *merger, const sk_vector *vector)
{
    sk_actor self = sk_merger_self(merger);
    return sk_vector_get(vector, self) > sk_vector_get(sk_merger_seen(merger), self);
}

bool sk_merger_is_implausible(const sk_merger *merger, sk_actor actor)
{
    const sk_merger_peer *peer = sk_merger_find_peer(merger, sk_actor_node(actor));
    uint64_t known = sk_actor_node(actor) == merger->self ? merger->life : peer ? peer->life : 0;
    uint64_t life = sk_actor_life(actor), times = peer ? peer->times : merger->times;
    if (!peer && merger->version && sk_actor_node(actor) != merger->self) times = UINT8_MAX; // it may have been removed
    bool accepted = life <= known || sk_vector_get(sk_merger_seen(merger), actor);
    // We may not have heard of the latest seat change yet.
    return (sk_life_time(life) >= SK_LIFE_PLAUSIBLE_MAX || sk_life_times(life) > times + 1) && !accepted;
}

// ---- Answering ----

void sk_merger_stop_answering(sk_merger *merger, sk_merger_peer *peer)
{
    if (peer->walk) merger->ops->walk_close(peer->walk);
    peer->walk = NULL;
    peer->asking = false;
}

bool sk_merger_begin_answer(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message)
{
    if (message->session <= peer->session) return false;
    sk_merger_stop_answering(merger, peer);
    peer->asking = true;
    peer->session = message->session;
    peer->sent = peer->acknowledged = 0;
    peer->since = merger->now;
    peer->timed_out = false;
    return true;
}

void sk_merger_open_walk(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message)
{
    peer->walk = merger->ops->walk_open(merger->machine, message->flag ? NULL : &message->seen);
    merger->counts.walks++;
    merger->counts.full_walks += merger->ops->walk_full(peer->walk);
}

bool sk_merger_on_grant(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message)
{
    if (peer->timed_out && peer->session == message->session) {
        peer->grant_wait = merger->now - peer->since;
        peer->timed_out = false;
    }
    bool ours = peer->asking && peer->session == message->session && message->number <= peer->sent &&
                message->number > peer->acknowledged;
    if (!ours) return false;
    peer->acknowledged = message->number;
    peer->since = merger->now;
    return true;
}

size_t sk_merger_part_size(const sk_merger *merger)
{
    size_t limit = merger->limits.message_bytes_max;
    return limit && limit < SK_MERGER_PART_SIZE ? limit : SK_MERGER_PART_SIZE;
}

bool sk_merger_has_room(const sk_merger_peer *peer)
{
    return peer->asking && peer->sent - peer->acknowledged < SK_MERGER_PARTS_MAX;
}

void sk_merger_send_part(sk_merger *merger, sk_merger_peer *peer, uint8_t kind, uint64_t after)
{
    sk_merger_message message = {
        .kind = kind, .session = peer->session, .number = ++peer->sent, .bytes = sk_buffer_slice(&merger->scratch)};
    sk_merger_send(merger, peer->id, &message, after);
}

void sk_merger_send_end(sk_merger *merger, sk_merger_peer *peer, uint8_t kind, uint64_t after)
{
    sk_merger_message message = {.kind = kind, .session = peer->session, .number = peer->sent + 1};
    if (peer->walk) {
        message.flag = merger->ops->walk_full(peer->walk);
        message.seen = *merger->ops->walk_seen(peer->walk);
        message.base = *merger->ops->walk_base(peer->walk);
    }
    sk_merger_send(merger, peer->id, &message, after);
    sk_merger_stop_answering(merger, peer);
}

// ---- Timeouts ----

bool sk_merger_sync_tick(sk_merger *merger)
{
    for (size_t i = 0; i < merger->peer_count; i++) {
        sk_merger_peer *peer = merger->peers[i];
        if (merger->now < answer_deadline(peer)) continue;
        sk_merger_stop_answering(merger, peer);
        peer->timed_out = true;
    }
    const sk_merger_ask *ask = &merger->ask;
    if (merger->now < ask_deadline(ask)) return false;
    if (!ask->peer->late) {
        ask->peer->late = ask->session;
        ask->peer->late_since = ask->since;
    }
    for (size_t i = 0; has_slept(merger) && i < merger->peer_count; i++) merger->peers[i]->late = 0;
    merger->counts.given_up++;
    return true;
}

sk_ns sk_merger_sync_deadline(const sk_merger *merger)
{
    sk_ns at = ask_deadline(&merger->ask);
    for (size_t i = 0; i < merger->peer_count; i++) {
        sk_ns until = answer_deadline(merger->peers[i]);
        if (until < at) at = until;
    }
    return at;
}

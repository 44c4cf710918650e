// Rules 5 to 7: reports, digest comparison and settling.
#include "protocol/crdt/crdt.h"

// Bounds of the pause between repeated reports.
static const sk_ns repeat_min = SK_S, repeat_max = 8 * SK_S;

// Whether the state holds nothing beyond V, and our list of members is on disk.
static bool is_exact(const sk_crdt_replica *crdt)
{
    return crdt->core.ask.peer == NULL && crdt->core.operations.size == 0 && !crdt->core.unsaved &&
           sk_vector_covers(sk_crdt_seen(crdt), &crdt->torn);
}

// Copies the entries of the node's earlier lives to `out`. Returns the last unretired one, or 0.
static sk_actor lives_before(const sk_vector *vector, sk_actor present, sk_vector *out)
{
    sk_actor last = 0;
    for (size_t i = 0; i < vector->count; i++) {
        sk_dot life = vector->list[i];
        if (sk_actor_node(life.actor) != sk_actor_node(present) || life.actor >= present) continue;
        if (life.counter != SK_RETIRED) last = life.actor;
        if (life.counter == SK_RETIRED) sk_vector_retire(out, life.actor);
        else sk_vector_raise(out, life.actor, life.counter);
    }
    return last;
}

// The same for all that the state holds, strays included.
static sk_actor lives_held(const sk_crdt_replica *crdt, sk_actor present, sk_vector *out)
{
    sk_vector shown = {0};
    crdt->core.ops->shown(crdt->core.machine, &shown);
    sk_actor last = lives_before(&shown, present, out);
    sk_vector_deinit(&shown);
    return last;
}

// Rule 9. The state itself tells, so this also works after a restart, and for strays that a third node passed on.
static bool holds_strays(const sk_crdt_replica *crdt, const sk_crdt_peer *peer)
{
    sk_vector held = {0};
    lives_held(crdt, sk_actor_make(peer->core.id, peer->core.life), &held);
    bool strays = !sk_vector_covers(sk_crdt_seen(crdt), &held);
    sk_vector_deinit(&held);
    return strays;
}

static void report_to(sk_crdt_replica *crdt, sk_crdt_peer *peer, bool wanted)
{
    sk_merger_message message = {
        .kind = SK_CRDT_REPORT,
        .heard_life = peer->core.life,
        .wanted = wanted,
        .flag = (uint8_t)((is_exact(crdt) ? SK_CRDT_EXACT : 0) | (holds_strays(crdt, peer) ? SK_CRDT_STRAYS : 0)),
        .base = crdt->closed};
    sk_merger_report(&crdt->core, peer->core.id, &message);
    if (wanted) return;
    crdt->repeat_pause = repeat_min;
    crdt->repeat_at = crdt->core.now + repeat_min;
}

void sk_crdt_report_to(sk_crdt_replica *crdt, sk_crdt_peer *peer)
{
    report_to(crdt, peer, false);
}

void sk_crdt_report_to_all(sk_crdt_replica *crdt)
{
    for (size_t i = 0; i < crdt->core.peer_count; i++) {
        if (crdt->peers[i].core.linked) sk_crdt_report_to(crdt, &crdt->peers[i]);
    }
}

static bool is_satisfied(const sk_crdt_replica *crdt, const sk_crdt_peer *peer)
{
    bool told = peer->told_here && peer->heard_life == crdt->core.life && !sk_merger_differs(&crdt->core, &peer->core);
    told &= peer->core.version == crdt->core.version && peer->core.exact;
    return !peer->core.linked || (told && sk_vector_compare(&peer->core.told, sk_crdt_seen(crdt)) == SK_ORDER_EQUAL);
}

static bool all_satisfied(const sk_crdt_replica *crdt)
{
    for (size_t i = 0; i < crdt->core.peer_count; i++) {
        if (!is_satisfied(crdt, &crdt->peers[i])) return false;
    }
    return true;
}

// Whether we have all of the peer's own changes that it reported, and those of removed nodes.
static bool has_its_own(const sk_crdt_replica *crdt, const sk_merger_peer *peer)
{
    for (size_t i = 0; i < peer->told.count; i++) {
        sk_dot told = peer->told.list[i];
        sk_node_id node = sk_actor_node(told.actor);
        bool removed = node != crdt->core.self && !sk_merger_find_peer(&crdt->core, node);
        if ((node == peer->id || removed) && !sk_vector_has(sk_crdt_seen(crdt), told)) return false;
    }
    return true;
}

// Settling drops reset tallies, which a peer's change concurrent with the reset may still need, here or on a node that
// copies our state. Such a change was sent before the peer's report, but it may be held, dropped or part of an
// unfinished walk. So wait for it.
void sk_crdt_settle(sk_crdt_replica *crdt)
{
    bool all = crdt->core.ask.peer == NULL;
    for (size_t i = 0; i < crdt->core.peer_count; i++) {
        const sk_merger_peer *peer = &crdt->peers[i].core;
        all &= peer->reported && has_its_own(crdt, peer);
    }
    if (all) sk_merger_settle(&crdt->core);
    const sk_vector *closed = &crdt->closed;
    if (closed->count &&
        sk_vector_get(crdt->core.ops->base(crdt->core.machine), closed->list[closed->count - 1].actor) == SK_RETIRED)
        sk_vector_clear(&crdt->closed); // all peers have adopted the closing
}

// Our earlier lives can be closed when every peer, after hearing of our current life, reports no more of them than we
// have.
//
// Only their own node can decide that. Suppose A sends c to B and crashes before c is durable. Neither A nor C knows c,
// and B's last report to C predates it. If C closed the life, it would never accept c from B. B's report to A, however,
// comes over a new link: operations held from the old link are gone, and anything B gets later is durable on another
// node (rule 8), which reports it too. The report also says whether B holds strays (rule 9).
static bool has_nobody_more(const sk_crdt_replica *crdt, sk_actor self)
{
    if (!sk_merger_members_agree(&crdt->core)) return false;
    for (size_t k = 0; k < crdt->core.peer_count; k++) {
        const sk_crdt_peer *peer = &crdt->peers[k];
        if (!peer->core.reported || peer->heard_life != crdt->core.life || peer->owed) return false;
        for (size_t i = 0; i < peer->core.told.count; i++) {
            sk_dot told = peer->core.told.list[i];
            if (sk_actor_node(told.actor) == sk_actor_node(self) && !sk_vector_has(sk_crdt_seen(crdt), told))
                return false;
        }
        // Half a key that an older release has merged shows in the digest alone. Let the repair spread it first.
        if (sk_merger_differs(&crdt->core, &peer->core)) return false;
    }
    return true;
}

static void join_marks(sk_crdt_replica *crdt, const sk_vector *marks)
{
    crdt->core.ops->join(crdt->core.machine, marks, NULL);
    sk_crdt_persist_joined(crdt, marks, &(sk_vector){0}, false);
    sk_merger_changed(&crdt->core);
}

static void take_mark(sk_crdt_replica *crdt, sk_actor last)
{
    sk_vector mark = {0};
    sk_vector_retire(&mark, last);
    join_marks(crdt, &mark);
    sk_vector_deinit(&mark);
}

// Rule 10.
static void retire_removed(sk_crdt_replica *crdt)
{
    sk_vector marks;
    if (!is_exact(crdt) || !sk_merger_removed_lives(&crdt->core, &marks)) return;
    join_marks(crdt, &marks);
    sk_vector_deinit(&marks);
}

void sk_crdt_close_lives(sk_crdt_replica *crdt)
{
    sk_actor self = sk_merger_self(&crdt->core);
    sk_vector before = {0};
    sk_actor last = lives_held(crdt, self, &before);
    if (last && !crdt->core.unseated && has_nobody_more(crdt, self)) {
        sk_vector_copy(&crdt->closed, &before);
        take_mark(crdt, last);
        crdt->core.counts.closed++;
    }
    sk_vector_deinit(&before);
}

// `closed` is the final extent of the peer's earlier lives. We retire them if we have all of it; otherwise we catch up
// first.
static void adopt(sk_crdt_replica *crdt, const sk_crdt_peer *peer, const sk_vector *closed)
{
    sk_vector before = {0};
    sk_actor last = lives_before(closed, sk_actor_make(peer->core.id, peer->core.life), &before);
    bool its_own = sk_vector_compare(&before, closed) == SK_ORDER_EQUAL;
    bool fresh = last && sk_vector_get(sk_crdt_seen(crdt), last) != SK_RETIRED &&
                 sk_vector_get(&peer->core.told, last) == SK_RETIRED;
    if (its_own && fresh && sk_vector_covers(sk_crdt_seen(crdt), closed)) take_mark(crdt, last);
    sk_vector_deinit(&before);
}

static void restart_life(sk_crdt_replica *crdt, const sk_crdt_peer *peer)
{
    uint64_t beyond = sk_merger_outlived(&crdt->core, &peer->core);
    if (!beyond) return;
    sk_crdt_begin_life(crdt, beyond);
    sk_crdt_report_to_all(crdt);
}

// A peer that reports less than before has a rolled-back disk. The rest of its walk may never come.
static void notice_back(sk_crdt_replica *crdt, const sk_crdt_peer *peer, const sk_vector *tells)
{
    if (!sk_vector_covers(tells, &peer->core.told)) sk_vector_clear(&crdt->torn);
}

// Rule 9. A peer reports strays until their life is closed, but one walk from it is enough.
static void notice_strays(sk_crdt_peer *peer, const sk_merger_message *report)
{
    bool strays = report->flag & SK_CRDT_STRAYS;
    if (!strays || report->heard_life != peer->heard_life) peer->fetching = peer->fetched = false;
    peer->owed = strays && !peer->fetched;
}

void sk_crdt_on_report(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message)
{
    bool born = peer->core.life != message->life; // a new life needs a report that acknowledges it
    notice_back(crdt, peer, &message->seen);
    notice_strays(peer, message);
    sk_merger_on_report(&crdt->core, &peer->core, message, message->flag & SK_CRDT_EXACT);
    peer->told_here = true;
    peer->heard_life = message->heard_life;
    restart_life(crdt, peer);
    adopt(crdt, peer, &message->base);
    sk_crdt_settle(crdt);
    sk_crdt_close_lives(crdt);
    sk_merger_compare(&crdt->core, &peer->core, peer->core.exact && is_exact(crdt));
    retire_removed(crdt);
    if (born || message->wanted) sk_crdt_report_to(crdt, peer);
    if (all_satisfied(crdt)) crdt->repeat_at = SK_NEVER;
    else if (crdt->repeat_at == SK_NEVER) crdt->repeat_at = crdt->core.now + repeat_max;
    sk_crdt_catch_up(crdt);
}

sk_ns sk_crdt_report_deadline(const sk_crdt_replica *crdt)
{
    return crdt->core.report_at < crdt->repeat_at ? crdt->core.report_at : crdt->repeat_at;
}

// The last report may have been lost, so repeat it to peers with a different V or digest, and ask for theirs.
static void repeat(sk_crdt_replica *crdt)
{
    if (crdt->core.now < crdt->repeat_at) return;
    crdt->repeat_at = SK_NEVER;
    if (all_satisfied(crdt)) return;
    for (size_t i = 0; i < crdt->core.peer_count; i++) {
        if (!is_satisfied(crdt, &crdt->peers[i])) report_to(crdt, &crdt->peers[i], true);
    }
    crdt->repeat_pause = crdt->repeat_pause * 2 < repeat_max ? crdt->repeat_pause * 2 : repeat_max;
    crdt->repeat_at = crdt->core.now + crdt->repeat_pause;
}

void sk_crdt_report_tick(sk_crdt_replica *crdt)
{
    repeat(crdt);
    if (!sk_merger_report_due(&crdt->core)) return;
    sk_crdt_report_to_all(crdt);
    retire_removed(crdt);
    sk_crdt_settle(crdt);
    if (!crdt->core.peer_count) sk_crdt_close_lives(crdt);
}

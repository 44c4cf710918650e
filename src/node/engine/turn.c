// The engines' part of a turn. Only spaces that were touched or are due take part.
#include "node/engine/engine.h"

#include "node/engine/answers.h"
#include "node/engine/behind.h"
#include "node/engine/byzantine.h"
#include "node/engine/confirm.h"
#include "node/engine/durability.h"
#include "node/engine/hold.h"
#include "node/engine/log.h"
#include "node/engine/log_room.h"
#include "node/engine/mend.h"
#include "node/engine/relog.h"
#include "node/engine/snapshot_job.h"
#include "node/engine/step.h"
#include "node/engine/transfer.h"
#include "node/history/history.h"
#include "node/space/timekeeper.h"

enum { TICKS_A_TURN_MAX = 4 };

// ---- One space ----

// The replica judges its primary by these.
static void tell_round_trips(sk_engine *engine)
{
    if (engine->env->now < engine->byzantine->round_trips_at) return;
    engine->byzantine->round_trips_at = engine->env->now + SK_S;
    for (size_t i = 0; i < engine->members->peer_count; i++) {
        const sk_peer *peer = &engine->members->peers[i];
        if (!engine->space.protocol->peer_status(engine->space.replica, peer->id).linked) continue;
        sk_engine_step(engine, (sk_event){.kind = SK_EVENT_LINK,
                                          .link = {.peer = peer->id, .up = true, .round_trip = peer->round_trip}});
    }
}

// The newest snapshot may have been written, received, or found at the start.
static void turn_byzantine(sk_engine *engine)
{
    sk_byzantine *byzantine = engine->byzantine;
    const sk_snapshot_info *info = &engine->snapshot;
    if (!engine->space.status.leader) return; // the replica does not run
    tell_round_trips(engine);
    if (byzantine->told != info->position && info->position <= engine->space.applied) {
        byzantine->told = info->position;
        sk_engine_step(
            engine,
            (sk_event){.kind = SK_EVENT_SNAPSHOT_TAKEN,
                       .snapshot = {.position = info->position, .digest = &byzantine->digest, .size = info->size}});
    }
    if (sk_byzantine_expiry(engine) > engine->env->now) return;
    byzantine->advance_again = SK_NEVER; // until the next batch
    sk_engine_order(engine, &(sk_envelope){.number = 1});
}

// Scripts wait for a state that has diverged, so the order that ends that must pass them.
static void order_mending(sk_engine *engine)
{
    sk_buffer order = {0};
    if (sk_mend_take_order(engine, &order)) sk_engine_order_control_first(engine, sk_buffer_slice(&order));
    sk_buffer_deinit(&order);
}

static void order_leases(sk_engine *engine)
{
    sk_buffer orders = engine->pending.remote_reads.leases.orders;
    engine->pending.remote_reads.leases.orders = (sk_buffer){0};
    sk_reader reader = sk_reader_make(sk_buffer_slice(&orders));
    while (sk_reader_left(&reader) && sk_space_leads(&engine->space))
        sk_engine_order(engine,
                        &(sk_envelope){.flags = SK_ENVELOPE_CONTROL, .number = 1, .command = sk_read_sized(&reader)});
    sk_buffer_deinit(&orders);
}

static bool waits_to_replay(const sk_engine *engine)
{
    return !sk_list_empty(&engine->fetches) && !sk_engine_is_fetching(engine);
}

static void turn(sk_engine *engine)
{
    sk_space *space = &engine->space;
    if (space->closing) return;
    sk_proposals_note_backlog(&engine->pending.proposals, engine->backlog.waiting.count ? engine->backlog.handed : 0);
    sk_engine_catch_up(engine);
    if (engine->byzantine) turn_byzantine(engine);
    bool confirmed;
    if (sk_confirm_take(engine, &confirmed))
        sk_engine_step(engine, (sk_event){.kind = SK_EVENT_CONFIRMED, .confirmed = confirmed});
    sk_timekeeper_turn(space);
    // Expiry comes before this turn's reads. The entry has no origin, so its number cannot clash with a client's.
    if (sk_space_clock_turn(&space->clock)) sk_engine_order(engine, &(sk_envelope){.number = 1});
    if (sk_proposals_turn(&engine->pending.proposals)) sk_engine_deliver(engine);
    if (engine->pending.remote_reads.leases.orders.size) order_leases(engine);
    if (space->diverged) order_mending(engine);
    sk_engine_order_waiting(engine);
    for (uint64_t request; (request = sk_reads_next(&engine->pending.reads));)
        sk_engine_step(engine, (sk_event){.kind = SK_EVENT_READ, .read.request = request});
    sk_broadcast_turn(&engine->pending.broadcast);
    sk_local_reads_turn(&engine->pending.local_reads);
    for (int i = 0; i < TICKS_A_TURN_MAX && space->protocol->deadline(space->replica) <= engine->env->now; i++) {
        sk_engine_step(engine, (sk_event){.kind = SK_EVENT_TICK});
    }
    if (engine->stable_wanted) sk_engine_step(engine, (sk_event){.kind = SK_EVENT_TICK, .syncing.wanted = true});
    engine->stable_wanted = false;
    sk_remote_reads_turn(&engine->pending.remote_reads);
    sk_answers_release(engine);
    space->status = space->protocol->status(space->replica);
    sk_behind_turn(engine);
    sk_meter_turn(&engine->meter, space, &engine->all->commits);
    sk_engine_release_log(engine);
    if (!waits_to_replay(engine)) sk_relog_turn(engine); // it is not stalled, and will soon take a snapshot
    sk_forward_flush(&engine->pending.forwards);
}

static sk_ns deadline(sk_engine *engine)
{
    sk_space *space = &engine->space;
    if (space->closing) return SK_NEVER;
    bool has_backlog = engine->backlog.waiting.count && !engine->backlog.halted;
    if (sk_answers_ready(engine) || has_backlog || engine->backlog.partial) return engine->env->now;
    if (sk_confirm_is_ready(engine) || engine->stable_wanted) return engine->env->now;
    sk_ns held = sk_engine_holds_until(engine);
    if (space->scripts.waiting.count && !held && sk_engine_is_settled(engine)) return engine->env->now;
    sk_ns at = sk_earlier(space->protocol->deadline(space->replica), held ? held : SK_NEVER);
    // Its replay waits for another space's, which may halt or close without a word.
    if (waits_to_replay(engine)) at = sk_earlier(at, engine->env->now + SK_S);
    at = sk_earlier(at, sk_pending_deadline(&engine->pending));
    at = sk_earlier(at, sk_space_clock_deadline(&space->clock));
    at = sk_earlier(at, sk_timekeeper_deadline(space));
    if (space->clock.keeper.pauses && sk_engine_is_settled(engine)) at = sk_earlier(at, space->clock.advance_again);
    if (engine->byzantine) at = sk_earlier(at, sk_byzantine_expiry(engine));
    at = sk_earlier(at, sk_snapshot_job_deadline(engine));
    if (engine->history)
        at = sk_earlier(at, sk_earlier(sk_history_deadline(engine->history), sk_mend_deadline(engine)));
    return sk_earlier(at, sk_transfer_deadline(engine));
}

static bool work_on_history(sk_engine *engine)
{
    sk_mend_work(engine);
    sk_log_seek_room(engine);
    bool more = sk_history_work(engine->history);
    if (engine->history->files.wants_room) sk_wal_room_wanted(engine->all->wal);
    engine->history->files.wants_room = false;
    engine->snapshot_wanted |= sk_history_wants_snapshot(engine->history, engine->snapshot.size);
    return more;
}

static bool work(sk_engine *engine)
{
    if (engine->space.closing) return false;
    bool more = engine->backlog.partial;
    if (more) sk_byzantine_resume(engine); // with the time that the other spaces have left
    if (engine->history) more |= work_on_history(engine);
    more |= sk_snapshot_job_work(engine, !sk_transfer_installing(engine) && !engine->backlog.partial);
    engine->at_checkpoint = false;
    more |= sk_transfer_work(engine);
    more |= engine->space.machine->ops->collect(engine->space.machine, 2000);
    return more;
}

// ---- All spaces ----

// Spaces that were touched, are due, or have disk work. All spaces if the log must be shortened.
static void choose_active(sk_engines *engines)
{
    bool all = sk_wal_over(engines->wal);
    engines->active_count = 0;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        if (all || engines->spaces->wake[i] <= engines->env->now || engines->spaces->watched[i])
            engines->active[engines->active_count++] = engines->spaces->list[i];
    }
}

void sk_engines_turn(sk_engines *engines)
{
    choose_active(engines);
    for (size_t i = 0; i < engines->active_count; i++) turn(sk_engine_of(engines->active[i]));
    sk_engines_flush(engines);
}

// Chunks that cannot be written would fill the memory. So the log stops, as it does when the whole disk fails.
static void bound_history(sk_engines *engines)
{
    bool overflows = false;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_engine *engine = sk_engine_of(engines->spaces->list[i]);
        overflows |= engine->history && !engine->space.closing && sk_pager_is_overflowing(&engine->history->pager);
    }
    sk_wal_hold(engines->wal, overflows && !engines->env->stopping);
}

bool sk_engines_work(sk_engines *engines)
{
    bool more = false;
    for (size_t i = 0; i < engines->active_count; i++) more |= work(sk_engine_of(engines->active[i]));
    sk_engines_log_repair(engines);
    bound_history(engines);
    return more;
}

void sk_engines_flush(sk_engines *engines)
{
    for (size_t i = 0; i < engines->active_count; i++)
        sk_forward_flush(&sk_engine_of(engines->active[i])->pending.forwards);
    sk_engines_log_flush(engines);
    // When our wall clock has jumped, peers must stop using its old reading.
    for (size_t i = 0; i < engines->members->peer_count; i++) {
        sk_peer *peer = &engines->members->peers[i];
        if (peer->linked && peer->told_sets != engines->members->wall.sets)
            sk_space_clock_tell(&engines->spaces->list[SK_SPACE_SYSTEM]->clock, peer, false);
    }
    sk_peers_flush(engines->members);
}

sk_ns sk_engines_end_turn(sk_engines *engines, bool again)
{
    sk_spaces *spaces = engines->spaces;
    engines->ordered_work = 0;
    for (size_t i = 0; i < engines->active_count; i++) {
        sk_engine *engine = sk_engine_of(engines->active[i]);
        spaces->wake[engine->space.index] = again ? 0 : deadline(engine);
        spaces->watched[engine->space.index] = engine->job.writer || !sk_transfers_quiet(engine) ||
                                               engine->confirming || sk_ahead_is_busy(&engine->pending.proposals.ahead);
    }
    sk_ns at = sk_earlier(sk_engines_log_deadline(engines), engines->log_again_at);
    at = sk_earlier(at, sk_earlier(engines->unmark_at[SK_WAL_DAMAGE], engines->unmark_at[SK_WAL_LOSS]));
    for (size_t i = 0; i < spaces->count; i++) at = sk_earlier(at, spaces->wake[i]);
    return at;
}

bool sk_engines_are_idle(const sk_engines *engines)
{
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_engine *engine = sk_engine_of(engines->spaces->list[i]);
        if (engine->job.writer || (engine->history && engine->history->files.requests)) return false;
        // Nobody answers a removed node, and its clients would wait with it until the requests time out.
        if (!engines->members->removed && !sk_pending_is_empty(&engine->pending)) return false;
    }
    return engines->sync_at == SK_NEVER && !sk_wal_busy(engines->wal);
}

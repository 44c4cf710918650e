#include "node/engine/mend.h"

#include "base/alloc.h"
#include "base/level.h"
#include "node/engine/offer.h"
#include "node/history/history.h"

static const sk_ns ask_pause = 1 * SK_S, report_life = 3 * SK_S / 2;
static const sk_ns away_patience = 5 * SK_S;     // for a holder that may have the run; the space stands still meanwhile
static const sk_ns transfer_patience = 3 * SK_S; // for holders that fail at different entries, and may help each other

// Among the state's counters: the last result that has stood.
static const char note_name[] = "result";

static bool has_other_holder(const sk_engine *engine)
{
    for (size_t i = 0; i < engine->members->peer_count; i++) {
        if (sk_history_is_holder(&engine->space, engine->members->peers[i].id)) return true;
    }
    return false;
}

static void diverge(sk_engine *engine, const sk_envelope *envelope)
{
    sk_mend *mend = &engine->mend;
    mend->since = mend->at = mend->order_from = engine->env->now;
    mend->logged = engine->all->logged;
    mend->result = (sk_entry_result){engine->space.applied, sk_space_digest(&engine->space)};
    mend->origin = envelope ? envelope->origin : 0;
    mend->origin_life = envelope ? envelope->boot : 0;
    mend->searched = mend->asked = 0;
    mend->stands = false;
    engine->space.diverged = engine->backlog.halted = engine->all->spaces->status_changed = true;
}

void sk_mend_entry_failed(sk_engine *engine, const sk_envelope *envelope)
{
    const sk_flash_failures *failures = &engine->history->files.flash.failures;
    bool diverged = has_other_holder(engine);
    sk_ns now = engine->env->now;
    if (diverged || now >= engine->mend.at) {
        sk_log(engine->env->sink, SK_LOG_ERROR,
               "msg=\"a write has met damaged history: %s\" space=%s position=%llu from=%llu to=%llu",
               diverged ? "this node waits for a snapshot from another" : "it was applied without those samples",
               engine->space.name, (unsigned long long)engine->space.applied, (unsigned long long)failures->first,
               (unsigned long long)failures->last);
        // A replay would meet other damage, or none, and must not come to another result.
        engine->snapshot_wanted |= !diverged;
        engine->mend.at = now + 60 * SK_S;
    }
    if (diverged) diverge(engine, envelope);
}

// The state is of no use anyway. Only a later snapshot will do then.
static void forget_backlog(sk_engine *engine)
{
    sk_ring *waiting = &engine->backlog.waiting;
    for (size_t left = waiting->count; left; left--) {
        sk_effect effect = *(sk_effect *)sk_ring_at(waiting, 0);
        sk_ring_pop_front(waiting, 1);
        if (effect.kind != SK_EFFECT_APPLY) {
            *(sk_effect *)sk_ring_push(waiting) = effect;
            continue;
        }
        sk_free((void *)(uintptr_t)effect.apply.payload.data);
        if (effect.apply.position <= engine->space.applied) continue;
        engine->mend.result.position = 0;
        engine->space.applied = effect.apply.position;
        engine->space.applied_epoch = effect.apply.epoch;
    }
    engine->mend.logged = engine->all->logged;
}

// ---- When no holder has a better result ----

static void report_result(sk_engine *engine)
{
    const sk_peer *leader = sk_members_peer(engine->members, engine->space.status.leader);
    if (engine->env->level < SK_LEVEL_6 || !leader || !leader->linked) return;
    sk_buffer frame = {0};
    sk_write_u8(&frame, SK_HISTORY_RESULT);
    sk_controls_write_result(&frame, engine->mend.result);
    sk_peer_queue(engine->members, leader->id, SK_FRAME_HISTORY, engine->space.id, sk_buffer_slice(&frame), true);
    sk_buffer_deinit(&frame);
}

static bool is_origin_gone(const sk_engine *engine, sk_node_id origin, uint64_t life)
{
    const sk_peer *peer = sk_members_peer(engine->members, origin);
    if (!peer || !sk_history_is_holder(&engine->space, origin)) return false;
    return !peer->linked || life != sk_space_life(&engine->space, origin, peer->boot);
}

// Whether a client may have the reply to an entry that waits here. A reply comes from the leader that has ordered the
// entry, or from its origin's own state. Those that have diverged give none.
static bool may_be_answered(const sk_engine *engine)
{
    const sk_mend *mend = &engine->mend;
    const sk_space *space = &engine->space;
    bool is_replay = space->applied <= space->recovered && space->applied_epoch <= space->recovered_epoch;
    if (!mend->result.position || is_replay || space->applied_epoch != space->status.epoch) return true;
    if (is_origin_gone(engine, mend->origin, mend->origin_life)) return true;
    for (size_t i = 0; i < engine->backlog.waiting.count; i++) {
        const sk_effect *effect = sk_ring_at(&engine->backlog.waiting, i);
        sk_envelope envelope;
        if (effect->kind == SK_EFFECT_APPLY && sk_envelope_read(effect->apply.payload, &envelope) == 0 &&
            is_origin_gone(engine, envelope.origin, envelope.boot))
            return true;
    }
    return false;
}

// Position 0: none yet. A leader that is cut off must not overrule the others by an entry that commits later.
static sk_entry_result choose_result(const sk_engine *engine)
{
    const sk_mend *mend = &engine->mend;
    const sk_members *members = engine->members;
    sk_entry_result best = mend->result, none = {0};
    sk_ns now = engine->env->now;
    int lead = 1; // of those in reach over those that are away
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        const struct sk_mend_report *report = &mend->reports[peer->slot];
        if (!sk_history_is_holder(&engine->space, peer->id)) {
            lead += peer->linked && sk_members_is_witness(members, peer->id);
        } else if (!peer->linked) {
            if (now < sk_earlier(peer->heard_at, mend->since) + away_patience || may_be_answered(engine)) return none;
            lead -= peer->votes || engine->space.protocol->has_chosen_holders;
        } else {
            if (now >= report->until) return none;
            if (report->result.position != mend->result.position && now < mend->since + transfer_patience) return none;
            if (report->result.position > best.position) best = report->result;
            lead++;
        }
    }
    return lead > 0 ? best : none;
}

bool sk_mend_take_order(sk_engine *engine, sk_buffer *order)
{
    sk_env *env = engine->env;
    if (!engine->space.diverged || engine->mend.stands || !sk_space_leads(&engine->space)) return false;
    if (env->level < SK_LEVEL_6 || env->now < engine->mend.order_from) return false;
    sk_entry_result result = choose_result(engine);
    if (!result.position || !sk_list_empty(&engine->transfers.incoming)) return false;
    engine->mend.order_from = env->now + transfer_patience;
    sk_controls_write_result(order, result);
    return true;
}

static bool is_chosen(sk_engine *engine)
{
    sk_mend *mend = &engine->mend;
    for (size_t i = engine->backlog.waiting.count; i--;) {
        const sk_effect *effect = sk_ring_at(&engine->backlog.waiting, i);
        sk_envelope envelope;
        sk_entry_result chosen;
        if (effect->kind != SK_EFFECT_APPLY) continue;
        if (effect->apply.position <= mend->searched) break;
        if (sk_envelope_read(effect->apply.payload, &envelope) == 0 && (envelope.flags & SK_ENVELOPE_CONTROL) &&
            sk_controls_read_result(envelope.command, &chosen) && chosen.position == mend->result.position &&
            chosen.digest == mend->result.digest)
            return true;
    }
    mend->searched = engine->backlog.handed;
    return false;
}

// A later result has an order of its own, which every replica must pass too.
static bool descends_from(const sk_engine *engine, sk_entry_result result)
{
    sk_value note = sk_metadata_counter(&engine->history->keyspace->metadata, note_name);
    if (note.meta != result.position) return note.meta > result.position && note.meta < engine->space.applied;
    return note.bytes.size == sizeof result.digest && sk_get_u64(note.bytes.data) == result.digest;
}

void sk_mend_control_applied(sk_engine *engine, const sk_envelope *envelope)
{
    sk_entry_result chosen;
    if (!sk_controls_read_result(envelope->command, &chosen)) return;
    if (descends_from(engine, chosen) || !has_other_holder(engine)) return;
    sk_log(engine->env->sink, SK_LOG_WARN,
           "msg=\"the others have applied a write without some damaged history: this node takes their snapshot\" "
           "space=%s position=%llu",
           engine->space.name, (unsigned long long)chosen.position);
    diverge(engine, envelope);
}

static void let_stand(sk_engine *engine)
{
    sk_space *space = &engine->space;
    if (!engine->mend.stands) {
        uint8_t digest[sizeof engine->mend.result.digest];
        (void)sk_put_u64(digest, engine->mend.result.digest);
        sk_metadata_put(&engine->history->keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(note_name),
                        sk_slice_make(digest, sizeof digest), space->applied);
        engine->mend.stands = true;
        sk_space_touch(space);
    }
    engine->snapshot_wanted |= !engine->job.writer && engine->snapshot.position != space->applied;
    engine->mend.at = engine->env->now + ask_pause;
    if (engine->snapshot.position != space->applied) return;
    sk_log(
        engine->env->sink, SK_LOG_ERROR,
        "msg=\"no node in reach can read that history: the write stands without those samples\" space=%s position=%llu",
        space->name, (unsigned long long)space->applied);
    sk_mend_installed(engine);
    if (*space->all->listeners) sk_notice_add(&space->notices, &(sk_notice){.kind = SK_NOTICE_ALL_KEYS});
    sk_pending_installed(&engine->pending);
    sk_space_touch(space);
}

// ---- Turns and frames ----

void sk_mend_ask(sk_engine *engine, sk_node_id peer, uint64_t position)
{
    uint8_t frame[1 + SK_VARINT_SIZE_MAX] = {SK_HISTORY_SNAPSHOT};
    size_t size = (size_t)(sk_put_varint(frame + 1, position) - frame);
    sk_peer_queue(engine->members, peer, SK_FRAME_HISTORY, engine->space.id, sk_slice_make(frame, size), true);
}

static void ask_for_snapshot(sk_engine *engine)
{
    const sk_members *members = engine->members;
    for (size_t i = 0; i < members->peer_count; i++) {
        const sk_peer *peer = &members->peers[engine->mend.asked++ % members->peer_count];
        if (!peer->linked || !sk_history_is_holder(&engine->space, peer->id)) continue;
        sk_mend_ask(engine, peer->id, engine->space.applied);
        break;
    }
}

void sk_mend_work(sk_engine *engine)
{
    enum { BACKLOG_BYTES_MIN = 16 * 1024 * 1024 };
    if (!engine->space.diverged) return;
    bool is_receiving = !sk_list_empty(&engine->transfers.incoming);
    if (engine->mend.stands || (!is_receiving && is_chosen(engine))) {
        let_stand(engine);
        return;
    }
    uint64_t logged = engine->all->logged - engine->mend.logged;
    if (logged > BACKLOG_BYTES_MIN && logged > engine->env->config.limits.window_bytes_max) forget_backlog(engine);
    if (engine->env->now >= engine->mend.at) {
        engine->mend.at = engine->env->now + ask_pause;
        if (!is_receiving) ask_for_snapshot(engine);
        if (!is_receiving) report_result(engine);
    }
}

sk_ns sk_mend_deadline(const sk_engine *engine)
{
    return engine->space.diverged ? engine->mend.at : SK_NEVER;
}

void sk_mend_receive(sk_engine *engine, sk_node_id from, sk_slice payload)
{
    const sk_space *space = &engine->space;
    sk_reader in = sk_reader_make(payload);
    if (!engine->history) return;
    uint8_t kind = sk_read_u8(&in);
    if (kind == SK_HISTORY_RESULT) {
        const sk_peer *peer = sk_members_peer(engine->members, from);
        struct sk_mend_report report = {.until = engine->env->now + report_life};
        if (peer && sk_controls_read_result(sk_read_bytes(&in, sk_reader_left(&in)), &report.result))
            engine->mend.reports[peer->slot] = report;
        return;
    }
    if (kind != SK_HISTORY_SNAPSHOT) {
        sk_exchange_receive(&engine->history->exchange, from, payload);
        return;
    }
    uint64_t position = sk_read_varint(&in);
    bool has_it = position <= engine->snapshot.position || (position <= space->applied && !space->diverged);
    if (sk_reader_done(&in) && position && has_it && !space->status.remote) sk_transfer_offer(engine, from, position);
}

// Position and epoch name an entry and all before it, also where a failover may lose writes.
bool sk_mend_takes(const sk_engine *engine, const sk_snapshot_info *info)
{
    if (!engine->space.diverged || engine->mend.stands) return false;
    if (info->position == engine->space.applied) return info->epoch == engine->space.applied_epoch;
    for (size_t i = 0; info->position > engine->space.applied && i < engine->backlog.waiting.count; i++) {
        const sk_effect *effect = sk_ring_at(&engine->backlog.waiting, i);
        if (effect->kind == SK_EFFECT_APPLY && effect->apply.position == info->position)
            return effect->apply.epoch == info->epoch;
    }
    return false;
}

void sk_mend_installed(sk_engine *engine)
{
    engine->all->spaces->status_changed |= engine->space.diverged;
    engine->space.diverged = engine->backlog.halted = false;
}

#include "node/engine/mend.h"

#include "base/alloc.h"
#include "base/level.h"
#include "node/engine/offer.h"
#include "node/history/history.h"

static const sk_ns ask_pause = 1 * SK_S;

static bool has_other_holder(const sk_engine *engine)
{
    for (size_t i = 0; i < engine->members->peer_count; i++) {
        if (sk_history_is_holder(&engine->space, engine->members->peers[i].id)) return true;
    }
    return false;
}

void sk_mend_entry_failed(sk_engine *engine)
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
        engine->mend = (sk_mend){
            .at = diverged ? now : now + 60 * SK_S, .logged = engine->all->logged, .position = engine->space.applied};
    }
    engine->space.diverged = engine->backlog.halted = diverged;
    engine->all->spaces->status_changed = true;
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
        engine->space.applied = effect.apply.position;
        engine->space.applied_epoch = effect.apply.epoch;
    }
    engine->mend.logged = engine->all->logged;
}

// The others can install the snapshot only if the repair has found out which runs are lost (history/exchange.h).
static bool may_stand(const sk_engine *engine)
{
    const sk_members *members = engine->members;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (!sk_history_is_holder(&engine->space, peer->id)) continue;
        if (peer->id < engine->env->identity.node || !peer->linked || !(engine->mend.alike >> peer->slot & 1))
            return false;
    }
    return engine->env->level >= SK_LEVEL_6 && engine->mend.alike && engine->space.applied == engine->mend.position &&
           (!sk_history_is_damaged(engine->history) || engine->history->exchange.walks >= 2);
}

static void let_stand(sk_engine *engine)
{
    sk_space *space = &engine->space;
    if (!engine->mend.stands) {
        engine->mend.stands = engine->snapshot_wanted = true;
        sk_space_touch(space);
    }
    engine->mend.at = engine->env->now + ask_pause;
    if (engine->snapshot.position != space->applied) return;
    sk_log(engine->env->sink, SK_LOG_ERROR,
           "msg=\"no node can read that history: the write stands without those samples\" space=%s position=%llu",
           space->name, (unsigned long long)space->applied);
    sk_mend_installed(engine);
    if (*space->all->listeners) sk_notice_add(&space->notices, &(sk_notice){.kind = SK_NOTICE_ALL_KEYS});
    sk_proposals_installed(&engine->pending.proposals);
    sk_space_touch(space);
}

void sk_mend_work(sk_engine *engine)
{
    enum { BACKLOG_BYTES_MIN = 16 * 1024 * 1024 };
    if (!engine->space.diverged) return;
    if (engine->mend.stands || may_stand(engine)) {
        let_stand(engine);
        return;
    }
    uint64_t logged = engine->all->logged - engine->mend.logged;
    if (logged > BACKLOG_BYTES_MIN && logged > engine->env->config.limits.window_bytes_max) forget_backlog(engine);
    if (engine->env->now < engine->mend.at) return;
    engine->mend.at = engine->env->now + ask_pause;
    const sk_members *members = engine->members;
    for (size_t i = 0; sk_list_empty(&engine->transfers.incoming) && i < members->peer_count; i++) {
        const sk_peer *peer = &members->peers[engine->mend.asked++ % members->peer_count];
        if (!peer->linked || !sk_history_is_holder(&engine->space, peer->id)) continue;
        uint8_t frame[1 + SK_VARINT_SIZE_MAX] = {SK_HISTORY_SNAPSHOT};
        size_t size = (size_t)(sk_put_varint(frame + 1, engine->space.applied) - frame);
        sk_peer_queue(engine->members, peer->id, SK_FRAME_HISTORY, engine->space.id, sk_slice_make(frame, size), true);
        break;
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
    if (sk_read_u8(&in) != SK_HISTORY_SNAPSHOT) {
        sk_exchange_receive(&engine->history->exchange, from, payload);
        return;
    }
    uint64_t position = sk_read_varint(&in);
    const sk_peer *peer = sk_members_peer(engine->members, from);
    if (peer && space->diverged && position == engine->mend.position) engine->mend.alike |= UINT64_C(1) << peer->slot;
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

#include "node/engine/log.h"

#include "node/engine/durability.h"
#include "node/engine/log_room.h"
#include "node/engine/step.h"

enum { UNSYNCED_MAX = 1 << 20 }; // bytes that may wait in memory

// Backoff between attempts to write a failing log.
static const sk_ns log_pause_min = 100 * SK_MS, log_pause_max = 5 * SK_S;

// A sample counts as at most a few times the mean, so that one stall does not make a disk look slow.
static void time_sync(sk_engines *engines)
{
    sk_ns sample = sk_earlier(sk_wal_stats_of(engines->wal).sync_last, 4 * engines->sync_latency + 10 * SK_MS);
    engines->sync_latency = (7 * engines->sync_latency + sample) / 8;
}

static void on_durable(sk_wal_owner *owner, uint64_t sequence)
{
    sk_engines *engines = SK_CONTAINER(owner, sk_engines, wal_owner);
    engines->log_pause = log_pause_min;
    sk_durations_add(&engines->syncs, sk_wal_stats_of(engines->wal).sync_last);
    if (engines->tracer) sk_tracer_durable(engines->tracer, sequence);
    time_sync(engines);
    sk_wear_synced(&engines->wear, sk_wal_stats_of(engines->wal).batch_bytes);
    sk_gather_synced(&engines->gather, engines->env->now);
    sk_list some;
    sk_list_init(&some);
    while (!sk_list_empty(&engines->marked)) {
        sk_list *first = engines->marked.next;
        sk_list_remove(first);
        sk_list_push_back(&some, first);
    }
    while (!sk_list_empty(&some)) {
        sk_engine *engine = SK_CONTAINER(some.next, sk_engine, marked);
        sk_list_remove(&engine->marked);
        sk_engine_durable(engine, sequence);
        if (engine->marks.count && sk_list_empty(&engine->marked)) sk_list_push_back(&engines->marked, &engine->marked);
    }
}

void sk_engines_log_init(sk_engines *engines)
{
    engines->sync_at = engines->log_again_at = SK_NEVER;
    engines->unmark_at[SK_WAL_DAMAGE] = engines->unmark_at[SK_WAL_LOSS] = SK_NEVER;
    engines->log_pause = log_pause_min;
    engines->wal_owner = (sk_wal_owner){.durable = on_durable, .may_grow = sk_log_may_grow};
    sk_list_init(&engines->marked);
}

sk_ns sk_engines_log_deadline(const sk_engines *engines)
{
    if (engines->sync_latency < engines->env->config.gather_from) return engines->sync_at;
    sk_ns until = sk_gather_until(&engines->gather, engines->sync_latency);
    return until > engines->sync_at ? until : engines->sync_at;
}

// As soon as one record cannot wait, all are flushed.
void sk_engines_log_flush(sk_engines *engines)
{
    bool wait = engines->sync_at != SK_NEVER && engines->env->now < sk_engines_log_deadline(engines) &&
                engines->unsynced < UNSYNCED_MAX && !engines->env->stopping;
    wait = wait && !sk_wal_is_behind(engines->wal); // requests are refused until the log catches up
    for (size_t i = 0; wait && i < engines->active_count; i++)
        wait = !sk_engine_wants_sync(sk_engine_of(engines->active[i]));
    if (wait) return;
    if (engines->unsynced) sk_rider_offer(&engines->rider, engines->wal, engines->env->now);
    sk_wal_flush(engines->wal);
    sk_askers_flushed(&engines->wear.askers, engines->env->now);
    sk_gather_flushed(&engines->gather, engines->env->now);
    // A witness's last record may stand for days of writes, so damage to it must not pass for a torn tail. It writes
    // rarely, and can afford a second sync.
    if (engines->env->identity.witness && !sk_wal_busy(engines->wal)) sk_wal_conclude(engines->wal);
    engines->sync_at = SK_NEVER;
    engines->unsynced = 0;
}

static const sk_ns unmark_pause = 10 * SK_S;

// Retries until the marker is gone. Left behind, it would cost the next start its vote, or raise an old alarm again.
static void take_marker_away(sk_engines *engines, enum sk_wal_marker marker)
{
    sk_ns now = engines->env->now, *at = &engines->unmark_at[marker];
    if (now >= *at) *at = sk_wal_unmark(engines->wal, marker) ? now + unmark_pause : SK_NEVER;
}

// A full disk, a lack of descriptors or a failed write may be temporary.
static void try_log_again(sk_engines *engines)
{
    if (!sk_wal_is_resting(engines->wal)) {
        engines->log_again_at = SK_NEVER;
    } else if (engines->log_again_at == SK_NEVER) {
        engines->log_again_at = engines->env->now + engines->log_pause;
        engines->log_pause = 2 * engines->log_pause < log_pause_max ? 2 * engines->log_pause : log_pause_max;
    } else if (engines->env->now >= engines->log_again_at) {
        engines->log_again_at = SK_NEVER;
        sk_wal_try_again(engines->wal);
    }
}

// Spaces that were lost with the list are opened in the turn that finds it written again. Until their first record is
// on disk, only the mark of damage keeps them from voting as new ones.
static bool is_refilled(const sk_engines *engines)
{
    if (sk_catalogue_cache_is_unmended(&engines->spaces->cache)) return false;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_engine *engine = sk_engine_of(engines->spaces->list[i]);
        if (engine->space.status.recovering) return false;
        // These can be halted, or level with their peers, before they have written anything.
        if (engine->byzantine && engine->marks.count && !engine->durable_number) return false;
    }
    return true;
}

// An owner takes the next node away when this one has healed. So it has healed only once its next start would vote.
static void watch_healing(sk_engines *engines)
{
    if (!engines->healing || !is_refilled(engines)) return;
    if (engines->unmark_at[SK_WAL_DAMAGE] == SK_NEVER) engines->unmark_at[SK_WAL_DAMAGE] = engines->env->now;
    if (engines->members->peer_count && sk_wal_is_marked(engines->wal)) return;
    engines->healing = false;
    if (engines->members->peer_count)
        sk_log(engines->env->sink, SK_LOG_INFO, "msg=\"refilled from peers: this node votes again\"");
    else if (engines->found.damaged)
        sk_log(engines->env->sink, SK_LOG_ERROR,
               "msg=\"the log was damaged and there is no peer to refill it from: serving what is left\"");
}

void sk_engines_log_repair(sk_engines *engines)
{
    watch_healing(engines);
    take_marker_away(engines, SK_WAL_DAMAGE);
    take_marker_away(engines, SK_WAL_LOSS);
    try_log_again(engines);
}

// The next turn may be a whole interval away, and the disk's answer brings one sooner.
void sk_engines_log_stop(sk_engines *engines)
{
    bool counted = false;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        sk_space *space = engines->spaces->list[i];
        if (space->closing || !space->protocol->status(space->replica).counted) continue;
        sk_engine_step(sk_engine_of(space), (sk_event){.kind = SK_EVENT_TICK});
        counted = true;
    }
    if (counted) sk_engines_log_flush(engines);
}

#include "node/scrub/scrub.h"

#include <inttypes.h>
#include "base/assert.h"
#include "base/level.h"
#include "node/engine/snapshot_job.h"
#include "node/history/history.h"

// One piece of 64 KiB in 16 ms is 4 MB/s, which leaves most of an SD card's bandwidth to the log.
static const sk_ns piece_pause = 16 * SK_MS, round_pause = 100 * SK_MS, stop_patience = 60 * SK_S;
// After a false alarm, so that a peer with a bad disk cannot keep this one's busy. Also after BAD_PASSES_MAX passes in
// a row that found bad files: writing them again does not seem to help, and wears the disk.
static const sk_ns suspicion_pause = 300 * SK_S;
enum { BAD_PASSES_MAX = 3 };

// Nodes that start together do not scrub together.
static void rest(sk_scrub *scrub)
{
    sk_ns interval = scrub->env->config.scrub_interval;
    scrub->phase = SK_SCRUB_IDLE;
    scrub->at = interval ? scrub->env->now + interval - sk_prng_below(&scrub->env->prng, interval / 4 + 1) : SK_NEVER;
}

void sk_scrub_init(sk_scrub *scrub, sk_engines *engines)
{
    *scrub = (sk_scrub){.env = engines->env, .engines = engines, .roll_call.engines = engines};
    rest(scrub);
}

void sk_scrub_deinit(sk_scrub *scrub)
{
    sk_verify_close(scrub->verify);
    sk_roll_call_deinit(&scrub->roll_call);
}

static void enter(sk_scrub *scrub, enum sk_scrub_phase phase)
{
    scrub->phase = phase;
    scrub->item = 0;
    scrub->at = scrub->env->now;
}

void sk_scrub_start(sk_scrub *scrub)
{
    if (scrub->phase != SK_SCRUB_IDLE) return;
    scrub->before = scrub->counts;
    scrub->on_suspicion = scrub->engines->damage_suspected;
    scrub->engines->damage_suspected = false;
    scrub->segment_last = sk_wal_current_segment(scrub->engines->wal);
    enter(scrub, SK_SCRUB_LOG);
}

// Spaces come and go during a pass, so it goes by their ids. NULL: none is left.
static sk_space *next_space(sk_scrub *scrub)
{
    const sk_spaces *spaces = scrub->engines->spaces;
    for (size_t i = 0; i < spaces->count; i++) {
        if (spaces->list[i]->id < scrub->item || spaces->list[i]->closing) continue;
        scrub->item = spaces->list[i]->id;
        return spaces->list[i];
    }
    return NULL;
}

static sk_space *current_space(const sk_scrub *scrub)
{
    sk_space *space = sk_spaces_find(scrub->engines->spaces, (uint32_t)scrub->item);
    return space && !space->closing ? space : NULL;
}

// ---- Files ----

static void begin_segment(sk_scrub *scrub)
{
    sk_wal_extent extent = sk_wal_extent_from(scrub->engines->wal, scrub->item);
    scrub->item = extent.segment;
    if (!extent.segment || extent.segment > scrub->segment_last) enter(scrub, SK_SCRUB_SNAPSHOTS);
    else scrub->verify = sk_verify_segment(scrub->env->disk, &scrub->env->identity, extent);
}

static void begin_snapshot(sk_scrub *scrub)
{
    for (const sk_space *space; (space = next_space(scrub)); scrub->item++) {
        scrub->position = sk_engine_of(space)->snapshot.position;
        if (!scrub->position) continue;
        scrub->verify = sk_verify_snapshot(scrub->env->disk, &scrub->env->identity, &sk_engine_of(space)->snapshot);
        return;
    }
    enter(scrub, SK_SCRUB_HISTORY);
}

static void read_history(sk_scrub *scrub)
{
    scrub->at = scrub->env->now + piece_pause;
    for (const sk_space *space; (space = next_space(scrub)); scrub->item++) {
        if (!sk_engine_of(space)->history) continue;
        sk_history_check *check = &sk_engine_of(space)->history->check;
        if (check->reading) return;
        scrub->counts.bytes += check->bytes;
        scrub->counts.damaged += check->damaged;
        check->bytes = check->damaged = 0;
        if (sk_history_check_step(check)) return;
    }
    enter(scrub, SK_SCRUB_DIGESTS);
}

// False: that is known already, or a newer snapshot is taking its place, which may be why it was missing.
static bool condemn_snapshot(sk_scrub *scrub)
{
    sk_space *space = current_space(scrub);
    sk_engine *engine = space ? sk_engine_of(space) : NULL;
    if (!engine || engine->snapshot.position != scrub->position || !sk_snapshot_is_relied_on(engine)) return false;
    sk_snapshot_condemn(engine);
    return true;
}

static void judge_file(sk_scrub *scrub, const sk_verify_result *result)
{
    bool segment = scrub->phase == SK_SCRUB_LOG;
    const sk_space *space = segment ? NULL : current_space(scrub);
    int error = result->error;
    if (!error && space && sk_snapshot_is_foreign(space, result->node)) error = SK_ECORRUPT;
    scrub->counts.bytes += result->bytes;
    scrub->counts.unreadable += error && error != SK_ECORRUPT;
    if (error != SK_ECORRUPT && error != SK_EIO) return;
    if (segment ? !sk_wal_condemn(scrub->engines->wal, scrub->item) : !condemn_snapshot(scrub)) return;
    scrub->counts.damaged += error == SK_ECORRUPT;
    sk_log(scrub->env->sink, SK_LOG_ERROR,
           "msg=\"the scrub found a bad file: replacing it from memory\" file=%s error=\"%s\"", result->name,
           sk_error_text(error));
}

static void read_file(sk_scrub *scrub)
{
    sk_verify_result result;
    scrub->at = scrub->env->now + piece_pause;
    if (!sk_verify_step(scrub->verify, &result)) return;
    sk_verify_close(scrub->verify);
    scrub->verify = NULL;
    judge_file(scrub, &result);
    scrub->item++;
}

// ---- Digests ----

static void judge_digests(sk_scrub *scrub, const sk_space *space)
{
    for (size_t i = 0; i < scrub->comparison.count; i++) {
        const sk_compared_peer *peer = &scrub->comparison.peers[i];
        scrub->counts.not_compared += !peer->compared;
        scrub->counts.repairing += peer->repairing;
        scrub->counts.equal += peer->compared && peer->equal;
        if (!peer->compared || peer->equal) continue;
        scrub->counts.different++;
        scrub->replicas_differ = true;
        sk_log(scrub->env->sink, SK_LOG_ERROR, "msg=\"replicas hold different data\" space=%s peer=%u", space->name,
               peer->id);
    }
    if (!sk_comparison_outvoted(&scrub->comparison, space)) return;
    if (!sk_comparison_others_suffice(&scrub->comparison, space)) return;
    sk_log(scrub->env->sink, SK_LOG_ERROR,
           "msg=\"a majority agrees on other data: this node stops, and is refilled at its next start\" space=%s",
           space->name);
    scrub->phase = SK_SCRUB_OUTVOTED;
    // The fault may be in a logged entry. Once snapshots have replaced the log, it is in this space's snapshot alone.
    sk_wal *wal = scrub->engines->wal;
    for (sk_wal_extent extent = {0}; (extent = sk_wal_extent_from(wal, extent.segment + 1)).segment;)
        sk_wal_condemn(wal, extent.segment);
    scrub->stop_by = scrub->env->now + stop_patience;
}

static void stop_when_ready(sk_scrub *scrub)
{
    bool ready = !sk_scrub_is_repairing(scrub) || scrub->env->now >= scrub->stop_by;
    scrub->at = ready ? SK_NEVER : scrub->env->now + round_pause;
    if (ready && scrub->env->host->ops->stop) scrub->env->host->ops->stop(scrub->env->host);
}

static void end_pass(sk_scrub *scrub)
{
    scrub->counts.passes++;
    sk_scrub_counts pass = sk_scrub_latest(scrub);
    if (!pass.different && !pass.not_compared) scrub->replicas_differ = false;
    bool bad = pass.damaged || pass.unreadable;
    scrub->bad_passes = bad ? scrub->bad_passes + 1 : 0;
    if (bad) scrub->engines->damage_suspected = false;
    if (bad ? scrub->bad_passes >= BAD_PASSES_MAX : scrub->on_suspicion)
        scrub->suspicion_after = scrub->env->now + suspicion_pause;
    sk_log(scrub->env->sink, SK_LOG_INFO,
           "msg=\"scrub finished\" bytes=%" PRIu64 " damaged=%" PRIu64 " unreadable=%" PRIu64 " equal=%" PRIu64
           " different=%" PRIu64 " not_compared=%" PRIu64,
           pass.bytes, pass.damaged, pass.unreadable, pass.equal, pass.different, pass.not_compared);
    rest(scrub);
}

static void compare(sk_scrub *scrub)
{
    sk_space *space = scrub->comparing ? current_space(scrub) : next_space(scrub);
    if (!space && !scrub->comparing) {
        end_pass(scrub);
        return;
    }
    if (!scrub->comparing) sk_comparison_begin(&scrub->comparison, space);
    scrub->comparing = space && sk_comparison_ask(&scrub->comparison, space);
    if (scrub->comparing) {
        scrub->at = scrub->env->now + round_pause;
        return;
    }
    if (space) judge_digests(scrub, space);
    if (scrub->phase != SK_SCRUB_OUTVOTED) scrub->item++;
}

void sk_scrub_receive(sk_scrub *scrub, sk_space *space, sk_node_id from, sk_slice payload)
{
    if (space->closing || scrub->phase == SK_SCRUB_OUTVOTED) return;
    if (!payload.size) sk_comparison_answer(space, from);
    else if (scrub->comparing && space->id == scrub->item) sk_comparison_hear(&scrub->comparison, space, from, payload);
}

// ---- A turn ----

// Both a pass and a roll call would miss a segment that is renamed under them.
static void watch_names(sk_scrub *scrub)
{
    sk_wal *wal = scrub->engines->wal;
    if (!sk_wal_is_renaming(wal)) sk_roll_call_turn(&scrub->roll_call);
    bool uses_names = scrub->verify || scrub->roll_call.phase != SK_ROLL_IDLE;
    if (scrub->env->identity.level >= SK_LEVEL_6 && !uses_names && !scrub->env->stopping) sk_wal_rename_next(wal);
}

void sk_scrub_turn(sk_scrub *scrub)
{
    watch_names(scrub);
    if (scrub->env->now < sk_scrub_deadline(scrub)) return;
    if (scrub->verify) {
        read_file(scrub);
        return;
    }
    switch (scrub->phase) {
    case SK_SCRUB_IDLE: sk_scrub_start(scrub); break;
    case SK_SCRUB_LOG: begin_segment(scrub); break;
    case SK_SCRUB_SNAPSHOTS: begin_snapshot(scrub); break;
    case SK_SCRUB_HISTORY: read_history(scrub); break;
    case SK_SCRUB_DIGESTS: compare(scrub); break;
    case SK_SCRUB_OUTVOTED: stop_when_ready(scrub); break;
    }
}

bool sk_scrub_is_idle(const sk_scrub *scrub)
{
    if (scrub->roll_call.phase == SK_ROLL_LISTING || scrub->roll_call.phase == SK_ROLL_WRITING) return false;
    return !scrub->verify || !sk_verify_busy(scrub->verify);
}

sk_ns sk_scrub_deadline(const sk_scrub *scrub)
{
    if (!sk_scrub_is_idle(scrub) || scrub->env->stopping || sk_wal_is_renaming(scrub->engines->wal)) return SK_NEVER;
    bool suspects = scrub->phase == SK_SCRUB_IDLE && scrub->engines->damage_suspected;
    return suspects ? sk_earlier(scrub->at, scrub->suspicion_after) : scrub->at;
}

bool sk_scrub_is_repairing(const sk_scrub *scrub)
{
    const sk_spaces *spaces = scrub->engines->spaces;
    for (size_t i = 0; i < spaces->count; i++) {
        if (sk_engine_of(spaces->list[i])->snapshot_damaged) return true;
    }
    return sk_wal_has_condemned(scrub->engines->wal);
}

sk_scrub_counts sk_scrub_latest(const sk_scrub *scrub)
{
    const sk_scrub_counts *now = &scrub->counts, *before = &scrub->before;
    return (sk_scrub_counts){.passes = now->passes - before->passes,
                             .bytes = now->bytes - before->bytes,
                             .damaged = now->damaged - before->damaged,
                             .unreadable = now->unreadable - before->unreadable,
                             .equal = now->equal - before->equal,
                             .different = now->different - before->different,
                             .not_compared = now->not_compared - before->not_compared,
                             .repairing = now->repairing - before->repairing};
}

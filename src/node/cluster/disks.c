#include "node/cluster/disks.h"

#include "base/numbers.h"
#include "node/engine/log_room.h"
#include "node/engine/snapshot_job.h"
#include "node/engine/transfer.h"
#include "node/history/disk_bound.h"
#include "node/history/history.h"
#include "redis/keyspace/eviction.h"
#include "redis/keyspace/history.h"

static const sk_ns busy_pause = SK_S, idle_pause = 10 * SK_S; // between measurements

// NULL: the space keeps no history on disk.
static sk_history *history_of(const sk_space *space)
{
    sk_history *history = space->closing ? NULL : sk_engine_of(space)->history;
    return history && history->keyspace->limits.history_max ? history : NULL;
}

// ---- This node's disk ----

// Of all spaces.
typedef struct disk_use {
    uint64_t snapshots, files;
    uint64_t common; // the history that every member holds
} disk_use;

static disk_use use_of(const sk_engines *engines)
{
    disk_use use = {0};
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_space *space = engines->spaces->list[i];
        const sk_history *history = history_of(space);
        use.snapshots += sk_engine_of(space)->snapshot.size;
        if (history) use.files += history->files.bytes;
        if (history && !space->protocol->has_chosen_holders) use.common += history->keyspace->history.bytes;
    }
    return use;
}

uint64_t sk_disks_needed_to_join(const sk_engines *engines)
{
    disk_use use = use_of(engines);
    const sk_wal_config *log = &engines->env->config.wal;
    uint64_t needed = sk_disk_needed(use.common, log, use.snapshots);
    uint64_t least = use.common + 2 * (log->segment_size + use.snapshots); // to replace either
    return needed > least ? needed : least;
}

static uint64_t share_of(const sk_spaces *spaces, uint64_t room)
{
    sk_buffer sizes = {0};
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_history *history = history_of(spaces->list[i]);
        if (history) sk_buffer_append(&sizes, &history->keyspace->history.bytes, sizeof(uint64_t));
    }
    uint64_t share = sk_disk_share(room, (const uint64_t *)(const void *)sizes.data, sizes.size / sizeof(uint64_t));
    sk_buffer_deinit(&sizes);
    return share;
}

// A node that is behind learns from the leader how much it is to hold.
static uint64_t history_to_hold(const sk_engines *engines, const sk_health *health)
{
    const sk_vitals *leader = sk_health_vitals(health, engines->spaces->list[SK_SPACE_DEFAULT]->status.leader);
    return (leader ? leader : &health->list[0].vitals)->disk.history;
}

// The free bytes that the space's new runs must leave: for a segment, and for the snapshots without the chunks that
// wait for a file. If those counted, each refusal would enlarge the snapshot, and so bring about the next refusal.
static uint64_t reserved_by(const sk_engine *engine, disk_use use)
{
    uint64_t whole = engine->env->config.wal.segment_size + use.snapshots;
    if (!history_of(&engine->space)) return whole;
    uint64_t waiting = sk_minus(engine->history->keyspace->history.resident, engine->history->pager.fixed);
    uint64_t paged_size = sk_minus(sk_next_snapshot_size(&engine->space), waiting);
    return whole - sk_minus(engine->snapshot.size, paged_size);
}

// For the leader's history in place of ours. That is less than `room` asks for, which has a margin for garbage, and on
// a node that is behind is reckoned from an outdated snapshot.
static uint64_t needed_to_catch_up(const sk_engine *engine, uint64_t history)
{
    uint64_t snapshot = sk_list_empty(&engine->transfers.incoming) ? engine->snapshot.size : 0; // else it has its room
    return history + history / 8 + snapshot + engine->env->config.wal.segment_size;
}

// On a large disk a tenth is still plenty. The alert ends later than it begins, so that it does not come and go.
static bool is_scarce(const sk_disks *disks, uint64_t left, uint64_t total, uint64_t plenty)
{
    uint64_t wanted = sk_min(total / 10, plenty);
    return left < wanted + (disks->is_filling ? wanted / 4 : 0);
}

static bool is_filling(const sk_disks *disks, sk_capacity has)
{
    return is_scarce(disks, has.disk_free, has.disk_total, UINT64_C(8) << 30) ||
           is_scarce(disks, has.inodes_free, has.inodes_total, 10000);
}

// Enough for the log's reserve too. Only the change counts, since a disk with free bytes may still refuse a file.
static bool has_gained_room(const sk_disks *disks, const sk_engines *engines, sk_capacity has)
{
    uint64_t needed = sk_log_room_needed(engines) + engines->env->config.wal.segment_size;
    return disks->free < needed && has.disk_free >= needed;
}

// Whether the log lacks room for its planned size, and for as many uncommitted entries as a leader's memory holds.
static bool is_low(const sk_engines *engines, sk_capacity has)
{
    const sk_node_config *config = &engines->env->config;
    uint64_t wanted = config->wal.size_max + config->limits.window_bytes_max + sk_log_room_needed(engines);
    return has.disk_free + sk_wal_disk_bytes(engines->wal) < wanted;
}

static void measure(sk_disks *disks, sk_engines *engines, sk_health *health, bool log_resumes)
{
    enum { KEPT = sizeof disks->rooms / sizeof *disks->rooms };
    sk_env *env = engines->env;
    sk_capacity has = env->host->ops->capacity ? env->host->ops->capacity(env->host) : (sk_capacity){0};
    disks->measured_at = env->now;
    disks->durable = sk_wal_durable(engines->wal);
    if (disks->was_full && has_gained_room(disks, engines, has)) sk_wal_room_made(engines->wal);
    disks->free = has.disk_total ? has.disk_free : UINT64_MAX;
    disks->measurements++;
    disks->is_filling = is_filling(disks, has);
    if (!has.disk_total || env->identity.witness) return;
    bool was_low = sk_health_own(health)->disk.is_low;
    sk_health_own(health)->disk.is_low = is_low(engines, has);
    health->news |= !was_low && sk_health_own(health)->disk.is_low;
    disk_use use = use_of(engines);
    uint64_t usable = has.disk_free + sk_wal_disk_bytes(engines->wal) + use.snapshots + use.files, room = 0;
    disks->rooms[disks->measurements % KEPT] = sk_disk_room(usable, &env->config.wal, use.snapshots);
    for (size_t i = 0; i < KEPT; i++) room = disks->rooms[i] > room ? disks->rooms[i] : room;
    uint64_t share = share_of(engines->spaces, room);
    if (env->level >= SK_LEVEL_5) {
        health->news |= !sk_health_own(health)->disk.room;
        sk_health_own(health)->disk.room = share;
        sk_health_own(health)->disk.history = use.common;
    }
    uint64_t to_hold = history_to_hold(engines, health);
    disks->is_too_small = to_hold - to_hold / 8 > room;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        sk_engine *engine = sk_engine_of(engines->spaces->list[i]);
        if (engine->space.closing) continue;
        sk_snapshot_job_note_room(engine, has.disk_free >= sk_next_snapshot_size(&engine->space), log_resumes);
        if (!engine->history) continue;
        sk_history_set_room(engine->history, share, reserved_by(engine, use));
        if (disks->was_full || sk_health_own(health)->disk.is_short) sk_history_tidy_now(engine->history);
        engine->history->fits =
            !disks->is_too_small || has.disk_free + use.files >= needed_to_catch_up(engine, to_hold);
        const sk_vitals *leader = sk_health_vitals(health, engine->space.status.leader);
        engine->history->is_whole_on_leader =
            leader && leader->id != env->identity.node && !(leader->troubles & SK_DISKS_HISTORY_DAMAGED);
        engine->history->cannot_fit = to_hold > usable && i == SK_SPACE_DEFAULT;
    }
}

// ---- The bound of a history ----

static size_t list_holders(const sk_space *space, const sk_health *health, sk_disk_holder *out)
{
    size_t count = 0;
    for (const sk_member_health *one = health->list; one < health->list + health->count; one++) {
        const sk_member_record *record = sk_member_table_find(&space->members->table, one->id);
        if (!record || (one != health->list && (one->leaving || !sk_history_is_holder(space, one->id)))) continue;
        // One that is away counts as it last was. One that has not told this leader its room may have set the bound.
        uint64_t room = one->vitals.disk.room ? one->vitals.disk.room : space->controls.disk.majority;
        out[count++] = (sk_disk_holder){.room = room ? room : UINT64_MAX,
                                        .votes = one->votes || space->protocol->has_chosen_holders};
    }
    return count;
}

// A history that refuses writes when it is full gains nothing by being full sooner.
static uint64_t memory_room_of(const sk_keyspace *keyspace)
{
    if (keyspace->limits.history_refuses || sk_eviction_makes_room(keyspace)) return UINT64_MAX;
    return sk_memory_room(&keyspace->history, sk_keyspace_bytes(keyspace), keyspace->limits.memory_max);
}

static sk_disk_load load_of(const sk_space *space)
{
    sk_disk_load load = {.snapshots = use_of(sk_engine_of(space)->all).snapshots,
                         .memory_room = memory_room_of(history_of(space)->keyspace)};
    for (size_t i = 0; i < space->all->count; i++) {
        const sk_history *history = history_of(space->all->list[i]);
        if (history)
            *(space->all->list[i] == space ? &load.history : &load.other_histories) += history->keyspace->history.bytes;
    }
    return load;
}

// A lower bound drops samples and empties the trash. The only copy frees files by a snapshot alone, so that must fit.
static bool can_dropping_free(const sk_disks *disks, sk_space *space, size_t holders)
{
    enum { BLOCK = 4096 };
    sk_weighing *weighing = &history_of(space)->weighing;
    uint64_t room = sk_minus(disks->free, BLOCK);
    if (holders <= 1 && room / 2 < sk_next_snapshot_size(space)) return room >= sk_weighing_ask(weighing, space);
    sk_weighing_reset(weighing);
    return true;
}

static void order_bound(const sk_disks *disks, sk_space *space, const sk_health *health)
{
    sk_history *history = history_of(space);
    sk_env *env = space->env;
    if (!history || env->level < SK_LEVEL_5 || env->now < history->bound_from || !sk_space_leads(space)) return;
    if (space->applied_epoch != space->status.epoch || env->stopping) return;
    const sk_keyspace *keyspace = history->keyspace;
    sk_disk_holder holders[SK_NODES_MAX];
    size_t count = list_holders(space, health, holders);
    sk_disk_bound now = space->controls.disk;
    sk_disk_bound next = sk_disk_bound_next(now, load_of(space), holders, count);
    // Disks with room to spare cause no entries. Files may hold more than history-max, if that was lowered.
    if (next.majority >= keyspace->limits.history_max && next.majority / 2 >= history->files.bytes)
        next.majority = UINT64_MAX;
    if (next.smallest >= keyspace->limits.history_max && next.smallest / 2 >= history->files.bytes)
        next.smallest = UINT64_MAX;
    // A full disk has no room to keep what a lower history-max has deleted.
    if (sk_engine_of(space)->pending.proposals.only_frees)
        next.smallest = sk_min(next.smallest, keyspace->limits.history_max);
    bool needs_none =
        !now.smallest && next.smallest == UINT64_MAX && keyspace->history.bytes <= sk_history_limit(keyspace) / 2;
    bool lacks_level = env->level >= SK_LEVEL_6 && sk_history_level(keyspace) < env->level;
    if (needs_none || (!sk_disk_bounds_differ(now, next) && !lacks_level)) {
        sk_weighing_reset(&history->weighing); // the next order must not go by an old result
        return;
    }
    if (!can_dropping_free(disks, space, count) || sk_proposals_full(&sk_engine_of(space)->pending.proposals)) return;
    history->bound_from = env->now + busy_pause;
    sk_buffer order = {0};
    sk_controls_write_disk(&order, next);
    if (lacks_level) sk_write_u8(&order, (uint8_t)env->level);
    sk_engine_submit_control(sk_engine_of(space), sk_buffer_slice(&order));
    sk_buffer_deinit(&order);
}

// The first order also turns on level 5's way of dropping, so it must come before an import has filled the history.
// And a history that has outgrown a disk by then would keep its size, as if another program had taken the room.
static bool lacks_first_bound(const sk_space *space, const sk_health *health)
{
    const sk_history *history = history_of(space);
    if (!history || space->controls.disk.smallest) return false;
    if (memory_room_of(history->keyspace) < history->keyspace->limits.history_max) return true;
    for (size_t i = 0; i < health->count; i++) {
        uint64_t room = health->list[i].vitals.disk.room;
        if (room && room < history->keyspace->limits.history_max) return true;
    }
    return history->keyspace->history.bytes > sk_history_limit(history->keyspace) / 2;
}

// ---- The last room ----

// Chunks that cannot be written stop the log too in the end (engine/turn.c).
static bool is_short(const sk_disks *disks, const sk_engines *engines)
{
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_history *history = history_of(engines->spaces->list[i]);
        if (history && sk_pager_lacks_room(&history->pager)) return true;
    }
    return disks->was_full && sk_wal_bytes_left(engines->wal) < engines->env->config.wal.segment_size / 8 * 3 &&
           disks->free < sk_log_room_needed(engines);
}

// Its log may have room, but it acknowledges nothing before it has stored a peer's snapshot.
static bool is_stranded(const sk_engines *engines)
{
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_engine *engine = sk_engine_of(engines->spaces->list[i]);
        if (engine->space.closing) continue;
        if (sk_transfer_is_failing(engine) || (engine->history && engine->history->cannot_fit)) return true;
    }
    return false;
}

static bool needs_short_disk(const sk_space *space, const sk_health *health)
{
    if (space->id == SK_SPACE_SYSTEM) return false; // it has the options that make room
    size_t voters = 0, sound = 0, are_short = 0;
    for (const sk_member_health *one = health->list; one < health->list + health->count; one++) {
        bool is_here = one == health->list || one->on_our_side, lacks = is_here && one->vitals.disk.is_short;
        if (!one->votes) continue;
        voters++;
        are_short += lacks;
        sound += is_here && !lacks && !one->vitals.disk_fails && !one->vitals.disk.is_stranded;
    }
    if (space->protocol->needs_no_majority) {
        const sk_vitals *writer = sk_health_vitals(health, space->status.leader);
        if (!(writer ? writer : &health->list[0].vitals)->disk.is_short) return false;
    }
    return are_short && 2 * sound <= voters && !space->kind->transient;
}

// On this node's disk, or on that of a follower which cannot store the present one.
static bool snapshot_would_free(const sk_engine *engine, const sk_health *health)
{
    const sk_space *space = &engine->space;
    bool is_wanted = health->list[0].vitals.disk.is_short;
    if (is_wanted && engine->history && engine->history->snapshot_at != SK_NEVER) return true; // its files have garbage
    for (size_t i = 1; i < health->count && sk_space_leads(space); i++)
        is_wanted |= health->list[i].on_our_side && health->list[i].vitals.disk.is_stranded;
    uint64_t worth = engine->env->config.wal.segment_size / 64; // an empty space's is not empty either
    return is_wanted && sk_next_snapshot_size(space) + worth < engine->snapshot.size / 4 * 3;
}

static void keep_last_room(sk_disks *disks, sk_engines *engines, sk_health *health)
{
    sk_disk_vitals *own = &sk_health_own(health)->disk;
    sk_disk_vitals before = *own;
    own->is_short = is_short(disks, engines);
    own->is_stranded = is_stranded(engines);
    health->news |= own->is_short != before.is_short || own->is_stranded != before.is_stranded;
    disks->stops_writes = false;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        sk_space *space = engines->spaces->list[i];
        sk_engine *engine = sk_engine_of(space);
        if (space->closing) continue;
        bool only_frees = needs_short_disk(space, health);
        bool has_shrunk = space->applied > engine->snapshot.position && !engine->snapshot_wanted &&
                          !engine->job.writer && snapshot_would_free(engine, health);
        if (has_shrunk || only_frees != engine->pending.proposals.only_frees) sk_space_touch(space);
        engine->snapshot_wanted |= has_shrunk;
        engine->pending.proposals.only_frees = only_frees;
        disks->stops_writes |= only_frees && own->is_short;
    }
}

// ---- Room for a peer's history ----

// All other voters log and have their history, and they are a majority without any witness.
static bool can_others_go_on(const sk_members *members, const sk_health *health)
{
    size_t voters = 1, holders = 0;
    for (const sk_member_health *one = health->list + 1; one < health->list + health->count; one++) {
        const sk_vitals *vitals = &one->vitals;
        if (!one->votes) continue;
        if (!one->on_our_side || vitals->disk_fails || vitals->disk.is_short || vitals->disk.is_stranded) return false;
        if (vitals->troubles & SK_DISKS_HISTORY_DAMAGED) return false;
        voters++;
        holders += !sk_members_is_witness(members, one->id);
    }
    return 2 * holders > voters;
}

// All spaces share the log. A primary space may stop for everybody without it. A mergeable one stops only here, which
// is worth it if the history can come.
static bool does_a_space_need_log(const sk_spaces *spaces, const sk_history *awaited)
{
    for (size_t i = 0; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        if (space->closing || space->kind->transient || space->status.remote) continue;
        if (space->protocol->has_chosen_holders || (space->protocol->needs_no_majority && !awaited->fits)) return true;
    }
    return false;
}

// Files have some garbage. And as soon as the site needs our log, that takes all that the leader's still holds.
static uint64_t room_for_mending(const sk_engines *engines, const sk_health *health)
{
    return history_to_hold(engines, health) / 8 * 9 + 2 * engines->env->config.wal.size_max;
}

// In every turn, since a log that catches up grows fast, and an election must not wait.
static void keep_room_for_mending(sk_engines *engines, const sk_health *health)
{
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_space *space = engines->spaces->list[i];
        sk_history *history = space->closing ? NULL : sk_engine_of(space)->history;
        if (!history) continue;
        bool needs_peer = space->diverged || history->gives_way;
        bool keeps = needs_peer && !space->protocol->has_chosen_holders && space->status.leader &&
                     !sk_space_leads(space) && can_others_go_on(space->members, health) &&
                     !does_a_space_need_log(engines->spaces, history);
        bool gives_up = history->awaited && !keeps;
        history->awaited = keeps ? room_for_mending(engines, health) : 0;
        if (gives_up) sk_wal_room_made(engines->wal);
    }
}

// ---- A turn ----

static bool is_any_tight(const sk_disks *disks, const sk_engines *engines, const sk_health *health)
{
    bool any = disks->was_full;
    for (size_t i = 0; i < health->count; i++) any |= health->list[i].vitals.disk.is_short;
    const sk_history *history = history_of(engines->spaces->list[SK_SPACE_DEFAULT]);
    return any || (history && sk_history_is_failing(history));
}

// One that is away counts as it last was, since the site may need it next.
static bool is_any_low(const sk_health *health)
{
    for (size_t i = 0; i < health->count; i++) {
        if (health->list[i].vitals.disk.is_low) return true;
    }
    return false;
}

// A start measures before the cluster's level is known. A leader takes an untold room for endless, and a history that
// outgrows the disks meanwhile keeps its size.
static bool is_room_untold(const sk_disks *disks, const sk_engines *engines, const sk_health *health)
{
    const sk_env *env = engines->env;
    bool is_measurable = disks->free != UINT64_MAX && !env->identity.witness;
    return is_measurable && env->level >= SK_LEVEL_5 && !health->list[0].vitals.disk.room;
}

void sk_disks_turn(sk_disks *disks, sk_engines *engines, sk_health *health)
{
    sk_ns now = engines->env->now;
    bool is_full = sk_wal_stats_of(engines->wal).full, has_changed = is_full != disks->was_full;
    bool is_tight = has_changed || is_any_tight(disks, engines, health);
    bool is_busy = is_tight || disks->is_too_small || disks->durable != sk_wal_durable(engines->wal);
    bool is_due = has_changed || now >= disks->looked_at + busy_pause;
    disks->was_full = is_full;
    if (!disks->measurements || has_changed || is_room_untold(disks, engines, health) ||
        now >= disks->measured_at + (is_busy ? busy_pause : idle_pause))
        measure(disks, engines, health, has_changed && !is_full);
    engines->is_any_disk_low = is_any_low(health);
    keep_room_for_mending(engines, health);
    if (is_due || is_tight) keep_last_room(disks, engines, health);
    if (!is_due && !lacks_first_bound(engines->spaces->list[SK_SPACE_DEFAULT], health)) return;
    if (is_due) disks->looked_at = now;
    for (size_t i = 0; i < engines->spaces->count; i++) order_bound(disks, engines->spaces->list[i], health);
}

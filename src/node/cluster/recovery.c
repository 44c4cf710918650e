// A node's start: takes a new boot number, opens the spaces, restores their snapshots and replays the log.
#include "node/cluster/cluster.h"

#include <stdio.h>
#include "node/engine/snapshot_job.h"
#include "store/damage_marker.h"

static const sk_ns telling_time = 60 * SK_S; // by then the alarm of a loss is in the log

static void on_replay(void *context, uint32_t id, const sk_record *record)
{
    sk_cluster *cluster = context;
    if (id == SK_LINEAGE_SPACE) {
        sk_lineage_record_read(record->payload, &cluster->lineage.record);
        return;
    }
    sk_space *space = sk_spaces_find(cluster->spaces, id);
    if (id == SK_SPACE_SYSTEM) sk_unlisted_system_record(cluster, record);
    if (!space) space = sk_unlisted_in_log(cluster, id, record);
    if (space) sk_engine_recover(sk_engine_of(space), record); // else it has been dropped
}

static int make_folders(sk_cluster *cluster)
{
    static const char *const folders[] = {"wal", "snap", "lost"};
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        sk_disk_request request = {.op = SK_DISK_MAKE_FOLDER};
        snprintf(request.name, sizeof request.name, "%s", folders[i]);
        int64_t result = sk_disk_run(cluster->env->disk, &request);
        if (result < 0) return (int)result;
    }
    return 0;
}

static int restore_spaces(sk_cluster *cluster, size_t *lost, uint32_t *last_lost)
{
    for (size_t i = 0; i < cluster->spaces->count; i++) {
        int error = sk_snapshot_job_restore(sk_engine_of(cluster->spaces->list[i]));
        if (error == SK_ECORRUPT) {
            // No intact snapshot is left: start empty, without a vote, and refill.
            ++*lost;
            *last_lost = cluster->spaces->list[i]->id;
            sk_log(cluster->env->sink, SK_LOG_ERROR,
                   "msg=\"snapshot damaged and set aside: refilling from peers\" space=%s",
                   cluster->spaces->list[i]->name);
            continue;
        }
        if (error) return error;
    }
    return 0;
}

static bool has_voting_peer(const sk_members *members)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].votes) return true;
    }
    return false;
}

// The log notes a snapshot that is not there. Without this check the replica would look new, and vote. The corrected
// note reaches the disk together with the replica's record that it is refilling.
static bool misses_snapshot(sk_cluster *cluster, const sk_space *space)
{
    if (sk_wal_snapshot_noted(cluster->engines->wal, space->id) <= sk_engine_of(space)->snapshot.position) return false;
    sk_log(cluster->env->sink, SK_LOG_ERROR, "msg=\"a snapshot is gone: refilling from peers\" space=%s", space->name);
    sk_wal_note_snapshot(cluster->engines->wal, space->id, sk_engine_of(space)->snapshot.position);
    cluster->engines->loss = SK_LOST_OF_ANY_AGE;
    return true;
}

static bool can_be_refilled(const sk_cluster *cluster)
{
    if (has_voting_peer(cluster->members)) return true;
    const sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    return system->protocol->status(system->replica).recovering;
}

// This start repairs what shows the loss, so only a marker can tell the next start of it. Nothing of the repair has been
// flushed yet. The node must start even if the marker cannot be made.
static void note_loss(sk_cluster *cluster, bool lacks_snapshot)
{
    sk_engines *engines = cluster->engines;
    if (engines->loss && can_be_refilled(cluster)) engines->loss = SK_LOST_NOTHING;
    if (engines->found.has_untold_loss) engines->loss = SK_LOST_OF_ANY_AGE;
    if (!engines->loss) return;
    (void)sk_wal_mark_loss(engines->wal);
    engines->unmark_at[SK_WAL_LOSS] = cluster->env->now + telling_time;
    if (cluster->env->identity.level < SK_LEVEL_6) return;
    cluster->lineage.record.damage_boot = cluster->env->identity.boot;
    if (lacks_snapshot) cluster->lineage.record.loss_boot = cluster->env->identity.boot;
}

// The very last batch is empty (sk_wal_conclude), so its loss means nothing.
static bool log_ends_before_last_stop(const sk_cluster *cluster)
{
    return cluster->engines->found.last_batch + 1 < cluster->env->identity.stopped_at;
}

// The one space that damage has reached, or the system space if it may have reached all. A node with peers doubts all
// its replicas: after damage they cannot tell whether its directory was put back (sk_lineage_start).
static uint32_t reach_of_damage(const sk_cluster *cluster, size_t lost, uint32_t last_lost)
{
    if (cluster->members->peer_count || !cluster->engines->found.damaged) return SK_SPACE_SYSTEM;
    int64_t only = sk_damage_only_space(cluster->env->disk);
    if (only < 0 || lost > 1 || (lost && last_lost != only)) return SK_SPACE_SYSTEM;
    if (!log_ends_before_last_stop(cluster)) return (uint32_t)only;
    (void)sk_damage_mark_snapshot(cluster->env->disk, SK_SPACE_SYSTEM); // the next start will not know of that stop
    return SK_SPACE_SYSTEM;
}

static int recover(sk_cluster *cluster, char *problem, size_t problem_size)
{
    size_t lost = 0;
    uint32_t last_lost = 0;
    int error = make_folders(cluster);
    if (!error) error = restore_spaces(cluster, &lost, &last_lost);
    if (error) {
        snprintf(problem, problem_size, "the directory cannot be used: %s", sk_error_text(error));
        return error;
    }
    const sk_member_table *table = sk_cluster_member_table(cluster);
    if (sk_members_are_behind(cluster->members, table)) sk_members_take(cluster->members, table);
    bool first_founder = !cluster->members->table.version && cluster->members->self == cluster->members->list;
    for (size_t i = 0; i < cluster->spaces->count; i++)
        sk_engine_open_replica(sk_engine_of(cluster->spaces->list[i]), first_founder && i < SK_SPACE_FIRST_ID);
    error = sk_wal_open(&cluster->engines->wal, cluster->env->disk, &cluster->env->identity, &cluster->env->config.wal,
                        &cluster->engines->wal_owner, cluster->env->sink, on_replay, cluster, &cluster->engines->found);
    if (error) {
        snprintf(problem, problem_size, "the log cannot be opened: %s", sk_error_text(error));
        return error;
    }
    if (cluster->engines->found.what[0])
        sk_log(cluster->env->sink, SK_LOG_WARN, "msg=\"log recovered\" found=\"%s\"", cluster->engines->found.what);
    cluster->engines->loss = cluster->engines->found.damaged ? SK_LOST_END_OF_LOG : SK_LOST_NOTHING;
    if (lost || cluster->engines->found.was_marked) cluster->engines->loss = SK_LOST_OF_ANY_AGE;
    // A missing list proves that no space was ever opened here only if the log is whole.
    cluster->spaces->cache.damaged |= cluster->spaces->cache.absent && cluster->engines->found.damaged;
    sk_unlisted_forget_dropped(cluster);
    sk_unlisted_in_snapshots(cluster, true);
    uint32_t reach = reach_of_damage(cluster, lost, last_lost);
    bool lacks_snapshot = lost;
    for (size_t i = 0; i < cluster->spaces->count; i++) {
        bool found = cluster->spaces->cache.damaged && cluster->spaces->list[i]->id >= SK_SPACE_FIRST_ID;
        bool gone = misses_snapshot(cluster, cluster->spaces->list[i]);
        bool is_reached = reach == SK_SPACE_SYSTEM || reach == cluster->spaces->list[i]->id;
        sk_engine_start(sk_engine_of(cluster->spaces->list[i]),
                        ((cluster->engines->found.damaged || lost) && is_reached) || found || gone);
        sk_engine_tell_options(sk_engine_of(cluster->spaces->list[i]));
        sk_engine_tell_seats(sk_engine_of(cluster->spaces->list[i]));
        lacks_snapshot |= gone;
    }
    note_loss(cluster, lacks_snapshot);
    cluster->engines->healing = cluster->engines->found.damaged || cluster->spaces->cache.damaged;
    return 0;
}

// Takes a boot number above `boot_seen` and recovers the spaces.
static int start(sk_cluster *cluster, uint64_t boot_seen, char *problem, size_t problem_size)
{
    int error = sk_identity_mark(cluster->env->disk, &cluster->env->identity,
                                 sk_hash_mix(cluster->env->config.seed, cluster->env->identity.node));
    if (error) {
        snprintf(problem, problem_size, "the identity cannot be written: %s", sk_error_text(error));
        return error;
    }
    error = sk_identity_boot(cluster->env->disk, &cluster->env->identity, boot_seen, cluster->env->config.seed);
    if (error == SK_ENOSPC && sk_wal_delete_reserve(cluster->env->disk))
        error = sk_identity_boot(cluster->env->disk, &cluster->env->identity, boot_seen, cluster->env->config.seed);
    if (error) {
        snprintf(problem, problem_size, "the boot number cannot be written: %s", sk_error_text(error));
        return error;
    }
    error = sk_catalogue_cache_load(&cluster->spaces->cache, cluster->env->disk, &cluster->env->identity);
    if (error) {
        snprintf(problem, problem_size, "the file 'spaces' cannot be used: %s", sk_error_text(error));
        return error;
    }
    sk_lineage_init(&cluster->lineage, cluster->engines);
    sk_cluster_open_cached(cluster);
    return recover(cluster, problem, problem_size);
}

// A log that is intact but ends before the last clean stop was put back from a backup.
static bool log_was_put_back(const sk_cluster *cluster)
{
    if (sk_lineage_needs_new_mark(&cluster->lineage)) return true; // a peer has noticed it
    return !cluster->engines->found.damaged && log_ends_before_last_stop(cluster);
}

int sk_cluster_recover(sk_cluster *cluster, char *problem, size_t problem_size)
{
    int error = start(cluster, 0, problem, problem_size);
    const uint64_t step_max = (uint64_t)1 << (SK_BOOT_COUNT_BITS + SK_BOOT_RANDOM_BITS);
    uint64_t boot = cluster->env->identity.boot, logged = cluster->engines->found.boot_max;
    bool first = boot < step_max && boot % (1u << SK_BOOT_COUNT_BITS) == 1;
    bool put_back = !error && log_was_put_back(cluster);
    if (put_back) {
        sk_log(cluster->env->sink, SK_LOG_WARN,
               "msg=\"the log is older than at the last stop: this directory counts as new\"");
        cluster->env->identity.mark = 0;
    }
    if (!error && (put_back || logged >= boot || (first && logged))) {
        // A new mark is needed, or the boot file has lost count: start again, well above the log's last boot. Peers
        // also remember starts that wrote nothing to the log, and refuse a lower number.
        sk_engines_close_all(cluster->engines);
        sk_catalogue_cache_deinit(&cluster->spaces->cache);
        error = start(cluster, logged + 1024 * step_max, problem, problem_size);
    }
    if (error) return error;
    sk_lineage_start(&cluster->lineage);
    error = sk_identity_forget_stop(cluster->env->disk, &cluster->env->identity);
    if (error) snprintf(problem, problem_size, "the file 'stopped' cannot be removed: %s", sk_error_text(error));
    else sk_wal_boot(cluster->engines->wal, cluster->env->identity.boot);
    return error;
}

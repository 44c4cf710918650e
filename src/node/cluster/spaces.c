// Opens, alters and closes this node's spaces as the catalogue says.
#include "node/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "node/catalogue/catalogue_machine.h"
#include "node/engine/durability.h"
#include "node/pending/query.h"
#include "store/snapshot_format.h"

static sk_space *add_recorded(sk_cluster *cluster, const sk_space_record *record)
{
    const sk_protocol *protocol = sk_protocol_find(record->protocol);
    if (!protocol) {
        sk_log(cluster->env->sink, SK_LOG_ERROR,
               "msg=\"space not opened: this version does not know its protocol\" space=%s protocol=%s", record->name,
               record->protocol);
        return NULL;
    }
    sk_space *space = sk_engine_open(cluster->engines, record->id, record->name, protocol, record->options);
    sk_buffer_append_slice(&space->prefix, record->prefix);
    space->read_mode = record->reads ? record->reads : sk_reads_mode_default(protocol);
    sk_engine_set_durability(sk_engine_of(space), record->durability, record->durability_ms);
    space->number = record->number;
    sk_space_follow(space, record);
    return space;
}

void sk_cluster_open_cached(sk_cluster *cluster)
{
    sk_engine_open(cluster->engines, SK_SPACE_SYSTEM, "system", cluster->env->config.protocol, (sk_slice){0});
    sk_engine_open(cluster->engines, SK_SPACE_DEFAULT, "default", cluster->env->config.protocol, (sk_slice){0});
    const sk_catalogue *known = &cluster->spaces->cache.known;
    cluster->spaces->list[SK_SPACE_DEFAULT]->number = known->count ? known->records[0].number : 0;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->id < SK_SPACE_FIRST_ID || !sk_space_record_is_open(record)) continue;
        (void)add_recorded(cluster, record);
    }
    if (cluster->spaces->cache.damaged)
        sk_log(cluster->env->sink, SK_LOG_ERROR,
               "msg=\"the list of spaces is damaged: spaces found here refill from peers\"");
    sk_unlisted_in_snapshots(cluster, false);
}

// ---- Opening ----

// May this node have had a replica of the space, of which nothing is left? Only if both the list and the log were
// damaged, and the space was not created after the system space had been refilled.
static bool may_have_lost(const sk_cluster *cluster, uint32_t id)
{
    const sk_catalogue_cache *cache = &cluster->spaces->cache;
    return cache->damaged && cluster->engines->found.damaged && (!cache->first_new_id || id < cache->first_new_id);
}

static void open_recorded(sk_cluster *cluster, const sk_space_record *record)
{
    sk_space *space = add_recorded(cluster, record);
    if (!space) return;
    // The system space's leader campaigns first, so that idle spaces share their heartbeats.
    sk_engine_open_replica(sk_engine_of(space), sk_space_leads(cluster->spaces->list[SK_SPACE_SYSTEM]));
    sk_engine_start(sk_engine_of(space), may_have_lost(cluster, record->id));
    for (size_t i = 0; i < cluster->members->peer_count; i++) {
        if (cluster->members->peers[i].linked) sk_engine_link_up(sk_engine_of(space), &cluster->members->peers[i]);
    }
    sk_engine_tell_options(sk_engine_of(space));
    sk_engine_tell_seats(sk_engine_of(space));
    sk_log(cluster->env->sink, SK_LOG_INFO, "msg=\"space opened\" space=%s protocol=%s number=%u", record->name,
           record->protocol, record->number);
}

// ---- Closing ----

static void begin_closing(sk_cluster *cluster, sk_space *space)
{
    sk_engine_abort(sk_engine_of(space));
    sk_query_leave(cluster->parking, space, cluster->clients);
    sk_log(cluster->env->sink, SK_LOG_INFO, "msg=\"space dropped\" space=%s", space->name);
}

typedef struct unlinking {
    sk_disk_request request;
    sk_list link;
} unlinking;

static void on_unlinked(sk_disk_request *request)
{
    unlinking *one = SK_CONTAINER(request, unlinking, request);
    sk_list_remove(&one->link);
    sk_free(one);
}

// If we crash first, the next start removes the file.
static void unlink_snapshot(sk_cluster *cluster, const sk_space *space)
{
    if (!sk_engine_of(space)->snapshot.position) return;
    unlinking *one = sk_alloc_zeroed(sizeof *one);
    one->request = (sk_disk_request){.op = SK_DISK_UNLINK, .done = on_unlinked};
    sk_snapshot_name(one->request.name, "snap", space->id, sk_engine_of(space)->snapshot.position, "snap");
    sk_list_push_back(&cluster->unlinking, &one->link);
    sk_disk_submit(cluster->env->disk, &one->request);
}

void sk_cluster_deinit(sk_cluster *cluster)
{
    while (!sk_list_empty(&cluster->unlinking)) {
        unlinking *one = SK_CONTAINER(cluster->unlinking.next, unlinking, link);
        sk_list_remove(&one->link);
        sk_free(one);
    }
}

static void remove_at(sk_cluster *cluster, size_t index)
{
    sk_space *space = cluster->spaces->list[index];
    unlink_snapshot(cluster, space);
    sk_wal_forget(cluster->engines->wal, space->id);
    sk_engine_close(sk_engine_of(space));
    cluster->spaces->layout_changed = true; // another space may be waiting for room
}

// ---- Turn ----

static const sk_catalogue *applied_catalogue(sk_cluster *cluster, uint64_t *changes)
{
    return sk_catalogue_machine_get(cluster->spaces->list[SK_SPACE_SYSTEM]->machine, changes);
}

static void learn(sk_cluster *cluster)
{
    uint64_t changes;
    const sk_catalogue *catalogue = applied_catalogue(cluster, &changes);
    if (changes == cluster->catalogue_changes) return;
    cluster->catalogue_changes = changes;
    cluster->spaces->layout_changed = true;
    if (!sk_catalogue_cache_learn(&cluster->spaces->cache, catalogue)) return;
    for (size_t i = 0; i < cluster->spaces->count; i++) {
        sk_space *space = cluster->spaces->list[i];
        if (!space->closing) sk_engine_tell_seats(sk_engine_of(space));
        const sk_space_record *record = sk_catalogue_by_id(&cluster->spaces->cache.known, space->id);
        if (!record) continue;
        space->read_mode = record->reads ? record->reads : sk_reads_mode_default(space->protocol);
        space->number = record->number;
        sk_slice words[SK_SPACE_OPTION_WORDS_MAX];
        sk_space_options options = sk_space_options_decode(record->options, words);
        sk_engine_of(space)->commit_delay = sk_space_options_delay(options);
        sk_engine_of(space)->sync_every_ms = sk_space_options_sync_ms(options);
        if (space->id < SK_SPACE_FIRST_ID) continue;
        sk_engine_set_durability(sk_engine_of(space), record->durability, record->durability_ms);
        sk_space_follow(space, record);
        if (space->kind->set_options) space->kind->set_options(space->machine, record->options);
        sk_engine_tell_options(sk_engine_of(space));
        sk_space_rename(space, record->name);
        sk_buffer_clear(&space->prefix);
        sk_buffer_append_slice(&space->prefix, record->prefix);
    }
}

// Only runs when the cache is on disk, so that the next start finds the same spaces.
void sk_cluster_open_and_close(sk_cluster *cluster)
{
    const sk_catalogue *known = &cluster->spaces->cache.known;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->id < SK_SPACE_FIRST_ID || !sk_space_record_is_open(record)) continue;
        if (sk_catalogue_cache_passes_over(&cluster->spaces->cache, record->id)) continue;
        if (!sk_spaces_find(cluster->spaces, record->id) && cluster->spaces->count < SK_SPACES_MAX)
            open_recorded(cluster, record);
    }
    for (size_t i = 0; i < cluster->spaces->count; i++) {
        sk_space *space = cluster->spaces->list[i];
        if (sk_catalogue_has_dropped(known, space->id) && !space->closing) begin_closing(cluster, space);
    }
}

static void finish_closing(sk_cluster *cluster)
{
    for (size_t i = cluster->spaces->count; i-- > 0;) {
        if (cluster->spaces->list[i]->closing && sk_engine_is_quiet(sk_engine_of(cluster->spaces->list[i])))
            remove_at(cluster, i);
    }
}

// After the cache was lost, only a catalogue that has caught up with the leader is used. An older one could reopen a
// space that this node has already reported as closed and empty.
static void hear(sk_cluster *cluster)
{
    const sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    const sk_status *status = &system->status;
    if (!status->leader || status->recovering || !status->committed || system->applied < status->last) return;
    learn(cluster);
    cluster->spaces->cache.heard = true;
    cluster->spaces->cache.first_new_id = cluster->spaces->cache.known.next_id;
    cluster->spaces->layout_changed = true;
}

void sk_cluster_follow_catalogue(sk_cluster *cluster)
{
    if (sk_catalogue_cache_lost(&cluster->spaces->cache)) hear(cluster);
    else learn(cluster);
    finish_closing(cluster); // a turn after begin_closing, when its clients' sliced reads have ended
    sk_catalogue_cache_write(&cluster->spaces->cache, cluster->env->now);
    if (cluster->spaces->cache.durable != cluster->opened_version) {
        cluster->opened_version = cluster->spaces->cache.durable;
        cluster->spaces->layout_changed = true;
    }
}

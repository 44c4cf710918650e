// The system space's leader takes the next step of a CREATE or DROP, and copies each space's memory limit into its log.
//
// The next step follows from the applied state alone. So a new leader continues where the old one stopped, and two
// leaders do no harm: a step is checked where it is applied, and only counts once.
//
//     creating   SEATED, unless its first seats are current; order FENCE in the default space; then FENCED, or REFUSED
//     fenced     once the space has a leader, order LIMIT in it; then ACTIVE
//     dropping   ordered space: order CLOSE in it; then DROPPED, or KEPT
//                leaderless: DROPPED if all nodes report no keys, else KEPT
//                leaderless with FORCE: DROPPED if all nodes report, else LEFT
//     unheard    HEARD once all nodes have reported
//
// The leader may have no copy of a primary space, so that space's own primary takes the steps that look into it. If
// its nodes are down, the leader takes ACTIVE after a while, so that other changes can begin. LIMIT then follows later.
//
// A fence whose space has left the catalogue is removed by UNFENCE.
#include "node/cluster/cluster.h"

#include "node/catalogue/catalogue_machine.h"
#include "node/catalogue/older_spaces.h"
#include "node/members/level.h"
#include "node/catalogue/protection.h"

// How long to wait before proposing a step again.
static const sk_ns step_pause = 1 * SK_S;

// Until when a CREATE or DROP waits for other nodes. The client must get its answer within request-timeout.
static sk_ns wait_until(sk_cluster *cluster, const sk_space_record *record)
{
    if (cluster->waiting != record->fence_version) {
        cluster->waiting = record->fence_version;
        cluster->waiting_since = cluster->env->now;
    }
    return cluster->waiting_since + cluster->env->config.request_timeout / 2;
}

static void look_by(sk_cluster *cluster, sk_ns at)
{
    if (at < cluster->driver_at) cluster->driver_at = at;
}

static void order(sk_cluster *cluster, sk_space *space, const sk_buffer *what)
{
    sk_engine_submit_control(sk_engine_of(space), sk_buffer_slice(what));
}

static void change(sk_cluster *cluster, const sk_buffer *what)
{
    sk_engine_submit_encoded(sk_engine_of(cluster->spaces->list[SK_SPACE_SYSTEM]), NULL, 0, 2, sk_buffer_slice(what));
}

static void step(sk_cluster *cluster, const char *name, const sk_space_record *record)
{
    sk_buffer what = {0};
    sk_catalogue_write_step(&what, name, record->id, record->fence_version);
    change(cluster, &what);
    sk_buffer_deinit(&what);
}

// True: the space protects the site's keys as the catalogue says, or has heard from a newer one. Else proposes it.
static bool protection_told(sk_cluster *cluster, sk_space *space, const sk_space_record *record)
{
    const sk_catalogue *known = &cluster->spaces->cache.known;
    if (!sk_space_lacks_protection(space, record)) return true;
    sk_buffer what = {0};
    sk_controls_write_protection(&what, known->version, sk_space_is_protected(known, record));
    order(cluster, space, &what);
    sk_buffer_deinit(&what);
    return false;
}

// True: the space's log has that, and the catalogue's memory limit. Else proposes what it lacks.
static bool limit_told(sk_cluster *cluster, sk_space *space, const sk_space_record *record)
{
    if (!sk_protocol_trusts_leader(space->protocol)) return true; // every node goes by the catalogue, or by the genesis
    if (!protection_told(cluster, space, record)) return false;
    if (!sk_space_lacks_limit(space, record)) return true;
    sk_history_options history = sk_space_options_history(record->options);
    sk_buffer what = {0};
    sk_controls_write_limit(&what, record->limit_version, record->memory_max, sk_space_record_policy(record));
    sk_controls_add_history(&what, sk_space_record_policy(record), history);
    order(cluster, space, &what);
    sk_buffer_deinit(&what);
    return false;
}

// A CREATE in a cluster's first moments can be ordered before the seats are recorded. Without them the space would need
// every founder's vote to begin.
static bool lacks_seats(const sk_cluster *cluster, const sk_space_record *record)
{
    return !record->first_complete && record->first_count < cluster->members->count &&
           cluster->spaces->list[SK_SPACE_SYSTEM]->status.founding;
}

// A seat has changed hands since the CREATE. The space would begin a vote short, unnoticed until it is opened.
static bool has_outdated_seat(const sk_catalogue *catalogue, const sk_space_record *record)
{
    for (const sk_member *first = record->first; first < record->first + record->first_count; first++) {
        const sk_seat *seat = sk_catalogue_seat(catalogue, first->id);
        if (seat && seat->mark != first->mark) return true;
    }
    return false;
}

static void drive_creating(sk_cluster *cluster, const sk_catalogue *catalogue, const sk_space_record *record)
{
    sk_space *space = cluster->spaces->list[SK_SPACE_DEFAULT];
    if (lacks_seats(cluster, record)) {
        if (catalogue->members.version || catalogue->seat_count >= cluster->members->count)
            step(cluster, "SEATED", record);
    } else if (has_outdated_seat(catalogue, record)) {
        step(cluster, "SEATED", record);
    } else if (sk_space_record_is_database(record)) {
        step(cluster, "FENCED", record);
    } else if (space->controls.fence_judged < record->id) {
        sk_buffer what = {0};
        sk_controls_write_fence(&what, record->id, record->fence_version, record->prefix);
        order(cluster, space, &what);
        sk_buffer_deinit(&what);
    } else {
        step(cluster, sk_controls_fence(&space->controls, record->id) ? "FENCED" : "REFUSED", record);
    }
}

static bool drive_fenced(sk_cluster *cluster, const sk_space_record *record)
{
    sk_space *space = sk_spaces_find(cluster->spaces, record->id);
    if (!space || (!space->status.leader && !space->protocol->byzantine)) return false; // status_changed brings us back
    if (limit_told(cluster, space, record)) step(cluster, "ACTIVE", record);
    return true;
}

// The step that ends the DROP of a leaderless space; NULL: not yet.
static const char *end_of_drop(sk_cluster *cluster, const sk_space_record *record)
{
    bool late = cluster->env->now >= wait_until(cluster, record);
    sk_drop_reports reports = sk_drop_reports_of(cluster, record->fence_version);
    if (!reports.missing && (record->forced || !reports.keys)) return "DROPPED";
    if (late) return record->forced ? "LEFT" : "KEPT";
    return !reports.missing && reports.alike ? "KEPT" : NULL; // else a delete may still be on its way
}

static bool drive_dropping(sk_cluster *cluster, const sk_space_record *record)
{
    sk_space *space = sk_spaces_find(cluster->spaces, record->id);
    if (!space) return false;
    if (space->protocol->leaderless) {
        const char *end = end_of_drop(cluster, record);
        if (end) step(cluster, end, record);
        else look_by(cluster, wait_until(cluster, record));
        return end != NULL;
    }
    if (space->protocol->byzantine) { // its log takes no orders, and this node may be no member
        step(cluster, record->forced ? "DROPPED" : "KEPT", record);
    } else if (space->controls.close_judged < record->fence_version) {
        sk_buffer what = {0};
        sk_controls_write_close(&what, record->fence_version, record->forced);
        order(cluster, space, &what);
        sk_buffer_deinit(&what);
    } else {
        step(cluster, space->controls.closed ? "DROPPED" : "KEPT", record);
    }
    return true;
}

// Proposes to remove one fence of a dropped space. False: there is none.
static bool drive_fences(sk_cluster *cluster, const sk_catalogue *catalogue)
{
    sk_space *space = cluster->spaces->list[SK_SPACE_DEFAULT];
    for (size_t i = 0; i < space->controls.fence_count; i++) {
        uint32_t id = space->controls.fences[i].id;
        // A deposed leader's catalogue may be older than the fence.
        if (id >= catalogue->next_id || sk_catalogue_by_id(catalogue, id)) continue;
        sk_buffer what = {0};
        sk_controls_write_unfence(&what, id);
        order(cluster, space, &what);
        sk_buffer_deinit(&what);
        return true;
    }
    return false;
}

static bool drive_unheard(sk_cluster *cluster, const sk_space_record *record)
{
    sk_node_id ids[SK_NODES_MAX];
    if (sk_drop_reports_unheard(cluster, record->version, ids)) return false; // their reports will come
    step(cluster, "HEARD", record);
    return true;
}

static bool drives_itself(const sk_cluster *cluster, const sk_space_record *record)
{
    const sk_space *space = sk_spaces_find(cluster->spaces, record->id);
    return space && space->protocol->primary_backup;
}

static bool drive_without_primary(sk_cluster *cluster, const sk_space_record *record)
{
    if (record->phase != SK_PHASE_FENCED) return false;
    bool late = cluster->env->now >= wait_until(cluster, record);
    if (late) step(cluster, "ACTIVE", record);
    else look_by(cluster, wait_until(cluster, record));
    return late;
}

static void drive_as_primary(sk_cluster *cluster, sk_space *space)
{
    const sk_space_record *record = sk_catalogue_by_id(&cluster->spaces->cache.known, space->id);
    if (!record || space->closing || cluster->env->stopping) return;
    const sk_proposals *system = &sk_engine_of(cluster->spaces->list[SK_SPACE_SYSTEM])->pending.proposals;
    bool asked = sk_proposals_full(system) || sk_proposals_full(&sk_engine_of(space)->pending.proposals);
    if (!asked && record->phase == SK_PHASE_FENCED) asked = drive_fenced(cluster, record);
    if (!asked && record->phase == SK_PHASE_DROPPING) asked = drive_dropping(cluster, record);
    if (!asked && record->phase == SK_PHASE_ACTIVE) asked = !limit_told(cluster, space, record);
    if (asked) look_by(cluster, cluster->env->now + step_pause);
}

// A third of the room on the disk, since files may take twice the bound.
static uint64_t first_history_max(sk_env *env)
{
    enum { MIB = 1024 * 1024 };
    if (env->level < SK_LEVEL_4 || !env->host->ops->capacity || env->identity.witness) return 0;
    return env->host->ops->capacity(env->host).disk_free / 3 / MIB * MIB;
}

static bool drive(sk_cluster *cluster, const sk_catalogue *catalogue)
{
    // The founders may have restarted since their first election, and forgotten the level that they took then.
    if (!sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT)) sk_level_found(cluster->members);
    bool asked = cluster->env->level > catalogue->level;
    if (asked) { // ahead of INIT, so that a new cluster is founded at its level
        sk_buffer what = {0};
        if (sk_older_spaces_write(&what, catalogue, cluster->env->level)) change(cluster, &what);
        sk_buffer_clear(&what);
        sk_catalogue_write_level(&what, cluster->env->level);
        change(cluster, &what);
        sk_buffer_deinit(&what);
    }
    if (!sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT)) {
        sk_buffer what = {0};
        sk_catalogue_write_init(&what, cluster->env->config.space_memory_max, first_history_max(cluster->env));
        change(cluster, &what);
        sk_buffer_deinit(&what);
        return true;
    }
    asked |= drive_fences(cluster, catalogue);
    asked |= sk_membership_drive(cluster, catalogue);
    for (size_t i = 0; i < catalogue->count; i++) {
        const sk_space_record *record = &catalogue->records[i];
        if (record->phase == SK_PHASE_UNHEARD) asked |= drive_unheard(cluster, record);
        sk_space *space = record->phase == SK_PHASE_ACTIVE ? sk_spaces_find(cluster->spaces, record->id) : NULL;
        if (space && space->status.leader && !space->protocol->primary_backup)
            asked |= !limit_told(cluster, space, record);
    }
    const sk_space_record *record = sk_catalogue_under_way(catalogue);
    if (!record) return asked;
    if (drives_itself(cluster, record)) return drive_without_primary(cluster, record) || asked;
    switch (record->phase) {
    case SK_PHASE_CREATING: drive_creating(cluster, catalogue, record); return true;
    case SK_PHASE_FENCED: return drive_fenced(cluster, record) || asked;
    case SK_PHASE_DROPPING: return drive_dropping(cluster, record) || asked;
    case SK_PHASE_ACTIVE:
    case SK_PHASE_UNHEARD: break;
    }
    return asked;
}

void sk_driver_turn(sk_cluster *cluster)
{
    const sk_space *system = cluster->spaces->list[SK_SPACE_SYSTEM];
    if (!cluster->driver_look && cluster->env->now < cluster->driver_at) return;
    cluster->driver_look = false;
    cluster->driver_at = SK_NEVER;
    for (size_t i = SK_SPACE_FIRST_ID; i < cluster->spaces->count; i++) {
        sk_space *space = cluster->spaces->list[i];
        if (space->protocol->primary_backup && sk_space_leads(space)) drive_as_primary(cluster, space);
    }
    // Once it has applied an entry of its own term, it knows all earlier decisions.
    if (!sk_space_leads(system) || system->applied_epoch != system->status.epoch || cluster->env->stopping) return;
    look_by(cluster, sk_seats_drive(cluster));
    if (cluster->env->identity.witness) return; // it cannot see the other spaces, and is about to hand over
    bool asked = drive(cluster, sk_catalogue_machine_get(system->machine, NULL));
    if (asked) look_by(cluster, cluster->env->now + step_pause);
}

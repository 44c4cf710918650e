// Whoever leads the system space takes the next step of the space under way, and sees to it that every space's log says
// the bound that the catalogue says.
//
// Nothing is remembered here but when a step was last asked for: what is to be done next follows from the applied state
// of the system, default and created spaces on this node. So a new leader goes on wherever the one before stopped, and
// two who both believe that they lead do no harm: every step is judged once where it is applied (controls.h,
// catalogue.h).
//
//     creating   fence judged in the default space?  no: order FENCE there.   refused: REFUSED.   stands: FENCED
//     fenced     a leader seen here, the bound in its log?  order LIMIT there.   then: ACTIVE
//     dropping   closing judged in its own log?  no: order CLOSE there.   refused: KEPT.   closed: DROPPED.
//                A space that has no such log: every node's word that it holds nothing?  DROPPED.   one holds keys, or gives no word: KEPT.
//                Forced: every node's word?  DROPPED.   one gives none: LEFT
//     unheard    every node's word that it knows?  HEARD
//
// A fence in the default space whose space the catalogue does not name any more: order UNFENCE there.
#include "node/cluster/cluster.h"

#include "node/catalogue/catalogue_machine.h"

// Long enough that a step under way is not asked for twice, short enough to matter if its asker lost it.
static const sk_ns step_pause = 1 * SK_S;

// How long a DROP waits for the word of every node: who asked for it shall hear why within request-timeout.
static sk_ns patience(const sk_cluster *cluster)
{
    return cluster->env->config.request_timeout / 2;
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

// True: the space's log says the bound that the catalogue says. Else it has been told.
static bool limit_told(sk_cluster *cluster, sk_space *space, const sk_space_record *record)
{
    const sk_controls *controls = &space->controls;
    if (space->protocol->mergeable) return true; // every node goes by the catalogue
    if (controls->limit_version >= record->limit_version) return true;
    if (!record->memory_max && !controls->limit_version) return true; // no bound is what it began with
    sk_buffer what = {0};
    sk_controls_write_limit(&what, record->limit_version, record->memory_max);
    order(cluster, space, &what);
    sk_buffer_deinit(&what);
    return false;
}

static void drive_creating(sk_cluster *cluster, const sk_space_record *record)
{
    sk_space *space = cluster->spaces->list[SK_SPACE_DEFAULT];
    if (space->controls.fence_judged < record->id) {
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
    if (!space || !space->status.leader) return false; // it will say when that changes
    if (limit_told(cluster, space, record)) step(cluster, "ACTIVE", record);
    return true;
}

// The step that ends a DROP of a space that every node closes by itself; NULL: not yet.
static const char *end_of_drop(sk_cluster *cluster, const sk_space_record *record)
{
    if (cluster->dropping != record->fence_version) {
        cluster->dropping = record->fence_version;
        cluster->dropping_since = cluster->env->now;
    }
    bool late = cluster->env->now >= cluster->dropping_since + patience(cluster);
    sk_drop_reports reports = sk_drop_reports_of(cluster, record->fence_version);
    if (!reports.missing && (record->forced || !reports.keys)) return "DROPPED";
    if (late) return record->forced ? "LEFT" : "KEPT";
    return !reports.missing && reports.alike ? "KEPT" : NULL; // else a delete may be on its way to who holds the key
}

static bool drive_dropping(sk_cluster *cluster, const sk_space_record *record)
{
    sk_space *space = sk_spaces_find(cluster->spaces, record->id);
    if (!space) return false;
    if (space->protocol->mergeable) {
        const char *end = end_of_drop(cluster, record);
        if (end) step(cluster, end, record);
        else look_by(cluster, cluster->dropping_since + patience(cluster));
        return end != NULL;
    }
    if (space->controls.close_judged < record->fence_version) {
        sk_buffer what = {0};
        sk_controls_write_close(&what, record->fence_version, record->forced);
        order(cluster, space, &what);
        sk_buffer_deinit(&what);
    } else {
        step(cluster, space->controls.closed ? "DROPPED" : "KEPT", record);
    }
    return true;
}

// True: the default space is told to forget one that is left of a dropped space.
static bool drive_fences(sk_cluster *cluster, const sk_catalogue *catalogue)
{
    sk_space *space = cluster->spaces->list[SK_SPACE_DEFAULT];
    for (size_t i = 0; i < space->controls.fence_count; i++) {
        uint32_t id = space->controls.fences[i].id;
        // the first: a leader of the past knows less than this space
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
    if (sk_drop_reports_unheard(cluster, record->version)) return false; // its word will come
    step(cluster, "HEARD", record);
    return true;
}

static bool drive(sk_cluster *cluster, const sk_catalogue *catalogue)
{
    if (!sk_catalogue_by_id(catalogue, SK_SPACE_DEFAULT)) {
        sk_buffer what = {0};
        sk_catalogue_write_init(&what, cluster->env->config.space_memory_max);
        change(cluster, &what);
        sk_buffer_deinit(&what);
        return true;
    }
    bool asked = drive_fences(cluster, catalogue);
    for (size_t i = 0; i < catalogue->count; i++) {
        const sk_space_record *record = &catalogue->records[i];
        if (record->phase == SK_PHASE_UNHEARD) asked |= drive_unheard(cluster, record);
        sk_space *space = record->phase == SK_PHASE_ACTIVE ? sk_spaces_find(cluster->spaces, record->id) : NULL;
        if (space && space->status.leader) asked |= !limit_told(cluster, space, record);
    }
    const sk_space_record *record = sk_catalogue_under_way(catalogue);
    if (!record) return asked;
    switch (record->phase) {
    case SK_PHASE_CREATING: drive_creating(cluster, record); return true;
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
    // An entry of its own term applied: nothing that was decided before is unknown to it.
    if (!sk_space_leads(system) || system->applied_epoch != system->status.epoch || cluster->env->stopping) return;
    cluster->driver_at = sk_seats_drive(cluster);
    bool asked = drive(cluster, sk_catalogue_machine_get(system->machine, NULL));
    if (asked) look_by(cluster, cluster->env->now + step_pause);
}

#include "sim/invariants/copies.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "server/command/command.h"
#include "sim/world/computer.h"

typedef struct reign {
    uint64_t start, committed; // 0: nobody led this epoch, or committed in it
    sk_ring digests;           // by position, from `start`; 0: not seen
} reign;

struct sim_copies {
    sim_world *world;
    sk_ring reigns;  // by epoch
    uint64_t newest; // epoch that has committed
    bool overlapped; // an older primary was serving after that
    struct {
        uint64_t durable; // the most that it has had on disk in `epoch`
        uint64_t epoch, applied;
    } nodes[SK_NODES_MAX + 1];
    // Of the node whose own space it is.
    struct {
        uint64_t epoch, boot; // in which it last led, with the catalogue on its disk; 0: it has not
        uint64_t seen_boot;
        sk_ns seen_at; // when this life opened the space, on its own clock
    } owner;
};

sim_copies *sim_copies_open(sim_world *world)
{
    sim_copies *copies = sk_alloc_zeroed(sizeof *copies);
    copies->world = world;
    sk_ring_init(&copies->reigns, sizeof(reign));
    return copies;
}

static reign *reign_at(const sim_copies *copies, uint64_t epoch)
{
    return sk_ring_at(&copies->reigns, (size_t)epoch);
}

void sim_copies_close(sim_copies *copies)
{
    if (!copies) return;
    for (size_t i = 0; i < copies->reigns.count; i++) sk_ring_deinit(&reign_at(copies, i)->digests);
    sk_ring_deinit(&copies->reigns);
    sk_free(copies);
}

static const sk_space *space_of(const sim_computer *computer, uint32_t id)
{
    return computer->node ? sk_spaces_find(&computer->node->spaces, id) : NULL;
}

// ---- During the run ----

// The entries committed in this epoch or before that a later primary lacked.
static uint64_t lost_after(const sim_copies *copies, uint64_t epoch)
{
    uint64_t committed = reign_at(copies, epoch)->committed, kept = committed;
    for (uint64_t later = epoch + 1; committed && later < copies->reigns.count; later++) {
        const reign *next = reign_at(copies, later);
        if (next->start && next->start - 1 < kept) kept = next->start - 1;
        if (next->committed) break;
    }
    return committed - kept;
}

static void check_loss(const sim_copies *copies, uint64_t epoch)
{
    const sim_swarm_copies *asked = &copies->world->swarm.copies;
    uint64_t lost = lost_after(copies, epoch);
    if (lost > asked->max_lag && !asked->forces)
        sim_world_fail(copies->world, SIM_VERDICT_WRONG,
                       "the failover after epoch %" PRIu64 " lost %" PRIu64 " committed entries, and may lose %" PRIu64,
                       epoch, lost, asked->max_lag);
}

// A node that has moved on to a later epoch, or lost its disk, may have had the entry when it said so.
static void check_disks(const sim_copies *copies, const sim_computer *primary, const sk_status *status)
{
    sim_world *world = copies->world;
    uint32_t disks = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++)
        disks += copies->nodes[id].durable >= status->committed || copies->nodes[id].epoch > status->epoch;
    // The first primary and a forced one commit entries of their own before they have backups.
    bool alone = world->swarm.copies.forces || status->committed == reign_at(copies, status->epoch)->start;
    if (copies->nodes[primary->id].durable < status->committed || (!alone && disks < world->swarm.copies.min_copies))
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "node %" PRIu32 " commits position %" PRIu64 ", which is on %" PRIu32 " disks", primary->id,
                       status->committed, disks);
}

// A backup may commit before its primary knows.
static void look_at_commit(sim_copies *copies, const sim_computer *computer, const sk_status *status)
{
    reign *own = reign_at(copies, status->epoch);
    if (!own->start || status->committed < own->start || status->committed <= own->committed) return;
    own->committed = status->committed;
    check_loss(copies, status->epoch);
    check_disks(copies, computer, status);
    if (status->epoch > copies->newest) copies->newest = status->epoch;
    for (sk_node_id id = 1; id <= copies->world->computer_count; id++) {
        const sk_space *other = space_of(&copies->world->computers[id], copies->world->swarm.data_space);
        copies->overlapped |= other && sk_space_leads(other) && other->status.epoch < copies->newest;
    }
}

static void look_at_primary(sim_copies *copies, const sim_computer *computer, const sk_status *status, uint64_t start)
{
    reign *own = reign_at(copies, status->epoch);
    if (!own->start) {
        own->start = start;
        for (uint64_t epoch = 1; epoch < status->epoch; epoch++) check_loss(copies, epoch);
    }
    look_at_commit(copies, computer, status);
}

static void check_digest(sim_copies *copies, const sim_computer *computer, const sk_space *space)
{
    reign *written = reign_at(copies, space->applied_epoch);
    if (space->applied < written->start) return;
    size_t at = (size_t)(space->applied - written->start);
    while (written->digests.count <= at) *(uint64_t *)sk_ring_push(&written->digests) = 0;
    uint64_t *known = sk_ring_at(&written->digests, at), digest = sk_space_digest(space);
    copies->world->checked += *known != 0;
    copies->world->findings[SIM_AGREEMENT].evidence += *known != 0;
    if (*known && *known != digest)
        sim_world_violate(copies->world, SIM_AGREEMENT,
                          "node %" PRIu32 " differs from another copy at position %" PRIu64 " of epoch %" PRIu64,
                          computer->id, space->applied, space->applied_epoch);
    *known = digest;
}

static void look_at_owner(sim_copies *copies, const sim_computer *computer, const sk_status *status)
{
    const sk_env *env = &computer->node->env;
    if (copies->owner.seen_boot != env->identity.boot) copies->owner.seen_at = env->now;
    copies->owner.seen_boot = env->identity.boot;
    if (!sk_catalogue_cache_current(&computer->node->spaces.cache) || computer->amnesia || computer->damaged_boot) {
        copies->owner.epoch = 0;
    } else if (status->role == SK_ROLE_LEADER) {
        if (copies->owner.epoch == status->epoch && copies->owner.boot != env->identity.boot)
            sim_world_reach(copies->world, SIM_SOMETIMES_OWN_RESUMED);
        copies->owner.epoch = status->epoch;
        copies->owner.boot = env->identity.boot;
    }
    if (copies->owner.epoch && status->role == SK_ROLE_FOLLOWER &&
        env->now > copies->owner.seen_at + env->config.timing.election_max + 100 * SK_MS)
        sim_world_fail(copies->world, SIM_VERDICT_STUCK, "node %" PRIu32 " does not take up its own space",
                       computer->id);
}

void sim_copies_look(sim_copies *copies, const sim_computer *computer, size_t index)
{
    const sk_space *space = computer->node->spaces.list[index];
    sk_status status = space->protocol->status(space->replica);
    sk_replica_detail detail = space->protocol->detail(space->replica);
    sk_node_id id = computer->id;
    while (copies->reigns.count <= status.epoch) {
        reign *added = sk_ring_push(&copies->reigns);
        *added = (reign){0};
        sk_ring_init(&added->digests, sizeof(uint64_t));
    }
    if (status.last && !(copies->world->swarm.copies.holders >> id & 1) && !computer->amnesia)
        sim_world_fail(copies->world, SIM_VERDICT_WRONG, "node %" PRIu32 " has a copy, but is not listed", id);
    if (status.epoch > copies->nodes[id].epoch || detail.durable > copies->nodes[id].durable)
        copies->nodes[id].durable = detail.durable;
    if (status.epoch > copies->nodes[id].epoch) copies->nodes[id].epoch = status.epoch;
    if (status.role == SK_ROLE_LEADER) look_at_primary(copies, computer, &status, detail.epoch_start);
    else if (space->applied_epoch == status.epoch) look_at_commit(copies, computer, &status);
    if (copies->world->swarm.copies.own && copies->world->swarm.copies.holders >> id & 1)
        look_at_owner(copies, computer, &status);
    if (space->applied != copies->nodes[id].applied) check_digest(copies, computer, space);
    copies->nodes[id].applied = space->applied;
}

bool sim_copies_counted(const sim_world *world, const sim_computer *computer, uint32_t id)
{
    const sk_space *space = space_of(computer, id);
    const sk_space *primary = space ? space_of(&world->computers[space->status.leader], id) : NULL;
    if (!primary || !sk_space_leads(primary) || primary->applied_epoch != primary->status.epoch) return false;
    if (world->copies && id == world->swarm.data_space && primary->applied_epoch + 1 != world->copies->reigns.count)
        return false;
    if (!space->status.seated || space->status.recovering || primary->status.why) return false;
    sk_peer_status peer = primary->protocol->peer_status(primary->replica, computer->id);
    if (space == primary || peer.remote) return space->status.remote == peer.remote;
    return !peer.recovering && !space->status.remote && space->applied == primary->applied &&
           space->applied_epoch == primary->applied_epoch;
}

bool sim_copies_alone(const sim_computer *computer, uint32_t id)
{
    const sk_space *space = space_of(computer, id);
    for (size_t i = 0; i < space->members->peer_count; i++) {
        if (!space->protocol->peer_status(space->replica, space->members->peers[i].id).remote) return false;
    }
    return space->protocol->primary_backup;
}

bool sim_copies_can_spare(const sim_world *world, const sim_computer *computer, bool noticed)
{
    const sim_swarm_copies *asked = &world->swarm.copies;
    if (!world->copies || !(asked->holders >> computer->id & 1)) return true;
    if (asked->min_copies < 2 || asked->manual || asked->forces) return false;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *other = &world->computers[id];
        if (other == computer || !(asked->holders >> id & 1)) continue;
        if (other->damaged_boot || (!noticed && !sim_copies_counted(world, other, world->swarm.data_space)))
            return false;
    }
    return true;
}

// ---- At the end ----

static uint64_t lost_in_all(const sim_copies *copies)
{
    uint64_t lost = 0;
    for (uint64_t epoch = 1; epoch < copies->reigns.count; epoch++) lost += lost_after(copies, epoch);
    return lost;
}

bool sim_copies_forked(const sim_copies *copies)
{
    if (!copies) return false;
    const sim_swarm_copies *asked = &copies->world->swarm.copies;
    return asked->forces || (asked->max_lag && (copies->overlapped || lost_in_all(copies)));
}

static size_t occurrences(const sk_buffer *list, uint64_t value)
{
    char token[SIM_TOKEN_SIZE + 1];
    size_t count = 0;
    sim_history_token(token, value);
    for (size_t at = 0; at + SIM_TOKEN_SIZE <= list->size; at += SIM_TOKEN_SIZE)
        count += !memcmp(list->data + at, token, SIM_TOKEN_SIZE);
    return count;
}

void sim_copies_judge(const sim_copies *copies, const sim_keys *keys)
{
    sim_world *world = copies->world;
    uint64_t missing = 0, lost = lost_in_all(copies);
    for (size_t i = 0; i < world->history->count; i++) {
        const sim_operation *op = &world->history->list[i];
        if (op->kind != SIM_OPERATION_APPEND) continue;
        size_t count = occurrences(&keys->list[op->key].longest, op->value);
        missing += op->outcome == SIM_OUTCOME_OK && !count;
        if (count > (op->outcome != SIM_OUTCOME_FAILED))
            sim_world_fail(world, SIM_VERDICT_WRONG, "operation #%zu took effect twice, or although it was refused",
                           i + 1);
    }
    if (missing) sim_world_reach(world, SIM_SOMETIMES_FAILOVER_LOST);
    if (missing > lost && !world->swarm.copies.forces)
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "%" PRIu64 " acknowledged writes are missing, but failovers lost %" PRIu64 " entries", missing,
                       lost);
}

#include "sim/invariants/checks.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "node/engine/risk.h"
#include "server/command/command.h"
#include "sim/invariants/cache.h"
#include "sim/invariants/conservation.h"
#include "sim/invariants/copies.h"
#include "sim/invariants/flash.h"
#include "sim/invariants/merging.h"
#include "sim/invariants/repairs.h"
#include "sim/invariants/risk.h"
#include "sim/invariants/scrub.h"
#include "sim/world/computer.h"

enum { SPACES_MAX = 256 }; // spaces with higher ids are not checked

typedef struct office { // who leads a space in an epoch
    uint64_t epoch;
    sk_node_id leader;
    uint64_t boot;
    uint32_t amnesia; // of its computer then
    bool shared;
} office;

typedef struct mark { // the digest at a position
    uint64_t digest;
    uint64_t epoch;     // of the entry there
    bool at_risk;       // on all nodes so far, so that another entry may take its place
    sk_node_id seen_by; // the first node at this position; 0: none yet
} mark;

typedef struct space_memory {
    office *offices; // in order of discovery; few
    size_t office_count, office_capacity;
    mark *marks; // by position
    size_t mark_count;
    uint64_t committed, committed_epoch;          // the furthest that anybody said, and that node's epoch then
    uint64_t committed_at_loss[SK_NODES_MAX + 1]; // by node: when its disk last lost something
} space_memory;

typedef struct last_look { // one replica's state after its previous turn, since its process started
    uint64_t epoch, last, committed, applied, looked, clock_ms;
    uint64_t repeats, fetches, relogged, snapshots_installed, snapshot_position;
    bool known, recovering, failing;
} last_look;

struct sim_checks {
    sim_world *world;
    space_memory spaces[SPACES_MAX];
    last_look looks[SK_NODES_MAX + 1][SPACES_MAX];
    sk_node_id leader;
    uint64_t leader_epoch;
    uint64_t must_hold[SK_NODES_MAX + 1];  // by node, of the default space: see sim_checks_expect_detection
    uint64_t healed_committed[SPACES_MAX]; // when all was healed
};

sim_checks *sim_checks_open(sim_world *world)
{
    sim_checks *checks = sk_alloc_zeroed(sizeof *checks);
    checks->world = world;
    return checks;
}

void sim_checks_close(sim_checks *checks)
{
    for (int i = 0; i < SPACES_MAX; i++) {
        sk_free(checks->spaces[i].offices);
        sk_free(checks->spaces[i].marks);
    }
    sk_free(checks);
}

// The facts of a running node's space. False: it has no such space.
static bool facts_of(const sim_computer *computer, uint32_t id, sk_space_facts *out)
{
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count; i++) {
        *out = sk_node_space_facts(computer->node, i, false);
        if (out->id == id) return true;
    }
    return false;
}

// Records a new leader. A synchronous run without failures must never change its leader.
static void note_office(sim_checks *checks, const sim_computer *computer, uint32_t space, const sk_status *status)
{
    sim_world *world = checks->world;
    const space_memory *memory = &checks->spaces[space];
    const office *before = memory->office_count ? &memory->offices[memory->office_count - 1] : NULL;
    const sim_preset *preset = &world->swarm.preset;
    if (!before) return;
    sim_world_reach(world, SIM_SOMETIMES_LEADER_CHANGED);
    if (status->epoch > before->epoch + 1) sim_world_reach(world, SIM_SOMETIMES_EPOCH_WITHOUT_LEADER);
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *other = &world->computers[id];
        if (id == computer->id || !other->node) continue;
        sk_space_facts facts;
        if (facts_of(other, space, &facts) && facts.status.role == SK_ROLE_LEADER)
            sim_world_reach(world, SIM_SOMETIMES_TWO_LEADERS);
    }
    if (preset->timing == SIM_TIMING_SYNCHRONOUS && preset->failure == SIM_FAILURE_NONE && !world->healed)
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "space %" PRIu32 ": node %" PRIu32 " leads epoch %" PRIu64 " after epoch %" PRIu64
                       " although nothing is late and nobody failed",
                       space, computer->id, status->epoch, before->epoch);
}

static void check_office(sim_checks *checks, const sim_computer *computer, uint32_t space, const sk_status *status)
{
    space_memory *memory = &checks->spaces[space];
    const sim_swarm *swarm = &checks->world->swarm;
    for (size_t i = memory->office_count; i-- > 0;) {
        office *held = &memory->offices[i];
        if (held->epoch != status->epoch) continue;
        // A pbft primary is one of the f faulty members if its disk has lost records of this very view unnoticed. That
        // excuses one more life for each such loss.
        if (swarm->protocol->byzantine && space == swarm->data_space && held->leader == computer->id &&
            held->boot != computer->boots && held->amnesia != computer->amnesia && !computer->replaced)
            *held = (office){status->epoch, computer->id, computer->boots, computer->amnesia,
                             !sim_copies_alone(computer, space)};
        // An epoch may outlast a process if no other node ever gets its entries (V6 in protocol/primary/primary.h).
        held->shared |= !sim_copies_alone(computer, space);
        if (held->leader != computer->id)
            sim_world_fail(checks->world, SIM_VERDICT_WRONG,
                           "space %" PRIu32 ": nodes %" PRIu32 " and %" PRIu32 " both led epoch %" PRIu64, space,
                           held->leader, computer->id, status->epoch);
        else if (held->boot != computer->boots && held->shared)
            sim_world_fail(checks->world, SIM_VERDICT_WRONG,
                           "space %" PRIu32 ": node %" PRIu32 " led epoch %" PRIu64 " in two lives", space,
                           computer->id, status->epoch);
        return;
    }
    note_office(checks, computer, space, status);
    if (memory->office_count == memory->office_capacity) {
        memory->office_capacity = memory->office_capacity ? memory->office_capacity * 2 : 16;
        memory->offices = sk_realloc(memory->offices, memory->office_capacity * sizeof *memory->offices);
    }
    memory->offices[memory->office_count++] = (office){.epoch = status->epoch,
                                                       .leader = computer->id,
                                                       .boot = computer->boots,
                                                       .amnesia = computer->amnesia,
                                                       .shared = !sim_copies_alone(computer, space)};
    SIM_TRACE(&checks->world->trace, "node %" PRIu32 " leads space %" PRIu32 " in epoch %" PRIu64, computer->id, space,
              status->epoch);
    if (status->epoch > memory->committed_epoch && status->last < memory->committed)
        sim_world_fail(checks->world, SIM_VERDICT_WRONG,
                       "space %" PRIu32 ": leader %" PRIu32 " of epoch %" PRIu64 " has positions up to %" PRIu64
                       ", but %" PRIu64 " were committed",
                       space, computer->id, status->epoch, status->last, memory->committed);
}

static void check_digest(sim_checks *checks, const sim_computer *computer, uint32_t space, uint64_t position,
                         uint64_t digest)
{
    space_memory *memory = &checks->spaces[space];
    if (position >= memory->mark_count) {
        size_t count = memory->mark_count ? memory->mark_count : 1024;
        while (count <= position) count *= 2;
        memory->marks = sk_realloc(memory->marks, count * sizeof *memory->marks);
        memset(memory->marks + memory->mark_count, 0, (count - memory->mark_count) * sizeof *memory->marks);
        memory->mark_count = count;
    }
    mark *at = &memory->marks[position];
    const sk_space *own = sk_spaces_find(&computer->node->spaces, space);
    bool at_risk = checks->world->risk && sk_is_at_risk(own, position);
    if (!at->seen_by || (at->at_risk && own->applied_epoch != at->epoch)) {
        *at = (mark){.digest = digest, .epoch = own->applied_epoch, .at_risk = at_risk, .seen_by = computer->id};
        return;
    }
    if (at_risk && own->applied_epoch < at->epoch) return; // a lost entry, which risk.h judges
    at->at_risk &= at_risk;
    checks->world->checked++;
    checks->world->findings[SIM_AGREEMENT].evidence +=
        space == checks->world->swarm.data_space && !checks->world->merging;
    if (at->digest != digest)
        sim_world_violate(checks->world, SIM_AGREEMENT,
                          "space %" PRIu32 ": node %" PRIu32 " differs from node %" PRIu32 " at position %" PRIu64,
                          space, computer->id, at->seen_by, position);
}

static void check_order(sim_checks *checks, const sim_computer *computer, const sk_space_progress *facts,
                        const sk_status *status, last_look *look)
{
    const char *wrong = NULL;
    if (facts->applied > status->applied) wrong = "the machine is ahead of what was applied";
    else if (status->applied > status->committed) wrong = "applied what is not committed";
    else if (status->committed > status->last) wrong = "committed what it does not have";
    else if (status->epoch < look->epoch) wrong = "its epoch went back";
    else if (status->committed < look->committed) wrong = "what is committed went back";
    else if (status->applied < look->applied) wrong = "what is applied went back";
    else if (facts->clock_ms < look->clock_ms && !sim_copies_forked(checks->world->copies))
        wrong = "its clock went back";
    else if (look->recovering && !status->recovering && !facts->protocol->primary_backup &&
             status->last <= checks->spaces[facts->id].committed_at_loss[computer->id])
        wrong = "votes again without an entry from after its loss";
    if (wrong)
        sim_world_fail(checks->world, SIM_VERDICT_WRONG,
                       "space %" PRIu32 ", node %" PRIu32 ": %s (epoch %" PRIu64 ", last %" PRIu64
                       ", committed %" PRIu64 ", applied %" PRIu64 ", machine %" PRIu64 ")",
                       facts->id, computer->id, wrong, status->epoch, status->last, status->committed, status->applied,
                       facts->applied);
    look->epoch = status->epoch;
    look->committed = status->committed;
    look->applied = status->applied;
    look->clock_ms = facts->clock_ms;
}

// Records "sometimes" properties.
static void note_reached(sim_checks *checks, const sk_space_progress *facts, const sk_status *status, last_look *look,
                         bool failing)
{
    sim_world *world = checks->world;
    if (look->known && status->last < look->last) sim_world_reach(world, SIM_SOMETIMES_LOG_TRUNCATED);
    if (facts->repeats > look->repeats) sim_world_reach(world, SIM_SOMETIMES_RETRY_FROM_KEPT);
    if (facts->fetches > look->fetches) sim_world_reach(world, SIM_SOMETIMES_WINDOW_FETCHED);
    if (facts->relogged > look->relogged) sim_world_reach(world, SIM_SOMETIMES_ENTRIES_RELOGGED);
    if (facts->spliced) sim_world_reach(world, SIM_SOMETIMES_WENT_AHEAD);
    if (facts->snapshots_installed > look->snapshots_installed)
        sim_world_reach(world, SIM_SOMETIMES_SNAPSHOT_INSTALLED);
    if (look->known && facts->snapshot_position > look->snapshot_position)
        sim_world_reach(world, SIM_SOMETIMES_SNAPSHOT_TAKEN);
    if (status->recovering) sim_world_reach(world, SIM_SOMETIMES_RECOVERING);
    if (look->recovering && !status->recovering && status->role != SK_ROLE_HALTED)
        sim_world_reach(world, SIM_SOMETIMES_RECOVERING_HEALED);
    if (look->failing && !failing) sim_world_reach(world, SIM_SOMETIMES_LOG_CAME_BACK);
    look->last = status->last;
    look->repeats = facts->repeats;
    look->fetches = facts->fetches;
    look->relogged = facts->relogged;
    look->snapshots_installed = facts->snapshots_installed;
    look->snapshot_position = facts->snapshot_position;
    look->recovering = status->recovering;
    look->failing = failing;
    look->known = true;
}

static void look_at(sim_checks *checks, const sim_computer *computer, size_t index)
{
    sk_space_progress facts = sk_node_space_progress(computer->node, index);
    sk_status status = facts.protocol->status(facts.replica);
    if (facts.id >= SPACES_MAX) return;
    last_look *look = &checks->looks[computer->id][facts.id];
    space_memory *memory = &checks->spaces[facts.id];
    check_order(checks, computer, &facts, &status, look);
    note_reached(checks, &facts, &status, look, sk_node_is_log_failing(computer->node));
    if (facts.protocol->leaderless) {
        if (facts.protocol->per_key && facts.applied != look->looked) checks->leader = computer->id; // the last to vote
        look->looked = facts.applied;
        sim_trace_mix(&checks->world->trace, status.epoch, status.last, facts.applied);
        return;
    }
    if (status.role == SK_ROLE_LEADER) {
        check_office(checks, computer, facts.id, &status);
        if (facts.id == checks->world->swarm.data_space && status.epoch >= checks->leader_epoch) {
            checks->leader = computer->id;
            checks->leader_epoch = status.epoch;
        }
    }
    if (checks->world->copies && facts.id == checks->world->swarm.data_space) { // its log may lose a committed tail
        sim_copies_look(checks->world->copies, computer, index);
        return;
    }
    if (status.committed - status.at_risk > memory->committed) {
        memory->committed = status.committed - status.at_risk;
        if (status.epoch > memory->committed_epoch) memory->committed_epoch = status.epoch;
    }
    if (facts.applied != look->looked) {
        sk_space_facts full = sk_node_space_facts(computer->node, index, true);
        look->looked = full.digest_position; // 0 in the middle of a batch
        if (look->looked == facts.applied) check_digest(checks, computer, facts.id, full.digest_position, full.digest);
    }
    sim_trace_mix(&checks->world->trace, status.epoch, status.last, facts.applied);
}

static void check_detection(sim_checks *checks, const sim_computer *computer)
{
    sk_status status = sk_node_space_facts(computer->node, SK_SPACE_DEFAULT, false).status;
    if (status.last < checks->must_hold[computer->id] && !status.recovering)
        sim_world_fail(checks->world, SIM_VERDICT_WRONG,
                       "node %" PRIu32 " has lost acknowledged entries with a file, and does not notice", computer->id);
    checks->must_hold[computer->id] = 0;
}

static void check_foreign(sim_checks *checks, const sim_computer *computer)
{
    for (size_t i = 0; i <= SK_SPACE_DEFAULT; i++) {
        if (!sk_node_space_facts(computer->node, i, false).status.leader) continue;
        sim_world_fail(checks->world, SIM_VERDICT_WRONG, "node %" PRIu32 " follows a leader of another cluster",
                       computer->id);
    }
}

void sim_checks_turn(sim_checks *checks, const sim_computer *computer)
{
    if (checks->must_hold[computer->id]) check_detection(checks, computer);
    if (computer->foreign) {
        check_foreign(checks, computer);
        return;
    }
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count; i++) look_at(checks, computer, i);
    if (checks->world->risk) sim_risk_look(checks->world->risk, computer);
    if (checks->world->conservation) sim_conservation_look(checks->world->conservation, computer->id);
    sim_flash_check(computer);
    if (checks->world->swarm.protocol->kind == SK_KIND_CACHE) sim_cache_check(checks->world, computer);
    if (checks->world->merging) sim_merging_look(checks->world->merging, computer);
    sim_scrub_check(computer);
    sim_repairs_check(checks->world, computer);
#ifdef SK_VERIFY
    sk_node_check(computer->node);
#endif
}

void sim_checks_stopped(sim_checks *checks, sk_node_id id)
{
    if (checks->world->risk) sim_risk_stopped(checks->world->risk, &checks->world->computers[id]);
    memset(checks->looks[id], 0, sizeof checks->looks[id]);
    if (checks->leader == id) checks->leader = 0;
}

void sim_checks_expect_detection(sim_checks *checks, sk_node_id id)
{
    const sk_node *leader = checks->world->computers[checks->leader].node;
    if (!leader) return;
    sk_space_progress space = sk_node_space_progress(leader, SK_SPACE_DEFAULT);
    if (checks->world->swarm.own_space && space.protocol->status(space.replica).role != SK_ROLE_LEADER) return;
    uint64_t matched = space.protocol->peer_status(space.replica, id).matched;
    uint64_t committed = space.protocol->status(space.replica).committed;
    checks->must_hold[id] = matched < committed ? matched : committed;
}

void sim_checks_damaged(sim_checks *checks, sk_node_id id)
{
    checks->must_hold[id] = 0;
    for (int i = 0; i < SPACES_MAX; i++) checks->spaces[i].committed_at_loss[id] = checks->spaces[i].committed;
}

// A log that lost its end looks like one that never had it. Only the leader knows better, so the leader is asked.
static bool counted_in(const sim_checks *checks, const sim_computer *computer, const sk_space_facts *facts, bool busy)
{
    if (facts->protocol->primary_backup) return sim_copies_counted(checks->world, computer, facts->id);
    const sk_status *status = &facts->status;
    const space_memory *memory = &checks->spaces[facts->id];
    const sim_computer *leader = &checks->world->computers[status->leader];
    if (status->recovering || !status->seated || status->epoch < memory->committed_epoch) return false;
    bool may_be_open = busy && facts->protocol->byzantine;
    if ((status->committed < status->last && !may_be_open) || !sim_computer_running(leader)) return false;
    if (facts->protocol->byzantine) return status->committed >= memory->committed; // no seats
    if (leader == computer) return true;
    const sk_protocol *protocol = NULL;
    const sk_replica *replica = sk_node_replica(leader->node, facts->id, &protocol);
    if (!replica) return false;
    sk_peer_status peer = protocol->peer_status(replica, computer->id);
    const sk_identity *identity = sk_node_identity(computer->node);
    return peer.seat == identity->mark && peer.boot == identity->boot && !peer.recovering && !peer.absent &&
           (peer.witness || peer.matched >= memory->committed);
}

static bool counted_in_all(const sim_checks *checks, const sim_computer *computer, bool busy)
{
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count; i++) {
        sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
        if (facts.id >= SPACES_MAX || facts.protocol->mergeable) continue;
        if (computer->identity.witness && facts.protocol->per_key) continue;
        if (!counted_in(checks, computer, &facts, busy)) return false;
    }
    sk_node_id leader = sk_node_space_facts(computer->node, SK_SPACE_SYSTEM, false).status.leader;
    const sk_node *leading = checks->world->computers[leader].node;
    if (count != sk_node_space_count(leading)) return false;
    for (size_t i = 0; i < count; i++) {
        if (sk_node_space_progress(computer->node, i).id != sk_node_space_progress(leading, i).id) return false;
    }
    return true;
}

bool sim_checks_counted(const sim_checks *checks, const sim_computer *computer)
{
    return counted_in_all(checks, computer, false);
}

bool sim_checks_level(const sim_checks *checks, const sim_computer *computer)
{
    return counted_in_all(checks, computer, true);
}

static bool same(const sk_space_facts *facts, const sk_space_facts *first, sk_node_id id, char *why, size_t size)
{
    const char *wrong = NULL;
    if (!facts->serving) wrong = facts->why_not ? facts->why_not : "does not serve";
    else if (facts->id != first->id) wrong = "is another space than node 1 has there";
    else if (facts->status.recovering) wrong = "is recovering";
    else if (facts->status.committed != facts->status.last) wrong = "has entries that are not committed";
    else if (facts->applied != first->applied) wrong = "is behind or ahead";
    else if (facts->digest_position == first->digest_position && facts->digest != first->digest) wrong = "differs";
    if (wrong)
        snprintf(why, size,
                 "node %" PRIu32 ", space %" PRIu32 ": %s (role %d, epoch %" PRIu64 ", last %" PRIu64
                 ", committed %" PRIu64 ", applied %" PRIu64 " of %" PRIu64 ")",
                 id, facts->id, wrong, (int)facts->status.role, facts->status.epoch, facts->status.last,
                 facts->status.committed, facts->applied, first->applied);
    return !wrong;
}

bool sim_checks_founded(const sim_checks *checks, char *why, size_t size)
{
    const sim_world *world = checks->world;
    if (world->merging) return sim_merging_founded(world->merging, why, size);
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        sk_space_facts facts;
        bool open = computer->node && facts_of(computer, world->swarm.data_space, &facts);
        if (open && (facts.serving || computer->identity.witness)) continue;
        snprintf(why, size, "node %" PRIu32 " serves no space of protocol %s yet", id, world->swarm.protocol->name);
        return false;
    }
    return true;
}

bool sim_checks_converged(sim_checks *checks, char *why, size_t size)
{
    sim_world *world = checks->world;
    sk_space_facts first[SPACES_MAX]; // by id
    bool seen[SPACES_MAX] = {0};
    size_t spaces = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        if (computer->gone) continue;
        if (!computer->node || computer->paused) {
            snprintf(why, size, "node %" PRIu32 " does not run", id);
            return false;
        }
        size_t count = sk_node_space_count(computer->node);
        if (!spaces) spaces = count;
        if (count != spaces) {
            snprintf(why, size, "node %" PRIu32 " has %zu spaces, others %zu", id, count, spaces);
            return false;
        }
        for (size_t i = 0; i < count; i++) {
            if (sk_node_space_progress(computer->node, i).protocol->mergeable) continue;
            sk_space_facts facts = sk_node_space_facts(computer->node, i, true);
            if (facts.id >= SPACES_MAX || facts.status.role == SK_ROLE_WITNESS || facts.status.remote) continue;
            if (!seen[facts.id] || facts.protocol->per_key) first[facts.id] = facts;
            seen[facts.id] = true;
            if (!same(&facts, &first[facts.id], id, why, size)) return false;
        }
        if (sim_scrub_has_bad_file(computer)) {
            snprintf(why, size, "node %" PRIu32 " still needs a file with a bad bit", id);
            return false;
        }
        if (!sim_checks_counted(checks, computer)) {
            snprintf(why, size, "node %" PRIu32 " has no vote in some space", id);
            return false;
        }
        if (computer->node->engines.healing) {
            snprintf(why, size, "node %" PRIu32 " still says that it is being refilled", id);
            return false;
        }
    }
    return sim_merging_converged(world, why, size);
}

static void describe_peers(const sim_checks *checks, const sim_computer *computer, uint32_t space)
{
    const sk_protocol *protocol;
    const sk_replica *replica = sk_node_replica(computer->node, space, &protocol);
    for (sk_node_id id = 1; id <= checks->world->computer_count; id++) {
        sk_peer_status peer = protocol->peer_status(replica, id);
        if (id != computer->id)
            SIM_TRACE(&checks->world->trace, "    peer %" PRIu32 ": matched %" PRIu64 ", heard %" PRIu64 " ms ago%s",
                      id, peer.matched, (sim_computer_local(computer) - peer.heard) / SK_MS,
                      peer.linked ? "" : ", no link");
    }
}

static void describe_files(const sim_checks *checks, const sim_disk *drive)
{
    for (size_t i = 0; i < sim_disk_file_count(drive); i++) {
        const char *name = sim_disk_file_name(drive, i);
        SIM_TRACE(&checks->world->trace, "  file %s: %zu bytes", name, sim_disk_file(drive, name).size);
    }
}

void sim_checks_describe(const sim_checks *checks)
{
    const sim_world *world = checks->world;
    for (sk_node_id id = 1; id <= world->computer_count && world->trace.lines; id++) {
        const sim_computer *computer = &world->computers[id];
        SIM_TRACE(&world->trace, "node %" PRIu32 "%s", id,
                  !computer->node    ? ": down"
                  : computer->paused ? ": paused"
                                     : "");
        size_t count = computer->node ? sk_node_space_count(computer->node) : 0;
        for (size_t i = 0; i < count; i++) {
            sk_space_facts facts = sk_node_space_facts(computer->node, i, true);
            const sk_status *status = &facts.status;
            SIM_TRACE(&world->trace,
                      "  space %" PRIu32 ": role %d leader %" PRIu32 " epoch %" PRIu64 " first %" PRIu64
                      " last %" PRIu64 " committed %" PRIu64 " applied %" PRIu64 " snapshot %" PRIu64
                      " digest %016" PRIx64 " clock %" PRIu64 "%s %s %s",
                      facts.id, (int)status->role, status->leader, status->epoch, status->first, status->last,
                      status->committed, facts.applied, facts.snapshot_position, facts.digest,
                      sk_space_clock_now(&computer->node->spaces.list[i]->clock),
                      status->recovering ? " recovering" : "", status->why ? status->why : "",
                      facts.why_not ? facts.why_not : "");
            if (status->role == SK_ROLE_LEADER) describe_peers(checks, computer, facts.id);
        }
        if (count && world->swarm.history.disk_size) describe_files(checks, computer->drive);
    }
}

// Do most of those that run follow this leader in its epoch?
static bool followed(const sim_world *world, uint32_t space, const sk_status *leader)
{
    uint32_t followers = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        if (!sim_computer_running(computer)) continue;
        sk_space_facts facts;
        followers += facts_of(computer, space, &facts) && facts.status.leader == leader->leader &&
                     facts.status.epoch == leader->epoch;
    }
    return followers > sk_member_table_wanted_voters(&world->members) / 2;
}

// A node that has yet to catch up may still have the space open. The check of convergence sees that it closes it.
static bool is_dropped(const sim_world *world, uint32_t space)
{
    const sk_catalogue *newest = NULL;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (!sim_computer_running(&world->computers[id])) continue;
        const sk_catalogue *known = &world->computers[id].node->spaces.cache.known;
        if (!newest || known->version > newest->version) newest = known;
    }
    return space >= SK_SPACE_FIRST_ID && space < newest->next_id && !sk_catalogue_by_id(newest, space);
}

bool sim_checks_led(const sim_checks *checks, char *why, size_t size)
{
    const sim_world *world = checks->world;
    enum { ABSENT, LEADERLESS, LED } spaces[SPACES_MAX] = {ABSENT};
    bool any = false;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        size_t count = sim_computer_running(computer) ? sk_node_space_count(computer->node) : 0;
        for (size_t i = 0; i < count; i++) {
            sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
            if (facts.id >= SPACES_MAX || facts.protocol->mergeable) continue;
            if (facts.protocol->kind == SK_KIND_CACHE)
                continue; // no leader and no log: its clients prove that it works
            any = true;
            if (!spaces[facts.id]) spaces[facts.id] = LEADERLESS;
            if (facts.status.role != SK_ROLE_LEADER) continue;
            bool moved = facts.status.committed > checks->healed_committed[facts.id];
            if (moved || followed(world, facts.id, &facts.status)) spaces[facts.id] = LED;
        }
    }
    for (uint32_t i = 0; i < SPACES_MAX; i++) {
        if (spaces[i] != LEADERLESS || is_dropped(world, i)) continue;
        snprintf(why, size, "space %" PRIu32 " has no leader that most follow", i);
        return false;
    }
    return any;
}

void sim_checks_healed(sim_checks *checks)
{
    for (int i = 0; i < SPACES_MAX; i++) checks->healed_committed[i] = checks->spaces[i].committed;
}

sk_node_id sim_checks_leader(const sim_checks *checks)
{
    return checks->leader;
}

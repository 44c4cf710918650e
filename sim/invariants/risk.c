#include "sim/invariants/risk.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "protocol/raft/raft.h"
#include "redis/keyspace/gap.h"
#include "server/command/command.h"

enum { SPACES_MAX = SK_SPACE_FIRST_ID + 4 }; // the workloads give the option to their first spaces

// The last entry of a commit from memory.
typedef struct memory_commit {
    uint32_t space;
    uint64_t index, term, gaps, at_ms;
    bool lost;
    uint64_t disks; // a bit for each node whose disk has had it
} memory_commit;

struct sim_risk {
    sim_world *world;
    memory_commit *list; // those that are undecided or lost, oldest first
    size_t count;
    uint64_t delicate_term, delicate_index;                // the last that were called so
    sk_raft_position noted[SK_NODES_MAX + 1][SPACES_MAX];  // each leader's latest
    sk_raft_position synced[SK_NODES_MAX + 1][SPACES_MAX]; // the end of each log on disk, when last seen
    uint64_t crashed_ms[SK_NODES_MAX + 1];
};

sim_risk *sim_risk_open(sim_world *world)
{
    if (!world->swarm.sync_every_ms) return NULL;
    sim_risk *risk = sk_alloc_zeroed(sizeof *risk);
    risk->world = world;
    return risk;
}

void sim_risk_close(sim_risk *risk)
{
    if (risk) sk_free(risk->list);
    sk_free(risk);
}

static const sk_raft_replica *raft_of(const sk_space *space)
{
    return (const sk_raft_replica *)(const void *)space->replica;
}

void sim_risk_stopped(sim_risk *risk, const sim_computer *computer)
{
    sim_risk_look(risk, computer);
    risk->crashed_ms[computer->id] = sim_world_wall_ms(risk->world);
}

// A node may sync an entry and stop before the others' memories commit it.
static uint64_t disks_with(const sim_risk *risk, uint32_t space, sk_raft_position entry)
{
    uint64_t disks = 0;
    for (sk_node_id id = 1; id <= risk->world->computer_count; id++) {
        sk_raft_position synced = risk->synced[id][space];
        if (synced.term == entry.term && synced.index >= entry.index) disks |= (uint64_t)1 << id;
    }
    return disks;
}

// A leader is the first to know of its commits.
static void note(sim_risk *risk, const sk_space *space)
{
    const sk_raft_replica *raft = raft_of(space);
    const sk_raft_log *log = &raft->log;
    if (space->id < SPACES_MAX)
        risk->synced[raft->self][space->id] = (sk_raft_position){log->durable, sk_raft_log_term(log, log->durable)};
    if (raft->commit == raft->stable || raft->role != SK_RAFT_LEADER) return;
    uint64_t term = sk_raft_log_term(&raft->log, raft->commit);
    SK_ASSERT(space->id < SPACES_MAX);
    sk_raft_position *noted = &risk->noted[raft->self][space->id];
    if (term != raft->term || (noted->term == term && noted->index == raft->commit)) return;
    *noted = (sk_raft_position){raft->commit, term};
    sim_world_reach(risk->world, SIM_SOMETIMES_FROM_MEMORY);
    risk->list = sk_realloc(risk->list, (risk->count + 1) * sizeof *risk->list);
    risk->list[risk->count++] = (memory_commit){space->id,
                                                raft->commit,
                                                term,
                                                sk_gaps_of(space->machine).count,
                                                sim_world_wall_ms(risk->world),
                                                .disks = disks_with(risk, space->id, *noted)};
}

// Two intervals by the slowest clock.
static uint64_t span_max_ms(const sim_swarm *swarm)
{
    return (uint64_t)swarm->sync_every_ms * 2 * 1000000 / (1000000 - swarm->drift_ppm_max) + 2;
}

static void judge_loss(sim_risk *risk, const sk_space *space, memory_commit *lost)
{
    sim_world *world = risk->world;
    uint32_t crashed = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++)
        crashed += risk->crashed_ms[id] && risk->crashed_ms[id] + span_max_ms(&world->swarm) >= lost->at_ms;
    lost->lost = true;
    const memory_commit *first = risk->list;
    while (!first->lost || first->space != lost->space || first->term != lost->term) first++;
    const char *wrong = NULL;
    if (sk_gaps_of(space->machine).count <= lost->gaps) wrong = "the log shows no gap";
    else if (crashed <= (world->swarm.voters_min ? 0 : world->computer_count / 2)) wrong = "no majority has crashed";
    else if (lost->at_ms > first->at_ms + span_max_ms(&world->swarm)) wrong = "so is one from two intervals before";
    sim_world_reach(world, SIM_SOMETIMES_READINGS_LOST);
    if (wrong)
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "space %" PRIu32 ": entry %" PRIu64 " of term %" PRIu64 " is lost, and %s", space->id,
                       lost->index, lost->term, wrong);
}

// Where members change, a node may take itself for a voter long after it was one.
static void check_sure(sim_risk *risk, const sim_computer *computer, const sk_raft_replica *raft,
                       const memory_commit *one)
{
    if (raft->memory.unsure || raft->recovering || computer->amnesia || risk->world->swarm.voters_min) return;
    uint64_t term = sk_raft_log_last_term(&raft->log);
    if (!sk_raft_own(raft)->seated || sk_raft_founding(raft)) return;
    if (term < one->term || (term == one->term && raft->log.last < one->index))
        sim_world_fail(risk->world, SIM_VERDICT_WRONG,
                       "space %" PRIu32 ": node %" PRIu32 " is sure, and lacks entry %" PRIu64 " of term %" PRIu64,
                       one->space, computer->id, one->index, one->term);
}

static void note_disk(const sim_computer *computer, memory_commit *one)
{
    const sk_space *space = computer->node ? sk_spaces_find(&computer->node->spaces, one->space) : NULL;
    const sk_raft_log *log = space ? &raft_of(space)->log : NULL;
    if (!log || log->durable < one->index) return;
    if (one->index < log->floor.index || sk_raft_log_term(log, one->index) == one->term)
        one->disks |= (uint64_t)1 << computer->id;
}

static void check_stable(sim_world *world, memory_commit *one)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) note_disk(&world->computers[id], one);
    if (!world->swarm.voters_min && (uint32_t)__builtin_popcountll(one->disks) <= world->computer_count / 2)
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "space %" PRIu32 ": entry %" PRIu64 " counts as stable, and most disks lack it", one->space,
                       one->index);
}

// True: disks have committed it.
static bool decide(sim_risk *risk, const sk_space *space, memory_commit *one)
{
    const sk_raft_replica *raft = raft_of(space);
    uint64_t index = sk_raft_earlier(one->index, raft->stable);
    if (index < raft->log.floor.index) return false;
    uint64_t term = sk_raft_log_term(&raft->log, index);
    if (term > one->term && space->applied >= raft->stable) judge_loss(risk, space, one);
    if (term != one->term || index != one->index) return false;
    check_stable(risk->world, one);
    return true;
}

void sim_risk_look(sim_risk *risk, const sim_computer *computer)
{
    const sk_spaces *spaces = &computer->node->spaces;
    size_t kept = 0;
    for (size_t i = 0; i < risk->count; i++) {
        memory_commit *one = &risk->list[kept];
        *one = risk->list[i];
        const sk_space *space = one->lost ? NULL : sk_spaces_find(spaces, one->space);
        if (space) note_disk(computer, one);
        if (space) check_sure(risk, computer, raft_of(space), one);
        kept += !space || !decide(risk, space, one);
    }
    risk->count = kept;
    for (size_t i = 0; i < spaces->count; i++) {
        if (spaces->list[i]->protocol->commits_from_memory) note(risk, spaces->list[i]);
    }
}

bool sim_risk_is_delicate(sim_risk *risk, const sim_computer *computer)
{
    const sk_raft_replica *raft = raft_of(computer->node->spaces.list[SK_SPACE_DEFAULT]);
    if (raft->role != SK_RAFT_LEADER || raft->commit == raft->stable) return false;
    uint64_t barrier = raft->memory.barrier;
    bool first = raft->term > risk->delicate_term;
    bool passed = barrier <= raft->commit && barrier > raft->log.durable && barrier != risk->delicate_index;
    if (first) risk->delicate_term = raft->term;
    if (passed) risk->delicate_index = barrier;
    return first || passed;
}

bool sim_risk_lost_between(const sim_risk *risk, uint32_t space, uint64_t from_ms, uint64_t to_ms)
{
    for (size_t i = 0; risk && i < risk->count; i++) {
        const memory_commit *one = &risk->list[i];
        if (one->lost && one->space == space && one->at_ms >= from_ms && one->at_ms <= to_ms) return true;
    }
    return false;
}

#include "sim/invariants/flash.h"

#include <inttypes.h>
#include "base/crc.h"
#include "node/history/history.h"
#include "server/command/command.h"
#include "sim/world/computer.h"

static const sk_space *space_of(const sim_computer *computer)
{
    return computer->node->spaces.list[SK_SPACE_DEFAULT];
}

static const sk_history *history_of(const sim_computer *computer)
{
    return computer->node && computer->world->swarm.history.on ? sk_engine_of(space_of(computer))->history : NULL;
}

static bool has_a_run_for_each_stub(const sk_history *history)
{
    sk_history_walk walk = {0};
    sk_walked_series series;
    bool has = true;
    for (size_t steps = SIZE_MAX; sk_history_walk_find(&walk, history->keyspace, &steps, &series);) {
        sk_slice key;
        for (sk_value value; series.branch->flash && sk_tree_next(&series.cursor, &key, &value);) {
            if (!sk_is_stub(&value)) continue;
            sk_stub stub = sk_stub_of(key, &value);
            has &= sk_history_has(&history->files, &stub.id);
        }
        sk_history_walk_pass(&walk);
    }
    sk_history_walk_reset(&walk);
    return has;
}

// A node on a small disk may give up its outdated history for a peer's. A snapshot that it installs must be whole at
// once, though the node may take a while to find that out. If it catches up by the log, it has until the run's end.
static bool is_between_states(const sim_computer *computer, bool lacks)
{
    uint64_t *shed_for = &computer->world->computers[computer->id].shed_for;
    const sk_engine *engine = sk_engine_of(space_of(computer));
    bool has_arrived = engine->snapshot.position >= *shed_for && engine->space.applied >= *shed_for;
    bool has_installed = engine->snapshots_installed && engine->transfers.arriving == engine->snapshot.position &&
                         engine->job.position < engine->snapshot.position && !engine->snapshot_unused;
    if (*shed_for && has_arrived && (!lacks || (has_installed && !has_a_run_for_each_stub(engine->history))))
        *shed_for = 0;
    if (engine->history->shed_for > engine->snapshot.position) *shed_for = engine->history->shed_for;
    return *shed_for && computer->world->swarm.history.disk_size;
}

void sim_flash_check(const sim_computer *computer)
{
    sim_world *world = computer->world;
    const sk_history *history = history_of(computer);
    if (!history) return;
    bool lacks = sk_history_is_damaged(history) || space_of(computer)->diverged;
    lacks = (!is_between_states(computer, lacks) && lacks) || history->files.damaged_count;
    if (lacks && !computer->amnesia && !computer->history_harms)
        sim_world_fail(world, SIM_VERDICT_WRONG, "node %" PRIu32 " lacks history, although its files were not harmed",
                       computer->id);
    if (history->files.count) sim_world_reach(world, SIM_SOMETIMES_HISTORY_PAGED);
    if (history->compactor.active) sim_world_reach(world, SIM_SOMETIMES_HISTORY_COMPACTED);
    if (history->files.unlinking) sim_world_reach(world, SIM_SOMETIMES_HISTORY_DELETED);
    if (history->exchange.asked.count)
        sim_world_reach(world, history->exchange.sender ? SIM_SOMETIMES_HISTORY_SENT : SIM_SOMETIMES_HISTORY_REPAIRED);
    if (space_of(computer)->diverged) sim_world_reach(world, SIM_SOMETIMES_HISTORY_DIVERGED);
}

static bool is_intact(const sim_computer *computer, const sk_run *run)
{
    char name[SK_DISK_NAME_MAX];
    sk_history_name(name, SK_SPACE_DEFAULT, sk_run_file(run)->number, false);
    sk_slice bytes = sim_disk_file(computer->drive, name);
    return sk_history_head_check(bytes, SK_SPACE_DEFAULT) == (int)sk_run_file(run)->count &&
           bytes.size >= run->offset + sk_run_size(run) &&
           sk_crc32c(0, bytes.data + run->offset, sk_run_size(run)) == run->crc;
}

static bool has_runs(const sim_computer *computer, bool also_bad)
{
    const sk_history *history = history_of(computer);
    if (!history || sk_history_is_damaged(history) || space_of(computer)->diverged) return false;
    const sk_history_files *files = &history->files;
    for (const sk_list *link = files->list.next; link != &files->list; link = link->next) {
        const sk_history_file *file = SK_CONTAINER(link, sk_history_file, link);
        for (const sk_run *run = file->runs; run < file->runs + file->count; run++) {
            if (sk_run_is_live(run, files->flash.floor) && (also_bad || !run->bad) && !is_intact(computer, run))
                return false;
        }
    }
    return true;
}

bool sim_flash_is_whole(const sim_computer *computer)
{
    return has_runs(computer, true);
}

bool sim_flash_awaits_repair(const sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        if (computer->history_harmed && computer->node && !computer->gone && !has_runs(computer, false)) return true;
    }
    return false;
}

bool sim_flash_other_is_harmed(const sim_computer *computer)
{
    const sim_world *world = computer->world;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (id != computer->id && world->computers[id].history_harmed && !world->computers[id].gone) return true;
    }
    return false;
}

// A hold must end. Under steady writes the pagers can take turns for ever, with no moment at which all nodes are free.
// So if none comes for long, it is enough that each node has just been free.
const char *sim_flash_missing(const sim_world *world, sim_flash_holds *holds)
{
    const sk_ns long_wait = 30 * SK_S, just = SK_S;
    bool has_waited = world->up_at && world->now > world->up_at + long_wait, is_held = false;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        const sk_history *history = computer->gone ? NULL : history_of(computer);
        if (!history) continue;
        if (sk_history_is_damaged(history) || space_of(computer)->diverged) return "a node's history is not repaired";
        if (!history->files.flash.holds.size) holds->free_at[id] = world->now;
        else is_held |= !has_waited || world->now > holds->free_at[id] + just;
    }
    return is_held ? "something holds on to old files of history" : NULL;
}

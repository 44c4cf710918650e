#include "sim/invariants/loss.h"

#include <inttypes.h>
#include "sim/history/request.h"
#include "sim/invariants/merging.h"

bool sim_loss_answered_in(const sim_world *world, const sim_history *history, uint64_t actor)
{
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->outcome != SIM_OUTCOME_OK || !op->after || sim_request_reads(op->kind)) continue;
        const sim_view *after = sim_merging_view_at(world->merging, op->after);
        if (after->self == actor && sk_vector_get(&after->seen, actor)) return true;
    }
    return false;
}

// The operation's dot comes after the node's counter at its arrival. If the next dot is not on disk, neither is this
// one.
static bool is_certainly_missing(const sim_merging *merging, const sim_operation *op, sk_actor self)
{
    if (!sim_request_changes(op->kind) || !op->before) return false;
    const sim_view *before = sim_merging_view_at(merging, op->before);
    return before->self == self &&
           !sim_merging_is_synced(merging, op->node, (sk_dot){self, sk_vector_get(&before->seen, self) + 1});
}

// All acknowledged writes lost in a crash must lie within one group window. The time from the first one's reply to the
// last one's arrival is a lower bound on their span.
static void check_window(sim_world *world, const sim_operation *first, const sim_operation *last)
{
    const sim_swarm *swarm = &world->swarm;
    sk_ns window = swarm->group_ms * SK_MS, clock = window / 1000000 * 2 * swarm->drift_ppm_max + 10 * SK_MS;
    if (swarm->durability != SK_DURABILITY_GROUP || last->arrived <= first->end + window + clock) return;
    sim_world_fail(world, SIM_VERDICT_WRONG,
                   "node %" PRIu32 " answered operations %" PRIu64 " ms apart and has written down neither",
                   first->node, (last->arrived - first->end) / SK_MS);
}

bool sim_loss_cut(sim_world *world, sim_history *history, sk_node_id id)
{
    sk_actor self = sim_merging_actor(&world->computers[id]);
    const sim_operation *first = NULL, *latest = NULL;
    bool doubtful = false;
    for (size_t i = 0; i < history->count; i++) {
        sim_operation *op = &history->list[i];
        bool answered = op->outcome == SIM_OUTCOME_OK || op->outcome == SIM_OUTCOME_PENDING;
        if (op->node != id || !answered || !sim_request_merges(op->kind) || sim_request_reads(op->kind) || !op->after)
            continue;
        const sim_view *after = sim_merging_view_at(world->merging, op->after);
        sk_dot last = {self, sk_vector_get(&after->seen, self)};
        if (after->self != self || !last.counter || sim_merging_is_synced(world->merging, id, last)) continue;
        if (op->outcome == SIM_OUTCOME_OK && is_certainly_missing(world->merging, op, self)) {
            if (!first || op->end < first->end) first = op;
            if (!latest || op->arrived > latest->arrived) latest = op;
        }
        op->cut = world->now;
        if (sim_merging_is_elsewhere(world->merging, id, last)) continue;
        sim_world_reach(world, SIM_SOMETIMES_WINDOW_CUT);
        op->doubtful = doubtful = true;
    }
    if (first) check_window(world, first, latest);
    return doubtful;
}

void sim_loss_doubt_life(sim_world *world, uint64_t actor)
{
    for (size_t i = 0; i < world->history->count; i++) {
        sim_operation *op = &world->history->list[i];
        if (op->before && sim_merging_view_at(world->merging, op->before)->self == actor) op->doubtful = true;
    }
}

void sim_loss_disk(sim_world *world, sk_node_id id)
{
    for (size_t i = 0; i < world->history->count; i++) {
        sim_operation *op = &world->history->list[i];
        bool at_origin = !op->cut && op->amnesia == world->computers[op->node].amnesia;
        if (at_origin || !op->after || !sim_request_merges(op->kind)) continue;
        const sim_view *after = sim_merging_view_at(world->merging, op->after);
        sk_dot last = {after->self, sk_vector_get(&after->seen, after->self)};
        bool elsewhere = false;
        for (sk_node_id other = 1; other <= world->computer_count; other++)
            elsewhere |= other != id && sim_merging_keeps(world->merging, other, last);
        op->doubtful |= !last.counter || !elsewhere;
    }
}

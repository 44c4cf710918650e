#include "sim/invariants/tokens.h"

#include <inttypes.h>
#include "server/command/token.h"
#include "sim/invariants/merging.h"

// A node that refills after a loss is sent settled writes without their dots. Every other node has those on disk.
static bool may_be_settled(const sim_world *world, sk_node_id at, sk_dot dot)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (id != at && !sim_merging_is_synced(world->merging, id, dot)) return false;
    }
    return world->computers[at].amnesia > 0;
}

// Also true if it is unknown in which life of its node the write ran.
static bool may_cover(const sim_world *world, const sk_token *token, const sim_operation *write, sk_node_id at)
{
    if (!write->before || !write->after || write->outcome != SIM_OUTCOME_OK || write->doubtful) return true;
    const sim_view *before = sim_merging_view_at(world->merging, write->before);
    if (before->self != sim_merging_view_at(world->merging, write->after)->self) return true;
    for (size_t i = 0; i < token->count; i++) {
        if (sk_vector_get(&token->parts[i].seen, before->self) > sk_vector_get(&before->seen, before->self))
            return true;
    }
    return may_be_settled(world, at, (sk_dot){before->self, sk_vector_get(&before->seen, before->self) + 1});
}

// Values number their writes.
static void check_value(sim_world *world, const sk_token *token, uint64_t value, sk_node_id at)
{
    const sim_history *history = world->history;
    if (!value || value > history->count || may_cover(world, token, &history->list[value - 1], at)) return;
    sim_world_fail(world, SIM_VERDICT_WRONG,
                   "a token of node %" PRIu32 " leaves out #%" PRIu64 ", which its connection has read", at, value);
}

static void check_values(sim_world *world, const sk_token *token, const sim_operation *read)
{
    if (read->outcome != SIM_OUTCOME_OK) return;
    if (read->kind == SIM_OPERATION_MERGE_GET) check_value(world, token, read->result, read->node);
    // A hash can arrive in pieces. Its even fields are registers.
    for (size_t i = 0; read->kind == SIM_OPERATION_MERGE_FIELDS && i < SIM_CELLS_MAX; i += 2) {
        if (read->result >> i & 1) check_value(world, token, read->cells[i], read->node);
    }
}

void sim_tokens_check_read(sim_world *world, const sim_operation *read)
{
    if (read->kind != SIM_OPERATION_MERGE_FIELDS || !read->after) return;
    const sim_computer *computer = &world->computers[read->node];
    if (sim_merging_actor(computer) != sim_merging_view_at(world->merging, read->after)->self) return;
    sk_token token = {.count = 1};
    sim_merging_shown(computer, &token.parts[0].seen);
    check_values(world, &token, read);
    sk_token_deinit(&token);
}

void sim_tokens_check(sim_world *world, const sim_operation *asked, sk_slice text)
{
    const sim_history *history = world->history;
    const sk_node *node = world->computers[asked->node].node;
    sk_token token = {0};
    if (!node) return;
    if (sk_token_read(node, text, &token)) sim_world_fail(world, SIM_VERDICT_WRONG, "a token that cannot be read");
    for (const sim_operation *read = history->list; read < asked; read++) {
        if (read->connection == asked->connection) check_values(world, &token, read);
    }
    sk_token_deinit(&token);
}

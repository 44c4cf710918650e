#include "sim/invariants/halt.h"

#include <inttypes.h>
#include "sim/world/frame_text.h"

static void tap_message(sim_world *world, sk_node_id from, const sk_frame *frame)
{
    sk_buffer text = {0};
    if (sim_message_text(world, frame, &text).votes)
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "node %" PRIu32 ", whose disk was destroyed, sends %.*s in space %" PRIu32, from, (int)text.size,
                       (const char *)text.data, frame->space);
    sk_buffer_deinit(&text);
}

void sim_halt_tap(sim_world *world, sk_node_id from, sk_slice frames)
{
    if (!world->computers[from].destroyed) return;
    while (frames.size) {
        sk_frame frame;
        size_t used;
        if (sk_frame_parse(frames, &frame, &used) != 1) return;
        if (frame.kind == SK_FRAME_PROTOCOL) tap_message(world, from, &frame);
        frames = sk_slice_make(frames.data + used, frames.size - used);
    }
}

void sim_halt_check(sim_world *world)
{
    for (sk_node_id id = 1; id <= world->swarm.destroyed; id++) {
        const sim_computer *computer = &world->computers[id];
        if (!computer->node) continue; // it refuses to start: an empty directory
        size_t count = sk_node_space_count(computer->node);
        for (size_t i = 0; i < count; i++) {
            sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
            bool still =
                facts.status.role == SK_ROLE_HALTED || (facts.status.recovering && facts.status.role != SK_ROLE_LEADER);
            if (!still)
                sim_world_fail(world, SIM_VERDICT_WRONG,
                               "node %" PRIu32 " takes part in space %" PRIu32 " although its disk was destroyed", id,
                               facts.id);
        }
    }
    if (world->verdict == SIM_VERDICT_OK) sim_world_reach(world, SIM_SOMETIMES_SAFE_HALT);
}

#include "sim/invariants/halt.h"

#include <inttypes.h>
#include "protocol/raft/message.h"

static void tap_message(sim_world *world, sk_node_id from, const sk_frame *frame)
{
    sk_raft_message message;
    if (!sk_raft_message_decode(frame->payload, &message)) return;
    // It may ask whether all stand behind it, and say that it would stand behind another, adding what it is: more takes
    // enough whole ones.
    bool answers = message.kind == SK_RAFT_VOTE_ANSWER ||
                   (message.kind == SK_RAFT_PREVOTE_ANSWER && !(message.flags & SK_RAFT_RECOVERING));
    bool stands =
        message.kind == SK_RAFT_VOTE || (message.kind == SK_RAFT_PREVOTE && !(message.flags & SK_RAFT_EVERYBODY));
    if (stands || (answers && (message.flags & SK_RAFT_GRANTED)))
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "node %" PRIu32 ", whose disk was destroyed, sends %s in space %" PRIu32, from,
                       sk_raft_kind_name(message.kind), frame->space);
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

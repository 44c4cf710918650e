#include "sim/invariants/handovers.h"

#include "node/members/wall.h"

enum { SURELY_LATER_MS = 5000 + SIM_CLOCKS_CLOSE_MS };

// An entry that this node has applied, or whose attachment it has seen end, cannot follow the UNSUBSCRIBE.
void sim_handovers_on_unsubscribe(sim_handovers *all, const sk_broker *to)
{
    all->sent_ms = to ? sk_wall_look(to->members).now_ms : 0;
    for (sk_node_id id = 1; to && id <= SK_NODES_MAX; id++) {
        sim_handover *one = &all->by_node[id];
        sk_value row;
        if (sk_mqtt_get(to->keyspace, SK_MQTT_KEY1(ATTACHMENT, one->attachment), &row))
            one->is_open &= row.meta < one->entry;
        else one->is_open &= to->totals.sequence < one->attachment;
    }
}

bool sim_handovers_on_unsuback(sim_handovers *all, uint64_t generation)
{
    all->withdrawn_ms = all->sent_ms;
    all->withdrawn_by = generation;
    for (sk_node_id id = 1; id <= SK_NODES_MAX; id++) {
        if (all->by_node[id].is_open) return false;
    }
    return true;
}

bool sim_handovers_on_entry(sim_handovers *all, const sk_broker *broker, uint64_t entry,
                            const sk_mqtt_addition *addition, int64_t clocks_apart_ms)
{
    sim_handover *last = &all->by_node[broker->env->identity.node];
    bool is_withdrawn = addition->granted_ms && clocks_apart_ms <= SIM_CLOCKS_CLOSE_MS &&
                        all->withdrawn_by > addition->heard &&
                        all->withdrawn_ms > addition->granted_ms + SURELY_LATER_MS;
    if (!last->asked || is_withdrawn || (last->attachment == broker->attachment.id && last->entry >= entry))
        return false;
    *last = (sim_handover){.asked = true, .attachment = broker->attachment.id, .entry = entry, .is_open = true};
    return true;
}

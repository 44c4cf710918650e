#include "sim/workload/workload.h"

sim_operation sim_workload_append(const sim_workload_draw *draw)
{
    if (draw->read)
        return (sim_operation){.kind = SIM_OPERATION_LIST, .key = draw->keys->current[SIM_KEY_LIST][draw->slot]};
    return (sim_operation){.kind = SIM_OPERATION_APPEND, .key = sim_keys_room(draw->keys, SIM_KEY_LIST, draw->slot)};
}

sim_operation sim_workload_set(const sim_workload_draw *draw)
{
    if (draw->read)
        return (sim_operation){.kind = SIM_OPERATION_MEMBERS, .key = draw->keys->current[SIM_KEY_SET][draw->slot]};
    return (sim_operation){.kind = SIM_OPERATION_ADD, .key = sim_keys_room(draw->keys, SIM_KEY_SET, draw->slot)};
}

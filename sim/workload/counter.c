#include "sim/workload/workload.h"

sim_operation sim_workload_counter(const sim_workload_draw *draw)
{
    return (sim_operation){.kind = draw->read ? SIM_OPERATION_COUNT : SIM_OPERATION_INCREMENT,
                           .key = draw->keys->current[SIM_KEY_COUNTER][draw->slot]};
}

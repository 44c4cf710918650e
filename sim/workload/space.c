#include "sim/workload/workload.h"

sim_operation sim_workload_space(const sim_workload_draw *draw)
{
    // `expect` selects the prefix, and CREATE or DROP (sim/history/request.c). A read uses the key that never exists.
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_GET, .key = draw->keys->spaces};
    return (sim_operation){
        .kind = SIM_OPERATION_SPACE, .key = draw->keys->spaces, .expect = sk_prng_below(draw->prng, 16)};
}

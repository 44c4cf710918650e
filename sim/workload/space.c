#include "sim/workload/workload.h"

sim_operation sim_workload_space(const sim_workload_draw *draw)
{
    // Which prefix and whether it comes or goes (sim/history/request.c). A read has nothing to look at but the key that
    // is never there.
    if (draw->read) return (sim_operation){.kind = SIM_OPERATION_GET, .key = draw->keys->spaces};
    return (sim_operation){
        .kind = SIM_OPERATION_SPACE, .key = draw->keys->spaces, .expect = sk_prng_below(draw->prng, 16)};
}

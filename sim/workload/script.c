#include "sim/workload/workload.h"

sim_operation sim_workload_script(const sim_workload_draw *draw)
{
    sim_operation op = sk_prng_chance(draw->prng, 1, 2) ? sim_workload_counter(draw) : sim_workload_append(draw);
    op.scripted = !draw->read && sk_prng_chance(draw->prng, 2, 3);
    return op;
}

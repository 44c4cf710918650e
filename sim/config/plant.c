#include "sim/config/plant.h"

#include <string.h>
#include "base/assert.h"

const char *sim_plant_name(enum sim_plant plant)
{
    static const char *const names[] = {
#define X(name, text, help) text,
        SIM_PLANTS(X)
#undef X
    };
    SK_ASSERT(plant < SIM_PLANT_END);
    return names[plant];
}

const char *sim_plant_help(enum sim_plant plant)
{
    static const char *const helps[] = {
#define X(name, text, help) help,
        SIM_PLANTS(X)
#undef X
    };
    SK_ASSERT(plant < SIM_PLANT_END);
    return helps[plant];
}

enum sim_plant sim_plant_find(const char *name)
{
    for (int i = 0; i < SIM_PLANT_END; i++) {
        if (!strcmp(sim_plant_name((enum sim_plant)i), name)) return (enum sim_plant)i;
    }
    return SIM_PLANT_END;
}

// For fast-clocks: isolate leaders while clients read and write. Only registers are used, so that a stale read exposes
// the bug and not an early expiry.
void sim_plant_swarm(enum sim_plant plant, sim_swarm *swarm)
{
    if (plant != SIM_PLANT_FAST_CLOCKS) return;
    memset(swarm->fault, 0, sizeof swarm->fault);
    swarm->fault[SIM_FAULT_NET_LEADER] = true;
    swarm->fault_mean = 2 * SK_S;
    swarm->fault_hold = 2 * SK_S;
    swarm->lease = (sk_lease){.length = 2 * swarm->timing.election_min, .drift_ppm = 0};
    swarm->keys = 1;
    swarm->client_count = 12;
    swarm->think_mean = 5 * SK_MS;
    swarm->operations_max = 3000;
    memset(swarm->weights, 0, sizeof swarm->weights);
    swarm->weights[SIM_WORKLOADS_REGISTER] = 1;
    swarm->reads = 50;
}

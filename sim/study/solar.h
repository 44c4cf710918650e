// A winter day, from noon to noon, of three gateways on batteries and solar panels, one of which is shaded. The nodes
// are real; the energy that they use is a model, stated in docs/programming/leadership.md.
#ifndef SIM_STUDY_SOLAR_H
#define SIM_STUDY_SOLAR_H

#include <stdio.h>
#include "sim/study/site.h"

enum { SIM_SOLAR_NODES = 3 };

typedef struct sim_solar_setup {
    uint64_t seed;
    uint32_t speed; // the sun and the batteries run this many times as fast as the nodes' clocks
    uint32_t battery_wh, idle_mw, heartbeat_ms;
    uint32_t voters_min; // 0: the nodes do not know of their batteries
} sim_solar_setup;

typedef struct sim_solar_day {
    double hours, night_hours; // in which writes were acknowledged
    uint64_t elections;        // terms of the default space after the first
    uint64_t handovers, handover_elections;
    double used_wh[SIM_SOLAR_NODES], up_hours[SIM_SOLAR_NODES];
} sim_solar_day;

sim_solar_day sim_solar_run(const sim_solar_setup *setup);
void sim_solar_print(FILE *out, sim_solar_setup setup); // compares several values of voters_min

#endif

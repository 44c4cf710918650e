// Draws events as a Lamport space-time diagram in SVG: a vertical line per process, a row per event, an arrow per
// message.
#ifndef SIM_EXPLAIN_DIAGRAM_H
#define SIM_EXPLAIN_DIAGRAM_H

#include "sim/explain/print.h"

void sim_diagram_write(const sim_timeline *timeline, const sim_selection *selection, const char *title,
                       const char *subtitle, FILE *out);

#endif

// Lamport's space-time diagram of a selection of events, as SVG for any browser: a vertical line a process, time
// downward, one row an event (not to scale), an arrow a message.
#ifndef SIM_EXPLAIN_DIAGRAM_H
#define SIM_EXPLAIN_DIAGRAM_H

#include "sim/explain/print.h"

void sim_diagram_write(const sim_timeline *timeline, const sim_selection *selection, const char *title,
                       const char *subtitle, FILE *out);

#endif

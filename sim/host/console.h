// An operator's connection to the node on a computer. It has no delay, and is not part of the history.
#ifndef SIM_HOST_CONSOLE_H
#define SIM_HOST_CONSOLE_H

#include "sim/world/world.h"

// Sends one inline command on a new connection, if the node runs. The reply arrives in the console's `reply`.
void sim_console_ask(sim_computer *computer, sim_console *console, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
sim_console *sim_console_of(sim_computer *computer, const void *handle); // NULL: the handle is a client's
void sim_console_output(sim_computer *computer, sim_console *console, sk_buffer *out);
void sim_consoles_clear(sim_computer *computer); // its process has ended

#endif

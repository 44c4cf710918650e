#include "sim/host/console.h"

#include <stdarg.h>
#include "sim/world/computer.h"

void sim_console_ask(sim_computer *computer, sim_console *console, const char *format, ...)
{
    sk_buffer_clear(&console->reply);
    console->unsent = !sim_computer_running(computer);
    if (console->unsent) return;
    char line[200];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line - 2, format, arguments);
    va_end(arguments);
    SIM_TRACE(&computer->world->trace, "operator asks %u: %s", computer->id, line);
    sim_computer_input(computer);
    if (console->client) sk_node_client_gone(computer->node, console->client);
    console->client = sk_node_client_open(computer->node, console, "127.0.0.1:1");
    if (console->client) sk_node_client_receive(computer->node, console->client, sk_slice_text(strcat(line, "\r\n")));
}

sim_console *sim_console_of(sim_computer *computer, const void *handle)
{
    for (size_t i = 0; i < SIM_CONSOLES; i++) {
        if (handle == &computer->consoles[i]) return &computer->consoles[i];
    }
    return NULL;
}

void sim_console_output(sim_computer *computer, sim_console *console, sk_buffer *out)
{
    if (out->size > 2 && out->data[0] == '-')
        SIM_TRACE(&computer->world->trace, "operator hears %u: %.*s", computer->id, (int)out->size - 2, out->data);
    if (!console->unsent) sk_buffer_append_slice(&console->reply, sk_buffer_slice(out));
    sk_buffer_consume(out, out->size);
}

void sim_consoles_clear(sim_computer *computer)
{
    for (size_t i = 0; i < SIM_CONSOLES; i++) {
        sk_buffer_deinit(&computer->consoles[i].reply);
        computer->consoles[i] = (sim_console){0};
    }
}

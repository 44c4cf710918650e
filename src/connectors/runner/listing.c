// skein connector list, show and test.
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "kit/ask.h"
#include "connectors/runner/actions.h"
#include "connectors/runner/definition.h"
#include "connectors/runner/states.h"
#include "kit/output.h"
#include "kit/terminal.h"
#include "kit/published_port.h"

enum { TEXT_SIZE = 2048, NEW_LOOKS = 20, NEW_LOOK_MS = 100 };

int sk_connector_list(const sk_arguments *arguments)
{
    sk_server server;
    sk_server_init_cluster(&server, arguments, 0);
    json_t *states = sk_connector_states_ask(&server);
    if (!server.code) {
        if (sk_cli_value(arguments, "--json")) sk_output_json(states);
        else if (json_array_size(states)) sk_connector_states_print(states, "");
        else puts("There are no connectors. skein connector kinds shows how to add one.");
    }
    json_decref(states);
    return sk_server_finish(&server);
}

// A new reference. NULL: the server has failed.
static json_t *state_named(sk_server *server, const json_t *report, const char *name)
{
    json_t *states = sk_connector_states(report), *found = NULL;
    for (size_t i = 0; i < json_array_size(states) && !found; i++) {
        if (!strcmp(sk_ask_text(json_array_get(states, i), "name"), name))
            found = json_incref(json_array_get(states, i));
    }
    json_decref(states);
    if (!found) sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("there is no such connector"));
    return found;
}

// ---- show ----

static json_t *settings_of(const sk_resp_value *definition)
{
    json_t *settings = json_object();
    for (size_t i = 0; definition && i + 1 < definition->count; i += 2) {
        char name[TEXT_SIZE];
        sk_buffer value = {0};
        sk_terminal_append(&value, definition->items[i + 1].text);
        json_object_set_new(settings, sk_terminal_copy(name, sizeof name, definition->items[i].text),
                            json_stringn(value.size ? (const char *)value.data : "", value.size));
        sk_buffer_deinit(&value);
    }
    return settings;
}

static void print_shown(json_t *state, json_t *settings)
{
    for (void *at = json_object_iter(settings); at; at = json_object_iter_next(settings, at))
        printf("%-18s %s\n", json_object_iter_key(at), json_string_value(json_object_iter_value(at)));
    const json_t *machines = json_object_get(state, "machines");
    for (size_t i = 0; i < json_array_size(machines); i++) {
        const json_t *one = json_array_get(machines, i);
        printf("at node %-10lld %s\n", sk_ask_number(one, "node"), sk_ask_text(one, "state"));
    }
    json_t *states = json_pack("[O]", state);
    sk_connector_states_print(states, "\n");
    json_decref(states);
}

int sk_connector_show(const sk_arguments *arguments)
{
    sk_server server;
    sk_server_init_cluster(&server, arguments, 0);
    if (!sk_connector_ask_definitions(&server)) return sk_server_finish(&server);
    json_t *settings = settings_of(sk_connector_find(server.reply, arguments->list[1]));
    json_t *report = sk_connector_ask_report(&server), *state = state_named(&server, report, arguments->list[1]);
    if (state) {
        json_object_set(state, "settings", settings);
        if (sk_cli_value(arguments, "--json")) sk_output_json(state);
        else print_shown(state, settings);
    }
    json_decref(state);
    json_decref(report);
    json_decref(settings);
    return sk_server_finish(&server);
}

// ---- test ----

// The holder, or else one that may become it. 0: there is none.
static long long choose_node(const json_t *state)
{
    const json_t *machines = json_object_get(state, "machines");
    long long chosen = sk_ask_number(state, "node");
    for (size_t i = 0; i < json_array_size(machines) && !chosen; i++) {
        const json_t *one = json_array_get(machines, i);
        if (strcmp(sk_ask_text(one, "state"), "elsewhere") != 0) chosen = sk_ask_number(one, "node");
    }
    return chosen;
}

// The address of that node. False: it is not known.
static bool find_node(const sk_server *entry, const json_t *report, long long id, sk_endpoint *out)
{
    const json_t *nodes = json_object_get(report, "nodes");
    *out = entry->endpoint;
    if (id == sk_ask_number(report, "self")) return true;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (sk_ask_number(node, "id") != id || sk_endpoint_parse(sk_ask_text(node, "address"), 0, out)) continue;
        out->credentials = entry->endpoint.credentials;
        sk_published_port_resolve(&entry->endpoint, out);
        return true;
    }
    return false;
}

static int probe_at(const sk_arguments *arguments, const sk_endpoint *endpoint, long long node)
{
    const char *name = arguments->list[1];
    sk_server server;
    sk_server_init_node(&server, arguments->verb, endpoint, 0);
    if (sk_server_ask(&server, (const char *const[]){"CONNECTOR", "TEST", name, NULL}))
        return sk_server_finish(&server);
    bool passed = sk_resp_field(server.reply, "passed")->integer;
    char answer[TEXT_SIZE];
    printf("%s %s on node %lld: %s\n", name, passed ? "works" : "fails", node,
           sk_terminal_copy(answer, sizeof answer, sk_resp_field(server.reply, "answer")->text));
    sk_server_deinit(&server);
    return passed ? SK_EXIT_OK : SK_EXIT_FAILED;
}

int sk_connector_probe(const sk_arguments *arguments)
{
    const char *given = sk_cli_value(arguments, "--node");
    unsigned long number = 0;
    if (given && sk_cli_number(given, 1, UINT32_MAX, &number))
        return sk_cli_usage(arguments->verb, "--node takes a node's number");
    sk_server entry;
    sk_server_init_cluster(&entry, arguments, 0);
    json_t *report = NULL;
    long long node = 0;
    for (int look = 0; look < NEW_LOOKS && !node && !entry.code; look++) { // one that was just added is nowhere yet
        if (look) poll(NULL, 0, NEW_LOOK_MS);
        json_decref(report);
        report = sk_connector_ask_report(&entry);
        json_t *state = state_named(&entry, report, arguments->list[1]);
        node = given ? (long long)number : choose_node(state);
        json_decref(state);
    }
    sk_endpoint endpoint;
    if (!node) sk_server_fail(&entry, SK_EXIT_FAILED, sk_slice_text("it runs nowhere: see skein connector list"));
    if (!find_node(&entry, report, node, &endpoint))
        sk_server_fail(&entry, SK_EXIT_UNAVAILABLE,
                       sk_slice_text("there is no such node, or its address is not known"));
    json_decref(report);
    int code = sk_server_finish(&entry);
    return code ? code : probe_at(arguments, &endpoint, node);
}

// skein leader: who leads each space and why; moves leadership.
#include <poll.h>
#include <stdio.h>
#include "kit/ask.h"
#include "kit/published_port.h"

enum { MOVE_S = 15, LOOK_MS = 200, NODE_ID_MAX = 255 };

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--json", NULL, NULL, "the node's answer as JSON"},
};

static const char *const ask_leaders[] = {"NODE", "LEADERS", NULL};

static void print_tables(const json_t *leaders)
{
    const json_t *spaces = json_object_get(leaders, "spaces"), *nodes = json_object_get(leaders, "nodes");
    printf("%-16s %6s %9s  why\n", "space", "leader", "for");
    for (size_t i = 0; i < json_array_size(spaces); i++) {
        const json_t *space = json_array_get(spaces, i);
        printf("%-16s ", sk_ask_text(space, "name"));
        if (!sk_ask_number(space, "leader")) printf("%6s %9s", "-", "-");
        else printf("%6lld %7lld s", sk_ask_number(space, "leader"), sk_ask_number(space, "for_ms") / 1000);
        printf("  %s", sk_ask_text(space, "why"));
        if (sk_ask_number(space, "lazy")) printf("; feeds node %lld lazily", sk_ask_number(space, "lazy"));
        putchar('\n');
    }
    puts("\nnode  state    battery  charging  level     priority  fitness = energy x processor x  disk x links");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        printf("%4lld  %-7s", sk_ask_number(node, "id"), sk_ask_text(node, "state"));
        if (json_object_get(node, "fitness"))
            printf("  %7s  %-8s  %-8s  %8lld  %7s %8s %11s %7s %7s", sk_ask_text(node, "battery"),
                   sk_ask_text(node, "charging"), sk_ask_text(node, "level"), sk_ask_number(node, "priority"),
                   sk_ask_text(node, "fitness"), sk_ask_text(node, "energy_factor"),
                   sk_ask_text(node, "processor_factor"), sk_ask_text(node, "disk_factor"),
                   sk_ask_text(node, "links_factor"));
        const char *risk = json_string_value(json_object_get(node, "at_risk"));
        if (risk && *risk) printf("  at risk: %s, in %lld s", risk, sk_ask_number(node, "risk_within_s"));
        putchar('\n');
    }
}

static bool excludes(const json_t *space, unsigned long node)
{
    const json_t *excluded = json_object_get(space, "excluded");
    for (size_t i = 0; i < json_array_size(excluded); i++) {
        if (json_integer_value(json_array_get(excluded, i)) == (json_int_t)node) return true;
    }
    return false;
}

// Marks the leader of the named space, or of all that `to` may lead; 0 stands for a space without one.
static int find_leaders(sk_server *entry, const char *name, unsigned long to, bool leads[NODE_ID_MAX + 1])
{
    json_t *leaders;
    int code = sk_ask(entry, ask_leaders, &leaders);
    const json_t *spaces = json_object_get(leaders, "spaces");
    for (size_t i = 0; i < json_array_size(spaces); i++) {
        const json_t *space = json_array_get(spaces, i);
        if (sk_ask_number(space, "ordered") &&
            (name ? !strcmp(name, sk_ask_text(space, "name")) : !excludes(space, to)))
            leads[sk_ask_number(space, "leader") & NODE_ID_MAX] = true;
    }
    json_decref(leaders);
    return code;
}

static int tell_leaders(sk_server *entry, const bool *leads, const char *const *words)
{
    json_t *members;
    int code = sk_ask(entry, (const char *const[]){"NODE", "LIST", NULL}, &members);
    for (size_t i = 0; !code && i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (!leads[sk_ask_number(member, "id") & NODE_ID_MAX]) continue;
        sk_endpoint address, endpoint = entry->endpoint;
        if (!sk_ask_number(member, "self") &&
            sk_endpoint_parse(sk_ask_text(member, "client_address"), 0, &address) == 0) {
            memcpy(endpoint.host, address.host, sizeof endpoint.host);
            memcpy(endpoint.port, address.port, sizeof endpoint.port);
            sk_published_port_resolve(&entry->endpoint, &endpoint);
        }
        json_t *reply;
        code = sk_ask_node(&sk_verb_leader, &endpoint, words, &reply);
        json_decref(reply);
    }
    json_decref(members);
    return code;
}

static int move(const sk_arguments *arguments, sk_server *entry)
{
    unsigned long to;
    if (strcmp(arguments->list[0], "move") != 0 || arguments->count < 2 || arguments->count > 3 ||
        sk_cli_number(arguments->list[1], 1, NODE_ID_MAX, &to))
        return sk_cli_usage(arguments->verb, "expected: move NODE [SPACE], where NODE is a node's number");
    const char *space = arguments->count == 3 ? arguments->list[2] : NULL;
    const char *const words[] = {"NODE", "TRANSFER", arguments->list[1], space, NULL};
    sk_server_ask(entry, words); // which also checks the arguments
    int code = sk_server_complain(entry);
    for (sk_ns deadline = sk_client_now() + MOVE_S * SK_S; !code && sk_client_now() < deadline;
         poll(NULL, 0, LOOK_MS)) {
        bool leads[NODE_ID_MAX + 1] = {0};
        code = find_leaders(entry, space, to, leads);
        leads[to] = false;
        if (code || !memchr(leads, true, sizeof leads)) return code;
        code = tell_leaders(entry, leads, words);
    }
    if (!code) fprintf(stderr, "skein leader: node %lu has not taken over within %d s; see skein status\n", to, MOVE_S);
    return code ? code : SK_EXIT_TRY_LATER;
}

static int run(const sk_arguments *arguments)
{
    sk_server entry;
    sk_server_init_cluster(&entry, arguments, SK_ASK_PATIENCE);
    json_t *leaders = NULL;
    int code = arguments->count ? move(arguments, &entry) : 0;
    if (!code) code = sk_ask(&entry, ask_leaders, &leaders);
    sk_server_deinit(&entry);
    if (code) return code;
    if (!sk_cli_value(arguments, "--json")) print_tables(leaders);
    else if (json_dumpf(leaders, stdout, JSON_INDENT(2)) || putchar('\n') == EOF) code = SK_EXIT_FAILED;
    json_decref(leaders);
    return code;
}

const sk_verb sk_verb_leader = {
    .name = "leader",
    .usage = "[move NODE [SPACE]] [--addr HOST:PORT] [--json]",
    .summary = "shows who leads each space and why, or moves leadership",
    .help = "Prints each space's leader with the reason, and how fit each node is to lead.\n"
            "move hands a node one space, or all that it may lead, and waits until it does. A preferred node takes\n"
            "them back after leader-dwell; for a lasting choice set leader-priority.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};

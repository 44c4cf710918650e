#include "cli/advise.h"

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "cli/ask.h"
#include "cli/playground.h"

static const sk_flag passed[] = {SK_FLAGS_ADVISE};

enum { VOTERS_MAX = 9, PASSED = sizeof passed / sizeof *passed, LIST_SIZE = 1024, MEASURED_WITHIN_S = 15 };

typedef struct survey {
    const sk_verb *verb;
    size_t count;
    long long ids[VOTERS_MAX];
    sk_endpoint endpoints[VOTERS_MAX];
    char numbers[LIST_SIZE];                       // the ids as text
    char round_trips[LIST_SIZE], syncs[LIST_SIZE]; // milliseconds, with commas between
} survey;

static void append_ms(char list[LIST_SIZE], long long us)
{
    size_t used = strlen(list);
    snprintf(list + used, LIST_SIZE - used, "%s%.2f", used ? "," : "", (double)us / 1000);
}

static int add_voter(survey *all, const sk_endpoint *entry, const json_t *member)
{
    long long id = sk_ask_number(member, "id");
    sk_endpoint endpoint = *entry;
    if (!strcmp(sk_ask_text(member, "role"), "witness")) {
        fprintf(stderr, "skein space: node %lld is a witness, which advise cannot model\n", id);
        return SK_EXIT_FAILED;
    }
    if (strcmp(sk_ask_text(member, "role"), "voter") != 0 || all->count == VOTERS_MAX) return 0;
    if (!sk_ask_number(member, "self") &&
        (!sk_ask_number(member, "linked") || sk_endpoint_parse(sk_ask_text(member, "client_address"), 0, &endpoint))) {
        fprintf(stderr, "skein space: node %lld cannot be reached, and advise must measure all voters\n", id);
        return SK_EXIT_TRY_LATER;
    }
    endpoint.credentials = entry->credentials;
    size_t used = strlen(all->numbers);
    snprintf(all->numbers + used, LIST_SIZE - used, "%s%lld", used ? "," : "", id);
    all->ids[all->count] = id;
    all->endpoints[all->count++] = endpoint;
    return 0;
}

static int read_disk(survey *all, size_t node)
{
    json_t *status;
    int code = sk_ask(all->verb, &all->endpoints[node], (const char *const[]){"NODE", "STATUS", NULL}, &status);
    if (!code && !json_object_get(status, "disk_sync_us")) {
        fprintf(stderr, "skein space: node %lld is too old to report its disk's latency\n", all->ids[node]);
        code = SK_EXIT_FAILED;
    }
    append_ms(all->syncs, sk_ask_number(status, "disk_sync_us"));
    json_decref(status);
    return code;
}

// A node that has just started needs a few seconds to probe all of its peers.
static int read_link(survey *all, size_t from, size_t to)
{
    for (sk_ns end = sk_client_now() + MEASURED_WITHIN_S * SK_S; sk_client_now() < end; poll(NULL, 0, 200)) {
        json_t *reply;
        int code = sk_ask(all->verb, &all->endpoints[from], (const char *const[]){"NODE", "PARTITIONS", NULL}, &reply);
        if (code) return code;
        const json_t *peers = json_object_get(reply, "peers");
        long long us = 0;
        for (size_t i = 0; i < json_array_size(peers); i++) {
            const json_t *peer = json_array_get(peers, i);
            if (sk_ask_number(peer, "id") == all->ids[to] && sk_ask_number(peer, "heard"))
                us = sk_ask_number(peer, "round_trip_us");
        }
        json_decref(reply);
        if (!us) continue;
        append_ms(all->round_trips, us);
        return 0;
    }
    fprintf(stderr, "skein space: node %lld has not measured its link to node %lld\n", all->ids[from], all->ids[to]);
    return SK_EXIT_TRY_LATER;
}

static int measure(survey *all, const sk_endpoint *entry)
{
    json_t *members;
    int code = sk_ask(all->verb, entry, (const char *const[]){"NODE", "LIST", NULL}, &members);
    for (size_t i = 0; !code && i < json_array_size(members); i++)
        code = add_voter(all, entry, json_array_get(members, i));
    json_decref(members);
    for (size_t from = 0; !code && from < all->count; from++) {
        code = read_disk(all, from);
        for (size_t to = from + 1; !code && to < all->count; to++) code = read_link(all, from, to);
    }
    if (all->count == 1) append_ms(all->round_trips, 0);
    return code;
}

const char *sk_advise_flag_given(const sk_arguments *arguments)
{
    for (size_t i = 0; i < PASSED; i++) {
        if (sk_cli_value(arguments, passed[i].name)) return passed[i].name;
    }
    return NULL;
}

int sk_advise(const sk_arguments *arguments, const sk_endpoint *entry)
{
    if (arguments->count > 1 || sk_cli_value(arguments, "--json"))
        return sk_cli_usage(arguments->verb, "advise takes neither further words nor --json");
    survey all = {.verb = arguments->verb};
    int code = measure(&all, entry);
    if (code) return code;
    char nodes[] = {(char)('0' + all.count), 0}, path[PATH_MAX];
    const char *argv[11 + 2 * PASSED] = {"skein-sim", "advise",       "--nodes",       nodes,    "--numbers",
                                         all.numbers, "--round-trip", all.round_trips, "--sync", all.syncs};
    size_t argc = 10;
    for (size_t i = 0; i < PASSED; i++) {
        const char *value = sk_cli_value(arguments, passed[i].name);
        if (value) argv[argc++] = passed[i].name;
        if (value && passed[i].value) argv[argc++] = value;
    }
    fputs("With this cluster's links and disks, in ms:\n ", stdout);
    for (size_t i = 0; i < argc; i++) printf(" %s", argv[i]);
    puts("\n");
    fflush(stdout);
    if (!sk_find_program(argv[0], path, sizeof path)) execv(path, (char **)(uintptr_t)argv);
    fputs("skein space: cannot run skein-sim from beside skein or from $PATH. It comes with the Debian package;\n"
          "in the source tree, `script/build release skein-sim` builds it. The line above runs on any machine.\n",
          stderr);
    return SK_EXIT_FAILED;
}

#include "cli/cluster/advise.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include "base/phrases.h"
#include "kit/ask.h"
#include "tools/playground/playground.h"
#include "redis/command.h"
#include "kit/published_port.h"

static const sk_flag passed[] = {SK_FLAGS_ADVISE};

enum { VOTERS_MAX = 9, PASSED = sizeof passed / sizeof *passed, LIST_SIZE = 1024, MEASURED_WITHIN_S = 15 };
enum { WORDS_MAX = 13 + 2 * PASSED, LOOK_EVERY_MS = 5000, REQUESTS_MIN = 200, SHARE_STEP = 20 };

typedef struct survey {
    const sk_verb *verb;
    bool recent; // the disks as they are now, not their mean since the start
    size_t count;
    long long ids[VOTERS_MAX];
    sk_endpoint endpoints[VOTERS_MAX];
    char numbers[LIST_SIZE];                       // the ids as text
    char round_trips[LIST_SIZE], syncs[LIST_SIZE]; // milliseconds, with commas between
    char nodes[2];
    char reads[8]; // their measured share; empty: not known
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
    sk_published_port_resolve(entry, &endpoint);
    size_t used = strlen(all->numbers);
    snprintf(all->numbers + used, LIST_SIZE - used, "%s%lld", used ? "," : "", id);
    all->ids[all->count] = id;
    all->endpoints[all->count++] = endpoint;
    return 0;
}

// A node's disk factor is 100 ms / (100 ms + the smoothed time of a sync).
static int read_recent_disk(survey *all, size_t node)
{
    json_t *leaders;
    int code = sk_ask_node(all->verb, &all->endpoints[node], (const char *const[]){"NODE", "LEADERS", NULL}, &leaders);
    const json_t *members = json_object_get(leaders, "nodes");
    double factor = 1;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (sk_ask_number(member, "id") == all->ids[node]) factor = strtod(sk_ask_text(member, "disk_factor"), NULL);
    }
    append_ms(all->syncs, factor > 0.02 ? (long long)(100000 / factor) - 100000 : 5000000);
    json_decref(leaders);
    return code;
}

static int read_disk(survey *all, size_t node)
{
    if (all->recent) return read_recent_disk(all, node);
    json_t *status;
    int code = sk_ask_node(all->verb, &all->endpoints[node], (const char *const[]){"NODE", "STATUS", NULL}, &status);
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
        int code =
            sk_ask_node(all->verb, &all->endpoints[from], (const char *const[]){"NODE", "PARTITIONS", NULL}, &reply);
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

static int measure(survey *all, const sk_arguments *arguments)
{
    json_t *members;
    sk_server entry;
    sk_server_init_cluster(&entry, arguments, SK_ASK_PATIENCE);
    int code = sk_ask(&entry, (const char *const[]){"NODE", "LIST", NULL}, &members);
    for (size_t i = 0; !code && i < json_array_size(members); i++)
        code = add_voter(all, &entry.endpoint, json_array_get(members, i));
    sk_server_deinit(&entry);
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

static void write_words(survey *all, const sk_arguments *arguments, const char *argv[WORDS_MAX])
{
    all->nodes[0] = (char)('0' + all->count);
    const char *measured[] = {"skein-sim",  "advise",       "--nodes",        all->nodes, "--numbers",
                              all->numbers, "--round-trip", all->round_trips, "--sync",   all->syncs};
    size_t argc = sizeof measured / sizeof *measured;
    memcpy((void *)argv, (const void *)measured, sizeof measured);
    if (*all->reads) {
        argv[argc++] = "--reads";
        argv[argc++] = all->reads;
    }
    for (size_t i = 1; i < PASSED; i++) {
        const char *value = sk_cli_value(arguments, passed[i].name);
        if (value) argv[argc++] = passed[i].name;
        if (value && passed[i].value) argv[argc++] = value;
    }
    argv[argc] = NULL;
}

static void print_words(const char *const *argv)
{
    fputs("With this cluster's links and disks, in ms:\n ", stdout);
    for (; *argv; argv++) printf(" %s", *argv);
    puts("\n");
    fflush(stdout);
}

static int cannot_run(void)
{
    fputs("skein space: cannot run skein-sim from beside skein or from $PATH. It comes with the Debian package;\n"
          "in the source tree, `script/build release skein-sim` builds it. The line above runs on any machine.\n",
          stderr);
    return SK_EXIT_FAILED;
}

// ---- --watch ----

typedef struct request_counts {
    long long reads, writes;
} request_counts;

// Of all voters, since they started. A node that does not tell adds nothing.
static request_counts count_requests(const survey *all)
{
    request_counts sum = {0};
    for (size_t i = 0; i < all->count; i++) {
        json_t *info = NULL;
        if (sk_ask_node(NULL, &all->endpoints[i], (const char *const[]){"INFO", "commandstats", NULL}, &info)) continue;
        for (const char *at = json_string_value(info), *end; at && (at = strstr(at, "cmdstat_")); at = end) {
            at += strlen("cmdstat_");
            end = strstr(at, ":calls=");
            const sk_command *row = end ? sk_command_find(sk_slice_make(at, (size_t)(end - at))) : NULL;
            if (row)
                *(row->flags & SK_COMMAND_WRITE ? &sum.writes : &sum.reads) += strtoll(strchr(end, '=') + 1, NULL, 10);
        }
        json_decref(info);
    }
    return sum;
}

// Updates `share` once enough requests have come since `since`.
static void measure_reads(const survey *all, request_counts *since, int *share)
{
    request_counts now = count_requests(all);
    long long reads = now.reads - since->reads, writes = now.writes - since->writes;
    bool restarted = reads < 0 || writes < 0;
    if (!restarted && reads + writes < REQUESTS_MIN) return;
    if (!restarted) *share = (int)(100 * reads / (reads + writes));
    *since = now;
}

// Has a time changed by half, and by a millisecond?
static bool times_differ(const char *old, const char *new)
{
    for (char *old_end, *new_end; *old && *new; old = old_end + !!*old_end, new = new_end + !!*new_end) {
        double a = strtod(old, &old_end), b = strtod(new, &new_end);
        if (a > 1.5 * b + 1 || b > 1.5 * a + 1) return true;
    }
    return *old || *new;
}

static bool has_changed(const survey *old, const survey *new)
{
    return strcmp(old->numbers, new->numbers) != 0 || times_differ(old->round_trips, new->round_trips) ||
           times_differ(old->syncs, new->syncs) || !*old->reads != !*new->reads ||
           labs(strtol(old->reads, NULL, 10) - strtol(new->reads, NULL, 10)) >= SHARE_STEP;
}

// Appends what skein-sim prints, and a NUL. Returns its exit code, or -1.
static int simulate(const char *const *argv, sk_buffer *out)
{
    char path[PATH_MAX];
    int ends[2], status = 0;
    pid_t child;
    posix_spawn_file_actions_t actions;
    if (sk_find_program(argv[0], path, sizeof path) || pipe2(ends, O_CLOEXEC)) return -1;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    int error = posix_spawn(&child, path, &actions, NULL, (char **)(uintptr_t)argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    for (ssize_t got; (got = read(ends[0], sk_buffer_reserve(out, LIST_SIZE), LIST_SIZE)) > 0;)
        out->size += (size_t)got;
    close(ends[0]);
    sk_buffer_append_byte(out, 0);
    return error || waitpid(child, &status, 0) < 0 || !WIFEXITED(status) ? -1 : WEXITSTATUS(status);
}

// Prints the advice unless it is `last`, which it replaces. 0 or an exit code.
static int reconsider(survey *all, const sk_arguments *arguments, char last[LIST_SIZE])
{
    const char *argv[WORDS_MAX];
    sk_buffer text = {0};
    write_words(all, arguments, argv);
    int code = simulate(argv, &text);
    const char *choice = code == 0 ? strstr((const char *)text.data, SK_PHRASE_ADVICE) : NULL;
    if (!choice) choice = "none";
    if (code < 0 || (code <= 1 && strncmp(choice, last, LIST_SIZE - 1) != 0)) {
        char when[32] = "";
        struct tm parts;
        (void)strftime(when, sizeof when, "%FT%TZ", gmtime_r(&(time_t){time(NULL)}, &parts));
        printf("%s%s %s\n", *last ? "\n" : "", when,
               *last ? "The advice has changed." : "Watching. Nothing is changed.");
        print_words(argv);
        if (code >= 0) (void)fputs((const char *)text.data, stdout);
        (void)fflush(stdout);
        (void)snprintf(last, LIST_SIZE, "%s", choice);
    }
    sk_buffer_deinit(&text);
    return code < 0 ? cannot_run() : code > 1 ? code : 0;
}

// A simulation takes seconds, so it runs only when a measurement has clearly changed. A node that is away is waited for.
static int watch(survey *advised, const sk_arguments *arguments)
{
    char last[LIST_SIZE] = "";
    request_counts since = count_requests(advised);
    int share = -1, code = reconsider(advised, arguments, last);
    for (bool failing = false; !code;) {
        poll(NULL, 0, failing ? 6 * LOOK_EVERY_MS : LOOK_EVERY_MS);
        survey now = {.verb = arguments->verb, .recent = true};
        failing = measure(&now, arguments) != 0;
        if (failing) continue;
        if (!sk_cli_value(arguments, "--reads")) measure_reads(&now, &since, &share);
        if (share >= 0) (void)snprintf(now.reads, sizeof now.reads, "%d", share % 101);
        if (!has_changed(advised, &now)) continue;
        *advised = now;
        code = reconsider(advised, arguments, last);
    }
    return code;
}

int sk_advise(const sk_arguments *arguments)
{
    if (arguments->count > 1 || sk_cli_value(arguments, "--json"))
        return sk_cli_usage(arguments->verb, "advise takes neither further words nor --json");
    survey all = {.verb = arguments->verb, .recent = sk_cli_value(arguments, "--watch") != NULL};
    int code = measure(&all, arguments);
    if (code) return code;
    if (all.recent) return watch(&all, arguments);
    char path[PATH_MAX];
    const char *argv[WORDS_MAX];
    write_words(&all, arguments, argv);
    print_words(argv);
    if (!sk_find_program(argv[0], path, sizeof path)) execv(path, (char **)(uintptr_t)argv);
    return cannot_run();
}

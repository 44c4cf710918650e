// skein service: registers, removes, lists and explains services.
#include <stdio.h>

#include "base/alloc.h"
#include "kit/ask.h"
#include "kit/report.h"
#include "kit/server.h"
#include "agent/service/explain.h"
#include "agent/service/results.h"

// The first OPTION_COUNT are options of SERVICE REGISTER, under the same names.
enum { OPTION_COUNT = 16 };
static const sk_flag flags[] = {
    {"--on", NULL, "A,B", "only on machines that have all of these labels"},
    {"--strategy", NULL, "NAME",
     "when the program ends: failover (default), restart, replace, restore, or once for a task"},
    {"--attempts", NULL, "N", "restarts on one machine (default 3)"},
    {"--backoff", NULL, "MS", "the pause before the first restart; it doubles (default 1000)"},
    {"--lease", NULL, "MS", "how long after its machine's death it moves (default 2400)"},
    {"--lock", NULL, "KEY", "its lock (default service:NAME)"},
    {"--restore", NULL, "COMMAND", "restores its data, for the strategy restore"},
    {"--alone", NULL, "yes|no", "may it start after a reboot without the cluster, at the risk of two copies?"},
    {"--needs", NULL, "cpu=N,memory=SIZE", "what a copy reserves, such as cpu=500m,memory=64mb"},
    {"--near", NULL, "LAT,LON", "prefer machines near this point"},
    {"--data", NULL, "SPACE", "prefer machines whose node leads or holds this space"},
    {"--replicas", NULL, "N", "copies, each on a machine of its own (default 1)"},
    {"--move", NULL, "yes|no", "may it be restarted on a better machine? (default no)"},
    {"--dwell", NULL, "MS", "how long that must be better (default 600000); it then stays six times as long"},
    {"--spread", NULL, "LABEL", "keep the copies apart by a label's value, such as zone for zone=north"},
    {"--parts", NULL, "N", "a task in N parts, each with its number in $SKEIN_PART, whose output is kept"},
    {"--json", NULL, NULL, "print JSON; for results, an array with a string for each part"},
    SK_FLAGS_SERVER,
};

static void append_word(sk_buffer *line, const char *word)
{
    const char *quote = !*word || strpbrk(word, " \"'\\") ? "\"" : "";
    sk_buffer_printf(line, "%s%s", line->size ? " " : "", quote);
    for (; *word; word++) sk_buffer_printf(line, "%s%c", *word == '"' || *word == '\\' ? "\\" : "", *word);
    sk_buffer_append_text(line, quote);
}

static void run_register(sk_server *server, const sk_arguments *arguments)
{
    sk_buffer line = {0};
    for (int i = 2; i < arguments->count; i++) append_word(&line, arguments->list[i]);
    sk_slice argv[5 + 2 * OPTION_COUNT] = {sk_slice_text("SERVICE"), sk_slice_text("REGISTER"),
                                           sk_slice_text(arguments->list[1]), sk_slice_text("COMMAND"),
                                           sk_buffer_slice(&line)};
    size_t argc = 5;
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        if (!arguments->values[i]) continue;
        argv[argc++] = sk_slice_text(flags[i].name + 2);
        argv[argc++] = sk_slice_text(arguments->values[i]);
    }
    sk_remote_request(&server->remote, argc, argv);
    sk_server_needed_reply(server);
    sk_buffer_deinit(&line);
}

static void run_remove(sk_server *server, const sk_arguments *arguments)
{
    sk_server_send(server, "SERVICE REMOVE %s", sk_slice_text(arguments->list[1]));
    sk_server_needed_reply(server);
}

// How it has ended on each machine. False: nothing is known.
static bool print_notices(sk_server *server, const sk_service *service)
{
    char key[SK_SERVICE_KEY_MAX];
    sk_service_key(service, ":ended", key);
    sk_server_send(server, "HOLDERS %s", sk_slice_text(key));
    const sk_resp_value *notices = sk_server_reply(server);
    size_t skip = strlen(service->revision) + 1, printed = 0;
    for (size_t i = 0; i < notices->count; i++) {
        sk_slice text = sk_resp_item(&notices->items[i], 1)->text;
        if (text.size <= skip || memcmp(text.data, service->revision, skip - 1) != 0 || text.data[skip - 1] != ' ')
            continue;
        fputs(printed++ ? "; " : "ended: ", stdout);
        for (size_t at = skip; at < text.size; at++) putchar(text.data[at] < ' ' ? '?' : text.data[at]);
    }
    return printed > 0;
}

// NULL if the node does not give it; the rest is then said without it.
static json_t *ask_report(sk_server *server)
{
    if (server->code) return NULL;
    json_t *report = NULL;
    if (!sk_server_ask(server, (const char *const[]){"NODE", "REPORT", NULL}) && server->reply->text.size)
        report = json_loadb((const char *)server->reply->text.data, server->reply->text.size, 0, NULL);
    if (server->code) (void)sk_server_open(server);
    return report;
}

// A service may hold its lock and still not work. The nodes judge that.
static void print_broken_promise(const json_t *report, const sk_service *service)
{
    char name[SK_SERVICE_KEY_MAX];
    snprintf(name, sizeof name, "service/%s", service->name);
    const json_t *promises = json_object_get(sk_health_in(report), "promises");
    for (size_t i = 0; i < json_array_size(promises); i++) {
        const json_t *one = json_array_get(promises, i);
        const char *text = sk_ask_text(one, "text");
        if (!strcmp(sk_ask_text(one, "name"), name) && !strcmp(sk_ask_text(one, "state"), "broken"))
            printf(" (%.*s)", (int)strcspn(text, ":"), text);
    }
}

// True: all its copies hold the lock.
static bool print_holders(sk_server *server, const sk_survey *survey, int index)
{
    const sk_service *service = &survey->services[index];
    sk_server_send(server, "HOLDERS %s", sk_slice_text(service->lock));
    const sk_resp_value *reply = sk_server_reply(server);
    size_t copies = 0;
    if (*service->failed) printf("failed: %s", service->failed);
    else if (*service->done) printf("done: %s", service->done);
    else if (reply->type == SK_RESP_FAILURE) printf("unknown: %s", server->problem);
    if (*service->failed || *service->done || reply->type == SK_RESP_FAILURE) return false;
    for (const sk_resp_value *holder = reply->items; copies < reply->count; holder++) {
        char name[SK_MACHINE_NAME_MAX + 1];
        sk_machine_name(sk_resp_item(holder, 1)->text, name);
        printf("%son %s, token %lld", copies++ ? "; " : "", name, (long long)sk_resp_item(holder, 0)->integer);
    }
    if (copies >= (service->placed ? service->demand.replicas : 1)) return true;
    if (!copies && print_notices(server, service)) return false;
    if (copies) printf("; %zu of %u copies, ", copies, service->demand.replicas);
    if (service->placed) sk_explain_waiting(survey, index);
    else printf("waiting for an agent with its program%s%s", *service->on ? " and " : "", service->on);
    if (!service->placed && sk_service_has_own_lock(service)) printf(", whose user has the right ~%s", service->lock);
    return false;
}

// `report` is asked for when it is first needed.
static void print_state(sk_server *server, const sk_survey *survey, int index, json_t **report)
{
    if (!print_holders(server, survey, index)) return;
    if (!*report) *report = ask_report(server);
    print_broken_promise(*report, &survey->services[index]);
}

static void list_services(sk_server *server, sk_survey *survey, sk_arena *arena)
{
    sk_server_send(server, "SERVICE LIST");
    sk_survey_list(survey, sk_server_needed_reply(server), arena);
}

// If that takes too long, the rest is said without it.
static void read_site(sk_server *server, sk_survey *survey)
{
    if (!server->code && !sk_survey_read(survey, &server->remote, NULL)) (void)sk_server_open(server);
    sk_site_find_silent(&survey->site);
}

static void run_list(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_survey *survey = sk_alloc_zeroed(sizeof *survey);
    list_services(server, survey, &arena);
    bool any_placed = false;
    for (int i = 0; i < survey->site.service_count; i++) any_placed |= survey->services[i].demand.replicas > 0;
    if (any_placed) read_site(server, survey);
    if (!server->code) printf("%-16s %-9s %-30s %s\n", "NAME", "STRATEGY", "COMMAND", "STATE");
    json_t *report = NULL;
    for (int i = 0; i < survey->site.service_count; i++) {
        const sk_service *service = &survey->services[i];
        printf("%-16s %-9s %-30s ", service->name, service->strategy, service->command);
        print_state(server, survey, i, &report);
        putchar('\n');
    }
    json_decref(report);
    sk_free(survey);
    sk_arena_deinit(&arena);
}

static void print_last_move(sk_server *server, const sk_service *service)
{
    char key[SK_SERVICE_KEY_MAX], move[SK_OFFER_SIZE];
    sk_service_key(service, ":moved", key);
    sk_server_send(server, "HOLDERS %s", sk_slice_text(key));
    const sk_resp_value *holder = sk_resp_item(sk_server_reply(server), 0);
    sk_slice text = sk_resp_item(holder, 1)->text;
    size_t size = 0;
    for (; size < text.size && size + 1 < sizeof move && text.data[size] >= ' ' && text.data[size] != ':'; size++)
        move[size] = (char)text.data[size];
    if (size)
        printf("It was moved %.*s, and stays for %lld s more.\n", (int)size, move,
               (long long)sk_resp_item(holder, 2)->integer / 1000);
}

static void read_site_for(sk_server *server, sk_survey *survey, int index)
{
    if (!survey->services[index].placed) survey->site.services[index].demand.replicas = 1;
    read_site(server, survey);
}

static void explain(sk_server *server, sk_survey *survey, int index)
{
    const sk_service *service = &survey->services[index];
    bool ended = *service->failed || *service->done;
    printf("%s: ", service->name);
    json_t *report = NULL;
    print_state(server, survey, index, &report);
    json_decref(report);
    putchar('\n');
    if (ended) return;
    if (!service->placed)
        puts("It has no option of placement: the first suitable agent to find its lock free takes it.");
    print_last_move(server, service);
    sk_explain_machines(survey, index);
}

static void run_explain(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_survey *survey = sk_alloc_zeroed(sizeof *survey);
    list_services(server, survey, &arena);
    size_t size = strlen(arguments->list[1]), found = 0;
    for (int at = 0; at < survey->site.service_count && !server->code; at++) { // a task's name stands for all its parts
        const char *name = survey->services[at].name;
        if (strncmp(name, arguments->list[1], size) != 0 || (name[size] && name[size] != '.')) continue;
        if (!found++) read_site_for(server, survey, at);
        explain(server, survey, at);
    }
    if (!found && !server->code) sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("ERR no such service"));
    sk_free(survey);
    sk_arena_deinit(&arena);
}

static int run(const sk_arguments *arguments)
{
    const char *word = arguments->count ? arguments->list[0] : "list";
    void (*action)(sk_server *, const sk_arguments *) = NULL;
    if (!strcmp(word, "list") && arguments->count <= 1) action = run_list;
    if (!strcmp(word, "remove") && arguments->count == 2) action = run_remove;
    if (!strcmp(word, "explain") && arguments->count == 2) action = run_explain;
    if (!strcmp(word, "results") && arguments->count == 2) action = sk_results_print;
    if (!strcmp(word, "register") && arguments->count >= 3) action = run_register;
    if (!action) return sk_cli_usage(arguments->verb, "one of these is wanted: %s", arguments->verb->usage);
    sk_server server;
    sk_server_init_cluster(&server, arguments, 0);
    if (!sk_server_open(&server)) action(&server, arguments);
    return sk_server_finish(&server);
}

const sk_verb sk_verb_service = {
    .name = "service",
    .usage = "list | add NAME [flags] -- PROGRAM [ARGUMENT...] | remove NAME | show NAME | results NAME",
    .summary = "keeps a program running in the cluster, or runs it once",
    .help = "One of the machines that run skein agent starts the program, with a fencing token in $SKEIN_LOCK_TOKEN.\n"
            "If that machine dies, another takes over. Adding a service again restarts it.\n"
            "show says what it would cost on each machine, or why it cannot run there.\n"
            "results waits for all parts of a task, and prints their output in order.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};

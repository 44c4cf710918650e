// skein service: registers, removes and lists services.
#include <stdio.h>

#include "cli/migrate/server.h"
#include "cli/service/definition.h"

// The first OPTION_COUNT are options of SERVICE REGISTER, under the same names.
enum { OPTION_COUNT = 8 };
static const sk_flag flags[] = {
    {"--on", NULL, "A,B", "only on machines that have all of these labels"},
    {"--strategy", NULL, "NAME", "when the program ends: failover (default), restart, replace or restore"},
    {"--attempts", NULL, "N", "restarts on one machine (default 3)"},
    {"--backoff", NULL, "MS", "the pause before the first restart; it doubles (default 1000)"},
    {"--lease", NULL, "MS", "how long after its machine's death it moves (default 2400)"},
    {"--lock", NULL, "KEY", "its lock (default service:NAME)"},
    {"--restore", NULL, "COMMAND", "restores its data, for the strategy restore"},
    {"--alone", NULL, "yes|no", "may it start after a reboot without the cluster, at the risk of two copies?"},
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

static void print_idle(sk_server *server, const sk_service *service)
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
    if (printed) putchar('\n');
    else printf("waiting for an agent with its program%s%s\n", *service->on ? " and " : "", service->on);
}

static void print_service(sk_server *server, const sk_service *service)
{
    sk_server_send(server, "HOLDERS %s", sk_slice_text(service->lock));
    const sk_resp_value *reply = sk_server_reply(server), *holder = sk_resp_item(reply, 0);
    sk_slice owner = sk_resp_item(holder, 1)->text;
    int size = 0;
    while ((size_t)size < owner.size && owner.data[size] >= ' ' && owner.data[size] != ':') size++;
    printf("%-16s %-9s %-30s ", service->name, service->strategy, service->command);
    if (*service->failed) printf("failed: %s\n", service->failed);
    else if (reply->type == SK_RESP_FAILURE) printf("unknown: %s\n", server->problem);
    else if (!size) print_idle(server, service);
    else printf("on %.*s, token %lld\n", size, (const char *)owner.data, (long long)sk_resp_item(holder, 0)->integer);
}

static void run_list(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_server_send(server, "SERVICE LIST");
    sk_resp_value services = sk_resp_copy(&arena, sk_server_needed_reply(server));
    if (!server->code) printf("%-16s %-9s %-30s %s\n", "NAME", "STRATEGY", "COMMAND", "STATE");
    for (size_t i = 0; i < services.count; i++) {
        sk_service service;
        if (sk_service_read(&services.items[i], &arena, &service)) print_service(server, &service);
    }
    sk_arena_deinit(&arena);
}

static int run(const sk_arguments *arguments)
{
    const char *word = arguments->count ? arguments->list[0] : "list";
    void (*action)(sk_server *, const sk_arguments *) = NULL;
    if (!strcmp(word, "list") && arguments->count <= 1) action = run_list;
    if (!strcmp(word, "remove") && arguments->count == 2) action = run_remove;
    if (!strcmp(word, "register") && arguments->count >= 3) action = run_register;
    if (!action) return sk_cli_usage(arguments->verb, "one of these is wanted: %s", arguments->verb->usage);
    sk_server server;
    sk_server_init(&server);
    int code = sk_cli_endpoint(arguments, &server.endpoint);
    if (code) return code;
    if (!sk_server_open(&server)) action(&server, arguments);
    if (server.code) fprintf(stderr, "skein service: %s\n", server.problem);
    sk_server_deinit(&server);
    return server.code;
}

const sk_verb sk_verb_service = {
    .name = "service",
    .usage = "list | register NAME [flags] -- PROGRAM [ARGUMENT...] | remove NAME",
    .summary = "keeps one copy of a program running in the cluster",
    .help = "One of the machines that run skein agent starts the program, with a fencing token in $SKEIN_LOCK_TOKEN.\n"
            "If that machine dies, another takes over. Registering a service again restarts it.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};

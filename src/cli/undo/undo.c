// skein undo: lists the deletions in the trash of all spaces, and takes one back (docs/manual/undo.md).
#include <stdio.h>

#include "base/words.h"
#include "kit/ask.h"
#include "kit/consent.h"
#include "kit/device_names.h"
#include "kit/output.h"
#include "kit/request.h"
#include "kit/site_clock.h"
#include "resp/error_codes.h"

enum { NAME_MAX_SIZE = 128, SKIPPED_SHOWN = 20, BOUND_ATTEMPTS = 100 };

static bool is_of_cause(const json_t *deletion, const char *cause)
{
    return !strcmp(sk_ask_text(deletion, "cause"), cause);
}

static int select_number(sk_server *server, long long number)
{
    server->database = (unsigned long)number;
    return sk_server_open(server);
}

// ---- Listing ----

// Keeps the newest first. Within a space that is the order in which they come.
static void add_deletion(json_t *all, json_t *deletion, const json_t *space)
{
    char name[NAME_MAX_SIZE];
    bool is_default = !strcmp(sk_ask_text(space, "name"), "default");
    (void)snprintf(name, sizeof name, "%s%s%lld", is_default ? "" : sk_ask_text(space, "name"), is_default ? "" : ":",
                   sk_ask_number(deletion, "id"));
    json_object_update_new(deletion,
                           json_pack("{s:s, s:s, s:I}", "name", name, "space", sk_ask_text(space, "name"), "database",
                                     (json_int_t)(is_default ? 0 : sk_ask_number(space, "number"))));
    size_t at = json_array_size(all);
    while (at && sk_ask_number(json_array_get(all, at - 1), "time") < sk_ask_number(deletion, "time")) at--;
    json_array_insert_new(all, at, deletion);
}

// A space that does not answer is named and passed over, so that a gateway that is off hinders nobody.
static json_t *read_deletions(sk_server *server, bool *is_whole)
{
    json_t *all = json_array();
    if (sk_server_ask(server, (const char *const[]){"SPACE", "LIST", NULL})) return all;
    json_t *spaces = sk_ask_json(server->reply);
    for (size_t i = 0; i < json_array_size(spaces) && !server->code; i++) {
        const json_t *space = json_array_get(spaces, i);
        const char *name = sk_ask_text(space, "name");
        bool is_default = !strcmp(name, "default");
        if (!sk_text_is_among(sk_slice_text(sk_ask_text(space, "protocol")), "raft primary") || !strcmp(name, "system"))
            continue;
        if (!select_number(server, is_default ? 0 : sk_ask_number(space, "number")) &&
            !sk_server_ask(server, (const char *const[]){"TRASH", "LIST", NULL})) {
            for (size_t k = 0; k < server->reply->count; k++)
                add_deletion(all, sk_ask_json(&server->reply->items[k]), space);
        } else if (!is_default) {
            fprintf(stderr, "skein undo: the space %s is left out: %s\n", name, server->problem);
            *is_whole = false;
            (void)select_number(server, 0);
        }
    }
    json_decref(spaces);
    return all;
}

static json_t *describe_replacement(sk_server *server, const char *id)
{
    sk_arena arena = {0};
    json_t *text = json_sprintf("the former hardware of %s", sk_device_called(server, &arena, id));
    sk_arena_deinit(&arena);
    return text;
}

// Returns a new string.
static json_t *describe(sk_server *server, const json_t *deletion)
{
    if (is_of_cause(deletion, "replacement") && sk_ask_number(deletion, "devices"))
        return describe_replacement(server, sk_ask_text(deletion, "first"));
    long long series = sk_ask_number(deletion, "series"), devices = sk_ask_number(deletion, "devices");
    bool has_boards = sk_ask_number(deletion, "boards");
    sk_buffer text = {0};
    long long streams = sk_ask_number(deletion, "streams"), samples = sk_ask_number(deletion, "samples");
    if (streams)
        sk_buffer_printf(&text, "%lld stream%s%s", streams, streams > 1 ? "s" : "",
                         has_boards || series + devices ? ", " : "");
    if (has_boards) sk_buffer_append_text(&text, series + devices ? "the boards and " : "the boards");
    if (devices) sk_buffer_printf(&text, "%lld device%s%s", devices, devices > 1 ? "s" : "", series ? " and " : "");
    const char *part = is_of_cause(deletion, "period") ? "a period of " : "the old samples of ";
    if (series) sk_buffer_printf(&text, "%s%lld series", is_of_cause(deletion, "removal") ? "" : part, series);
    if (series + devices)
        sk_buffer_printf(&text, "%s %s", series + devices > 1 ? ", such as" : ":", sk_ask_text(deletion, "first"));
    else if (sk_ask_number(deletion, "rules")) sk_buffer_printf(&text, "the rule %s", sk_ask_text(deletion, "first"));
    else if (samples)
        sk_buffer_printf(&text, "%lld overwritten reading%s of %s", samples, samples > 1 ? "s, such as those" : "",
                         sk_ask_text(deletion, "first"));
    else if (!has_boards && !streams) sk_buffer_append_text(&text, "nothing");
    if (sk_ask_number(deletion, "lost"))
        sk_buffer_printf(&text, "; %lld had to make room, and are gone", sk_ask_number(deletion, "lost"));
    json_t *string = json_stringn((const char *)text.data, text.size);
    sk_buffer_deinit(&text);
    return string;
}

static void list(sk_server *server, const sk_arguments *arguments, const json_t *all)
{
    if (sk_output_wants_json(arguments) || !json_array_size(all)) {
        if (sk_output_wants_json(arguments)) sk_output_json(all);
        else puts("the trash is empty");
        return;
    }
    int64_t now_ms = sk_site_now_ms(server);
    json_t *rows = json_pack("[[ssss]]", "deletion", "when", "by", "what can come back");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        json_array_append_new(rows, json_pack("[soso]", sk_ask_text(one, "name"),
                                              sk_output_ago(now_ms, sk_ask_number(one, "time")),
                                              sk_ask_text(one, "cause"), describe(server, one)));
    }
    sk_output_table(rows);
}

static int forget(sk_server *server, const sk_arguments *arguments, const json_t *all)
{
    if (!sk_output_wants_json(arguments) || sk_is_dry_run(arguments)) list(server, arguments, all);
    if (sk_is_dry_run(arguments)) return SK_EXIT_OK;
    if (json_array_size(all) && !sk_consent_ask(arguments)) return SK_EXIT_FAILED;
    json_t *emptied = json_object();
    for (size_t i = 0; i < json_array_size(all) && !server->code; i++) {
        const json_t *one = json_array_get(all, i);
        if (json_object_get(emptied, sk_ask_text(one, "space")) ||
            select_number(server, sk_ask_number(one, "database")))
            continue;
        (void)sk_server_ask(server, (const char *const[]){"TRASH", "EMPTY", NULL});
        json_object_set_new(emptied, sk_ask_text(one, "space"), json_true());
    }
    json_decref(emptied);
    if (server->code) return SK_EXIT_OK;
    if (sk_output_wants_json(arguments)) sk_output_json_line("{s:I}", "forgotten", (json_int_t)json_array_size(all));
    else if (json_array_size(all)) puts("these are gone for good");
    return SK_EXIT_OK;
}

// ---- Taking one back ----

// Sets each bound that is still lower than before the deletion back. False: the node knows of none.
static bool restore_bounds(sk_server *server, const json_t *deletion, sk_arena *arena)
{
    static const char *const bounds[] = {"memory-max", "history-max"};
    const char *space = sk_ask_text(deletion, "space");
    bool has_set = false;
    for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++) {
        if (sk_server_ask(server, (const char *const[]){"SPACE", "INFO", space, NULL})) return false;
        sk_slice text = sk_resp_field(sk_resp_field(server->reply, "options"), bounds[i])->text;
        long long present = (long long)sk_migrate_take_number(&text), former = sk_ask_number(deletion, bounds[i]);
        if (!strcmp(bounds[i], "memory-max")) present = sk_resp_field(server->reply, "memory_max")->integer;
        if (!present || (former && present >= former)) continue;
        sk_word_list value = {.arena = arena};
        sk_words_add_number(&value, former);
        if (sk_server_ask(server,
                          (const char *const[]){"SPACE", "ALTER", space, "OPTION", bounds[i], value.list[0], NULL}))
            return false;
        fprintf(stderr, "skein undo: the %s of the space %s is %lld bytes again\n", bounds[i], space, former);
        has_set = true;
    }
    return has_set;
}

// A new bound takes a moment to reach its space, and the node's list of spaces.
static int call_with_room(sk_server *server, const json_t *deletion, const sk_word_list *request)
{
    bool has_set = false;
    for (int attempt = 0; sk_words_call(server, request) && attempt < BOUND_ATTEMPTS; attempt++) {
        if (!is_of_cause(deletion, "bound") || !sk_error_is(sk_slice_text(server->problem), SK_ERROR_FULL)) break;
        if (!has_set) has_set = restore_bounds(server, deletion, request->arena);
        if (!has_set && server->code) break;
        sk_client_sleep(100 * SK_MS);
    }
    return server->code;
}

// Repeats the command until nothing is left, and appends what stays in the trash to `skipped`.
static void bring_back(sk_server *server, const json_t *deletion, const char *command, bool forces, json_t *skipped)
{
    sk_arena arena = {0};
    size_t before = json_array_size(skipped);
    for (bool has_more = true; has_more && !server->code;) {
        sk_word_list request = {.arena = &arena};
        sk_words_add_each(&request, command);
        sk_words_add_number(&request, sk_ask_number(deletion, "id"));
        sk_words_add(&request, "SKIP");
        sk_words_add_number(&request, (int64_t)(json_array_size(skipped) - before));
        if (forces) sk_words_add(&request, "FORCE");
        if (call_with_room(server, deletion, &request)) break;
        const sk_resp_value *pairs = sk_resp_field(server->reply, "skipped");
        for (size_t i = 0; i < pairs->count; i++)
            json_array_append_new(skipped,
                                  json_pack("{s:o, s:o}", "name", sk_ask_json(sk_resp_item(&pairs->items[i], 0)), "why",
                                            sk_ask_json(sk_resp_item(&pairs->items[i], 1))));
        has_more = sk_resp_field(server->reply, "left")->integer > 0;
    }
    sk_arena_deinit(&arena);
}

static void bring_back_rule(sk_server *server, const json_t *deletion)
{
    char id[24];
    (void)snprintf(id, sizeof id, "%lld", sk_ask_number(deletion, "id"));
    (void)sk_server_ask(server, (const char *const[]){"RULE", "UNDO", sk_ask_text(deletion, "first"), id, NULL});
}

static void report(const json_t *deletion, const char *what, const json_t *skipped)
{
    bool is_all_left = json_array_size(skipped) && is_of_cause(deletion, "replacement");
    printf("%s back %s\n", is_all_left ? "could not bring" : "brought", what);
    if (json_array_size(skipped) && !is_all_left) printf("except for %zu:\n", json_array_size(skipped));
    for (size_t i = 0; i < json_array_size(skipped) && i < SKIPPED_SHOWN; i++)
        printf("  %s: %s\n", sk_ask_text(json_array_get(skipped, i), "name"),
               sk_ask_text(json_array_get(skipped, i), "why"));
    if (is_of_cause(deletion, "link"))
        puts("The link itself is unchanged: if its retention is still wrong, add it again.");
}

// Series come first, so that a device finds its own when it connects.
static int undo(sk_server *server, const sk_arguments *arguments, json_t *deletion)
{
    json_t *what = describe(server, deletion), *skipped = json_array();
    bool is_dry = sk_is_dry_run(arguments), has_devices = sk_ask_number(deletion, "devices");
    bool gives_login = has_devices && !is_dry && !is_of_cause(deletion, "replacement");
    if (gives_login) fprintf(stderr, "skein undo: this gives the login back to %s\n", json_string_value(what));
    bool is_refused = gives_login && !sk_consent_ask(arguments);
    if (!is_dry && !is_refused && !select_number(server, sk_ask_number(deletion, "database"))) {
        if (sk_ask_number(deletion, "rules")) bring_back_rule(server, deletion);
        else bring_back(server, deletion, "TS.UNDO", sk_cli_value(arguments, "--force"), skipped);
        if (has_devices) bring_back(server, deletion, "DEVICE UNDO", false, skipped);
    }
    json_object_set_new(deletion, "skipped", skipped);
    if (!server->code && !is_refused) {
        if (sk_output_wants_json(arguments)) sk_output_json(deletion);
        else if (is_dry) printf("this would bring back %s\n", json_string_value(what));
        else report(deletion, json_string_value(what), skipped);
    }
    json_decref(what);
    return is_refused || json_array_size(skipped) || sk_ask_number(deletion, "lost") ? SK_EXIT_FAILED : SK_EXIT_OK;
}

static int choose_and_undo(sk_server *server, const sk_arguments *arguments, json_t *all, bool is_whole)
{
    const char *why = arguments->count ? "there is no such deletion: see skein undo --list"
                      : is_whole       ? "there is nothing to undo"
                                       : "the newest deletion may be in that space: name one of skein undo --list";
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *one = json_array_get(all, i);
        if (!arguments->count && is_of_cause(one, "old-date")) { // no slip of the user's, and perhaps corrections
            if (is_whole) why = "overwritten readings come back only by name: see skein undo --list";
            continue;
        }
        if (arguments->count ? !strcmp(arguments->list[0], sk_ask_text(one, "name")) : is_whole)
            return undo(server, arguments, one);
    }
    sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text(why));
    return SK_EXIT_FAILED;
}

static int run(const sk_arguments *arguments)
{
    bool lists = sk_cli_value(arguments, "--list"), forgets = sk_cli_value(arguments, "--forget"), is_whole = true;
    if (arguments->count + lists + forgets > 1)
        return sk_cli_usage(arguments->verb, "name one deletion, or say --list or --forget");
    sk_server server;
    sk_server_init_cluster(&server, arguments, 0);
    json_t *all = read_deletions(&server, &is_whole);
    int code = SK_EXIT_OK;
    if (!server.code && lists) list(&server, arguments, all);
    else if (!server.code)
        code = forgets ? forget(&server, arguments, all) : choose_and_undo(&server, arguments, all, is_whole);
    json_decref(all);
    return sk_server_finish(&server) ? server.code : code;
}

static const sk_flag flags[] = {
    {"--list", NULL, NULL, "list the deletions that can be taken back"},
    {"--forget", NULL, NULL, "give all of them up, which frees their room at once"},
    {"--force", NULL, NULL, "also bring back what an import or a correction has changed since, and lose that change"},
    {"--dry-run", NULL, NULL, "only say what it would do"},
    {"--yes", NULL, NULL, "do not ask; only a terminal is asked"},
    SK_FLAG_JSON,
    SK_FLAGS_SERVER,
};

const sk_verb sk_verb_undo = {
    .name = "undo",
    .usage = "[DELETION]",
    .summary = "brings back removed devices, series and rules, and samples that a setting has deleted",
    .help = "Without a name it takes back the newest deletion. Readings that have come since stay.\n"
            "A deletion is kept for a day, or until its room is needed. See docs/manual/undo.md.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};

// skein call: any command, as redis-cli sends it, but with skein's addresses, login and exit codes.
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "kit/output.h"
#include "kit/request.h"
#include "kit/ask.h"
#include "kit/terminal.h"
#include "client/text_file.h"

enum { TIMEOUT_S = 120, TIMEOUT_S_MAX = 1 << 30, INPUT_SIZE_MAX = 64 << 20, INDENT = 2 };

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--space", NULL, "NAME", "select this space first; keys are then written without its prefix"},
    {"--timeout", NULL, "SECONDS", "how long to wait for a reply (default 120; a subscription has no limit)"},
    {"--json", NULL, NULL, "print each reply as one line of JSON"},
};

static bool is_aggregate(const sk_resp_value *value)
{
    return value->type == SK_RESP_ARRAY || value->type == SK_RESP_MAP || value->type == SK_RESP_SET ||
           value->type == SK_RESP_PUSH;
}

static sk_slice text_of(const sk_resp_value *value)
{
    sk_slice text = value->text;
    if (value->type == SK_RESP_VERBATIM) (void)sk_text_take(&text, "txt:");
    return text;
}

// ---- As text ----

static void append_scalar(sk_buffer *out, const sk_resp_value *value)
{
    sk_buffer safe = {0};
    sk_terminal_append(&safe, text_of(value));
    if (value->type == SK_RESP_INTEGER || value->type == SK_RESP_BOOL)
        sk_buffer_printf(out, "%" PRId64, value->integer);
    else if (value->type == SK_RESP_NULL) sk_buffer_append_text(out, "(nil)");
    else if (is_aggregate(value)) sk_buffer_append_text(out, "(empty)");
    else if (safe.size && sk_slice_equal(sk_buffer_slice(&safe), text_of(value)))
        sk_buffer_append_slice(out, text_of(value));
    else sk_text_append_quoted(out, text_of(value));
    sk_buffer_deinit(&safe);
}

// Its first line is indented already. The parser bounds the depth.
static void append_value(sk_buffer *out, const sk_resp_value *value, int indent)
{
    if (!value->count) {
        append_scalar(out, value);
        sk_buffer_append_byte(out, '\n');
    }
    for (size_t i = 0; i < value->count; i++) {
        const sk_resp_value *item = &value->items[i];
        if (i) sk_buffer_printf(out, "%*s", indent, "");
        if (value->type == SK_RESP_MAP && i + 1 < value->count) {
            append_scalar(out, item);
            item = &value->items[++i];
            if (item->count) sk_buffer_printf(out, ":\n%*s", indent + INDENT, "");
            else sk_buffer_append_text(out, ": ");
        } else if (indent || item->count) {
            sk_buffer_append_text(out, "- ");
        }
        append_value(out, item, indent + INDENT);
    }
}

// A text alone, such as INFO's, keeps its lines. A pipe gets it unchanged.
static void append_text(sk_buffer *out, sk_slice text)
{
    if (!isatty(STDOUT_FILENO)) sk_buffer_append_slice(out, text);
    for (sk_slice line; isatty(STDOUT_FILENO) && sk_text_next(&text, '\n', &line);) {
        line.size -= line.size && line.data[line.size - 1] == '\r';
        sk_terminal_append(out, line);
        if (text.size) sk_buffer_append_byte(out, '\n');
    }
    sk_buffer_append_byte(out, '\n');
}

// ---- As JSON ----

static json_t *value_json(const sk_resp_value *value)
{
    if (value->type == SK_RESP_INTEGER) return json_integer(value->integer);
    if (value->type == SK_RESP_BOOL) return json_boolean(value->integer);
    if (value->type == SK_RESP_NULL) return json_null();
    if (value->type == SK_RESP_DOUBLE && isfinite(value->number)) return json_real(value->number);
    if (value->type == SK_RESP_FAILURE) return json_pack("{s:o}", "error", sk_output_bytes(value->text));
    if (!is_aggregate(value)) return sk_output_bytes(text_of(value));
    json_t *all = value->type == SK_RESP_MAP ? json_object() : json_array();
    for (size_t i = 0; value->type != SK_RESP_MAP && i < value->count; i++)
        json_array_append_new(all, value_json(&value->items[i]));
    for (size_t i = 0; value->type == SK_RESP_MAP && i + 1 < value->count; i += 2) {
        sk_buffer name = {0};
        append_scalar(&name, &value->items[i]);
        sk_buffer_append_byte(&name, 0);
        json_object_set_new(all, (const char *)name.data, value_json(&value->items[i + 1]));
        sk_buffer_deinit(&name);
    }
    return all;
}

static void print_reply(sk_server *server, const sk_arguments *arguments, const sk_resp_value *reply)
{
    if (sk_cli_value(arguments, "--json")) {
        json_t *value = value_json(reply);
        char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_PRESERVE_ORDER);
        if (text) sk_terminal_print_json(text);
        putchar('\n');
        free(text);
        json_decref(value);
    } else {
        sk_buffer out = {0};
        if (reply->type == SK_RESP_BULK || reply->type == SK_RESP_VERBATIM) append_text(&out, text_of(reply));
        else append_value(&out, reply, 0);
        (void)fwrite(out.data, 1, out.size, stdout);
        sk_buffer_deinit(&out);
    }
    sk_server_check_io(server, !fflush(stdout));
}

// ---- Calling ----

static void call(sk_server *server, const sk_arguments *arguments, size_t argc, const sk_slice *argv)
{
    static const char *const endless[] = {"subscribe", "psubscribe", "ssubscribe", "monitor"};
    bool listens = false;
    for (size_t i = 0; i < sizeof endless / sizeof *endless; i++) listens |= sk_slice_equal_nocase(argv[0], endless[i]);
    if (listens) server->resp3 = false; // in which messages would be no replies
    if (listens && sk_server_ask(server, (const char *const[]){"HELLO", "2", NULL})) return;
    if (sk_server_call(server, argc, argv)) return;
    print_reply(server, arguments, server->reply);
    if (listens) server->patience = TIMEOUT_S_MAX * SK_S;
    while (listens && !server->code) {
        const sk_resp_value *reply = sk_server_needed_reply(server);
        if (!server->code) print_reply(server, arguments, reply);
    }
}

// False: a quote is not closed. `server` NULL: it only checks that.
static bool call_line(sk_server *server, const sk_arguments *arguments, sk_slice line)
{
    sk_arena arena = {0};
    sk_buffer word = {0}, argv = {0};
    int found;
    while ((found = sk_text_next_argument(&line, &word)) > 0) {
        sk_slice kept = sk_arena_copy(&arena, sk_buffer_slice(&word));
        sk_buffer_append(&argv, &kept, sizeof kept);
    }
    if (server && argv.size) call(server, arguments, argv.size / sizeof(sk_slice), (const void *)argv.data);
    sk_buffer_deinit(&word);
    sk_buffer_deinit(&argv);
    sk_arena_deinit(&arena);
    return !found;
}

static int call_input(sk_server *server, const sk_arguments *arguments)
{
    sk_buffer text = {0};
    const char *problem = sk_text_file_read_from(STDIN_FILENO, INPUT_SIZE_MAX, &text);
    int code = problem ? sk_cli_usage(arguments->verb, "the input: %s", problem) : 0;
    for (int sends = 0; sends < 2; sends++) {
        size_t number = 0;
        for (sk_slice rest = sk_buffer_slice(&text), line;
             !code && !server->code && sk_text_next_line(&rest, &line, &number);) {
            if (!line.size || *line.data == '#') continue;
            if (!call_line(sends ? server : NULL, arguments, line))
                code = sk_cli_usage(arguments->verb, "line %zu: a quote is not closed", number);
            if (server->code) fprintf(stderr, "skein call: stopped at line %zu\n", number);
            if (sends) server->node_count = 0; // the rest of a MULTI must not go on at another node
        }
    }
    sk_buffer_deinit(&text);
    return code;
}

static int run(const sk_arguments *arguments)
{
    unsigned long seconds = TIMEOUT_S;
    if (!arguments->count && isatty(STDIN_FILENO))
        return sk_cli_usage(arguments->verb, "a command is wanted, such as PING");
    int code = sk_cli_number_flag(arguments, "--timeout", 1, TIMEOUT_S_MAX, &seconds);
    if (code) return code;
    sk_server server;
    sk_server_init_cluster(&server, arguments, seconds * SK_S);
    server.resp3 = true;
    server.space = sk_cli_value(arguments, "--space");
    sk_arena arena = {0};
    sk_slice *argv = sk_arena_take(&arena, (size_t)arguments->count * sizeof *argv);
    for (int i = 0; i < arguments->count; i++) argv[i] = sk_slice_text(arguments->list[i]);
    if (arguments->count) call(&server, arguments, (size_t)arguments->count, argv);
    else code = call_input(&server, arguments);
    sk_arena_deinit(&arena);
    if (sk_server_finish(&server) && server.in_doubt)
        fputs("skein call: it may or may not have been applied\n", stderr);
    return code ? code : server.code;
}

const sk_verb sk_verb_call = {
    .name = "call",
    .usage = "[COMMAND [ARGUMENT...]]",
    .summary = "sends any command of the Redis protocol, and prints the reply",
    .help = "  skein call HSET room:hall floor 1\n"
            "  skein call TS.RANGE 'air{room=hall}' - + --json\n\n"
            "Without a command it reads one from each line of its input, sends them over one connection, and stops at\n"
            "the first error. Passwords belong there, where other users of the machine cannot see them.\n"
            "Put -- before the command if an argument begins with two dashes, or is -a, -h or -p.\n"
            "docs/programming/commands.md lists the commands.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
    .has_dashed_words = true,
};

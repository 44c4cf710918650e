#include "cli/cluster/bounds.h"

#include <stdio.h>

#include "base/byte_size.h"
#include "base/numbers.h"
#include "base/words.h"
#include "kit/ask.h"
#include "kit/view.h"

static sk_slice given(const sk_arguments *arguments, const char *option)
{
    for (int i = arguments->count - 2; i >= 2; i--) {
        if (sk_slice_equal_nocase(sk_slice_text(arguments->list[i]), option))
            return sk_slice_text(arguments->list[i + 1]);
    }
    return (sk_slice){0};
}

// As it will be after the command.
static sk_slice option_of(const sk_arguments *arguments, const sk_resp_value *info, const char *option)
{
    sk_slice value = given(arguments, option);
    return value.size ? value : sk_resp_field(sk_resp_field(info, "options"), option)->text;
}

static uint64_t number_of(const sk_resp_value *info, const char *name)
{
    return (uint64_t)sk_resp_field(info, name)->integer;
}

// A history drops its oldest samples down to 15/16 of its bound, unless it refuses new ones instead.
static uint64_t history_going(const sk_arguments *arguments, const sk_resp_value *info, uint64_t memory_max)
{
    uint64_t bytes = number_of(info, "history_bytes"), index = number_of(info, "history_index_bytes"), bound = 0;
    (void)sk_byte_size_parse(option_of(arguments, info, "history-max"), &bound);
    if (!bound || sk_slice_equal_nocase(option_of(arguments, info, "history-full"), "refuse")) return 0;
    if (memory_max && index > memory_max / 2) // the index may take three quarters
        bound = sk_min(bound, (uint64_t)((double)bytes / (double)index * (double)memory_max * 0.75));
    return bytes > bound - bound / 32 ? bytes - (bound - bound / 16) : 0;
}

static bool evicts(const sk_arguments *arguments, const sk_resp_value *info)
{
    sk_slice policy = option_of(arguments, info, "memory-policy");
    return policy.size && !sk_slice_equal_nocase(policy, "noeviction");
}

bool sk_consent_to_bounds(sk_server *server, const sk_arguments *arguments, int *code)
{
    bool changes_memory = given(arguments, "memory-max").size || given(arguments, "memory-policy").size;
    if (!changes_memory && !given(arguments, "history-max").size && !given(arguments, "history-full").size) {
        if (!sk_is_dry_run(arguments)) return true;
        *code = sk_cli_usage(arguments->verb, "--dry-run is for alter NAME option history-max SIZE, or memory-max");
        return false;
    }
    if (sk_server_ask(server, (const char *const[]){"SPACE", "INFO", arguments->list[1], NULL})) {
        *code = server->code;
        return !sk_is_dry_run(arguments);
    }
    const sk_resp_value *info = server->reply;
    uint64_t memory_max = number_of(info, "memory_max"), history = number_of(info, "history_bytes");
    if (given(arguments, "memory-max").size) (void)sk_byte_size_parse(given(arguments, "memory-max"), &memory_max);
    uint64_t going = history_going(arguments, info, memory_max), memory = number_of(info, "bytes");
    uint64_t excess = changes_memory && memory_max ? sk_minus(memory, memory_max) : 0;
    uint64_t evicted = evicts(arguments, info) ? excess : 0;
    char what[256] = "", part[32], whole[32];
    if (excess && !evicted)
        fprintf(stderr, "skein space: the space holds %s, so with this memory-max it refuses new data\n",
                sk_view_bytes(whole, sizeof whole, memory));
    if (going)
        (void)snprintf(what, sizeof what, "the oldest %s of the space's %s of history",
                       sk_view_bytes(part, sizeof part, going), sk_view_bytes(whole, sizeof whole, history));
    json_t *figures = json_pack("{s:I, s:I, s:I}", "bytes", (json_int_t)going, "of", (json_int_t)history, "evicted",
                                (json_int_t)evicted);
    if (!changes_memory) return sk_consent_to_trash(server, arguments, going ? what : NULL, figures, code);
    // The trash needs memory too, so it may not last.
    if (!evicted) return sk_consent_to_delete(server, arguments, going ? what : NULL, figures, code);
    size_t used = strlen(what);
    (void)snprintf(what + used, sizeof what - used, "%sup to %s of the space's %s of keys", going ? ", and " : "",
                   sk_view_bytes(part, sizeof part, evicted), sk_view_bytes(whole, sizeof whole, memory));
    return sk_consent_to_lose(arguments, what, figures, code);
}

// Only the node that has answered is sure to know of the change. It is made, so a refused report is no failure.
void sk_warn_of_bounds(sk_server *server, const sk_arguments *arguments)
{
    bool adds = sk_slice_equal_nocase(sk_slice_text(arguments->list[0]), "create");
    if (!adds && !given(arguments, "memory-max").size) return;
    if (sk_server_ask(server, (const char *const[]){"NODE", "REPORT", NULL})) {
        server->code = 0;
        return;
    }
    json_t *report = json_loadb((const char *)server->reply->text.data, server->reply->text.size, 0, NULL), *node, *row;
    for (size_t i = 0; (node = json_array_get(json_object_get(report, "nodes"), i)); i++) {
        if (sk_ask_number(node, "id") != sk_ask_number(report, "self")) continue;
        const json_t *advice = json_object_get(json_object_get(json_object_get(node, "report"), "health"), "advice");
        for (size_t k = 0; (row = json_array_get(advice, k)); k++) {
            if (!strcmp(sk_ask_text(row, "name"), "memory"))
                fprintf(stderr, "skein space: %s\n", sk_ask_text(row, "text"));
        }
    }
    json_decref(report);
}

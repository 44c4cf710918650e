// skein device costs: the devices and logins that take most of what all share (docs/manual/shares.md).
#include <stdio.h>
#include "cli/device/words.h"
#include "kit/ask.h"
#include "kit/device_names.h"
#include "kit/output.h"

static json_t *size_cell(const json_t *cost, const char *name)
{
    long long bytes = sk_ask_number(cost, name), kib = 1024;
    if (!bytes) return json_string("");
    if (bytes < kib) return json_sprintf("%lld B", bytes);
    if (bytes < kib * kib) return json_sprintf("%lld KiB", bytes / kib);
    return json_sprintf("%.1f MiB", (double)bytes / (double)(kib * kib));
}

static json_t *row_of(const json_t *cost)
{
    const char *about = sk_ask_number(cost, "estimated") ? "~" : "";
    return json_pack("[ssooooooss]", sk_ask_text(cost, "name"), sk_ask_text(cost, "kind"),
                     json_sprintf("%s%lld %%", about, sk_ask_number(cost, "percent")),
                     json_sprintf("%s%lld", about, sk_ask_number(cost, "series")), size_cell(cost, "memory"),
                     size_cell(cost, "history"), size_cell(cost, "retained"), size_cell(cost, "queued"),
                     sk_ask_text(cost, "over"), sk_ask_text(cost, "example"));
}

// A device's name comes last, and only if one has a name, so that no column moves.
static void add_names(sk_server *server, const json_t *costs, json_t *rows)
{
    sk_arena arena = {0};
    bool has_name = false;
    for (size_t i = 0; i < json_array_size(costs); i++) {
        const json_t *cost = json_array_get(costs, i);
        if (strcmp(sk_ask_text(cost, "kind"), "device") != 0) continue;
        const char *name = sk_device_name_of(server, &arena, sk_slice_text(sk_ask_text(cost, "name")));
        if (*name) json_array_append_new(json_array_get(rows, 1 + i), json_string(name));
        has_name |= *name != 0;
    }
    if (has_name) json_array_append_new(json_array_get(rows, 0), json_string("called"));
    sk_arena_deinit(&arena);
}

int sk_device_run_costs(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    const char *words[] = {"NODE", "COSTS", NULL, NULL, NULL};
    if (arguments->count != 1 && (arguments->count != 3 || !sk_device_is_one_of(arguments->list[1], "count COUNT")))
        return sk_cli_usage(arguments->verb, "expected costs, or costs count N");
    for (int i = 1; i < arguments->count; i++) words[1 + i] = arguments->list[i];
    json_t *costs;
    int code = sk_ask(&session->server, words, &costs);
    if (code) return code;
    if (sk_output_wants_json(arguments)) {
        for (size_t i = 0; i < json_array_size(costs); i++) sk_output_json_line("O", json_array_get(costs, i));
    } else {
        json_t *rows = json_pack("[[ssssssssss]]", "name", "kind", "takes", "series", "memory", "history", "retained",
                                 "queued", "over", "such as");
        for (size_t i = 0; i < json_array_size(costs); i++)
            json_array_append_new(rows, row_of(json_array_get(costs, i)));
        add_names(&session->server, costs, rows);
        sk_output_table(rows);
    }
    json_decref(costs);
    return 0;
}

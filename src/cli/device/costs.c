// skein device costs: the devices and logins that take most of what all share (docs/manual/shares.md).
#include <stdio.h>
#include "cli/device/words.h"
#include "kit/ask.h"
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
        sk_output_table(rows);
    }
    json_decref(costs);
    return 0;
}

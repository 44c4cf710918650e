// skein promise: lists the site's promises, and waives those that its owner does without.
#include <stdio.h>

#include "base/words.h"
#include "cli/promise/health.h"
#include "connectors/runner/states.h"
#include "kit/action.h"
#include "kit/ask.h"
#include "kit/output.h"

static void print_table(const json_t *promises, const json_t *advice)
{
    json_t *rows = json_pack("[[sss]]", "promise", "state", "what is so"), *one;
    size_t index;
    json_array_foreach(promises, index, one)
    {
        json_array_append_new(
            rows, json_pack("[sss]", sk_ask_text(one, "name"), sk_ask_text(one, "state"), sk_ask_text(one, "text")));
    }
    json_array_foreach(advice, index, one)
    {
        json_array_append_new(rows, json_pack("[sss]", sk_ask_text(one, "name"), "advice", sk_ask_text(one, "text")));
    }
    sk_output_table(rows);
}

static int list(sk_server *server, const sk_arguments *arguments)
{
    json_t *report = sk_connector_ask_report(server);
    const json_t *health = sk_health_in(report), *promises = json_object_get(health, "promises");
    if (promises && sk_output_wants_json(arguments)) sk_output_json(promises);
    else if (promises) print_table(promises, json_object_get(health, "advice"));
    else if (!server->code)
        sk_server_fail(server, SK_EXIT_TRY_LATER, sk_slice_text("no node in reach can judge them: see skein status"));
    json_decref(report);
    return 0;
}

static int change(sk_server *server, const sk_arguments *arguments)
{
    static const char *const names[] = {"backup", "delivery", "unguarded"};
    const char *name = arguments->list[1];
    bool waives = !strcmp(arguments->list[0], "waive");
    if (!sk_text_is_among(sk_slice_text(name), "backup delivery unguarded"))
        return sk_cli_usage(arguments->verb, "only backup, delivery and unguarded can be waived; to silence another "
                                             "promise for a while, see skein alarm shelve");
    if (sk_server_ask(server, (const char *const[]){"SPACE", "INFO", "default", NULL})) return 0;
    sk_slice set = sk_resp_field(sk_resp_field(server->reply, "options"), "waived")->text;
    char wanted[64] = "";
    bool changes = false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        bool was = false;
        for (sk_slice rest = set, one; rest.size && sk_text_next(&rest, ',', &one);)
            was |= sk_slice_equal_nocase(one, names[i]);
        bool is = strcmp(name, names[i]) ? was : waives;
        size_t size = strlen(wanted);
        if (is) snprintf(wanted + size, sizeof wanted - size, "%s%s", size ? "," : "", names[i]);
        changes |= is != was;
    }
    if (changes && sk_server_ask(server, (const char *const[]){"SPACE", "ALTER", "default", "OPTION", "waived",
                                                               *wanted ? wanted : "none", NULL}))
        return 0;
    if (sk_output_wants_json(arguments)) sk_output_json_line("{s:s,s:b}", "name", name, "waived", waives);
    return 0;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"list", 1, 1, list}, {"waive require", 2, 2, change}, {0}};
    if (arguments->count) return sk_action_run(arguments, actions, "say list, waive NAME or require NAME");
    sk_server server;
    sk_server_init_cluster(&server, arguments, SK_ASK_PATIENCE);
    (void)list(&server, arguments);
    return sk_server_finish(&server);
}

static const sk_flag flags[] = {SK_FLAGS_SERVER, SK_FLAG_JSON};

const sk_verb sk_verb_promise = {
    .name = "promise",
    .usage = "[list] | waive NAME | require NAME",
    .summary = "lists what the site promises, such as a fresh backup, and which of that is broken",
    .help = "  list           each promise, and whether it is kept\n"
            "  waive NAME     accepts that the site has no backup, that no receiver gets some alarms (delivery), or\n"
            "                 that rules over other spaces lack some warnings (unguarded)\n"
            "  require NAME   takes that back\n"
            "A backup or a receiver that exists is judged even so. For scripts, see skein status --well.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};

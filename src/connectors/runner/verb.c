// skein connector: its words and flags. `add` and `set` have the flags of the kind too.
#include <stdio.h>

#include "connectors/runner/actions.h"
#include "connectors/runner/definition.h"
#include "connectors/runner/kinds.h"
#include "kit/suggest.h"

static const sk_flag flags[] = {
    {"--on", NULL, "LABELS", "add, set: only machines whose node has these labels run it"},
    {"--node", NULL, "N", "add, set: pin it to this node's machine, where it needs no majority; test: test there"},
    {"--replace", NULL, NULL, "add: take the place of the connector of that name"},
    {"--unset", NULL, "FLAG,...", "set: take these flags away, such as every,on"},
    {"--json", NULL, NULL, "print JSON"},
    {"--state", NULL, "DIR", "run: where it keeps the definitions, for a start without a majority"},
    {"--files", NULL, "DIR", "add, set, run: where the files local:NAME are (default " SK_CONNECTOR_LOCAL_FILES ")"},
    SK_FLAGS_SERVER,
};
enum { FLAG_COUNT = sizeof flags / sizeof *flags };

static int list_kinds(const sk_arguments *arguments)
{
    const sk_connector_kind *kind;
    for (size_t i = 0; (kind = sk_connector_kind_at(i)); i++)
        printf("skein connector add NAME %s %s\n    %s\n", kind->name, kind->usage, kind->summary);
    puts("\nFor a kind's flags: skein connector add NAME KIND --help");
    return SK_EXIT_OK;
}

static const sk_connector_kind *nearest_kind(const char *typed)
{
    sk_suggestion meant = {.typed = typed};
    const sk_connector_kind *kind = sk_connector_kind_named(typed);
    if (kind) return kind;
    for (size_t i = 0; (kind = sk_connector_kind_at(i)); i++) sk_suggestion_offer(&meant, sk_slice_text(kind->name));
    return meant.best.size ? sk_connector_kind_named((const char *)meant.best.data) : NULL;
}

static int add(const sk_arguments *arguments)
{
    const sk_connector_kind *kind = arguments->count >= 3 ? sk_connector_kind_named(arguments->list[2]) : NULL;
    const sk_connector_kind *meant = !kind && arguments->count >= 3 ? nearest_kind(arguments->list[2]) : NULL;
    if (meant) return sk_cli_usage(arguments->verb, "there is no such kind; did you mean %s?", meant->name);
    if (!kind || arguments->verb == &sk_verb_connector)
        return sk_cli_usage(arguments->verb, "say add, a name and a kind; skein connector kinds lists them");
    if (arguments->count != 3 + (kind->operand != NULL))
        return sk_cli_usage(arguments->verb, "this is wanted after the kind: %s", kind->usage);
    return sk_connector_add(arguments, kind);
}

static int set(const sk_arguments *arguments)
{
    return sk_connector_change(arguments, arguments->verb->flag_count - FLAG_COUNT);
}

static const struct {
    const char *name;
    int (*run)(const sk_arguments *arguments);
    int count;         // of its words; 0: it checks that itself
    bool has_name;     // as its second
    const char *flags; // that it takes, besides the server's
} actions[] = {
    {"add", add, 0, true, "--on --node --replace --files"}, {"list", sk_connector_list, 1, false, "--json"},
    {"show", sk_connector_show, 2, true, "--json"},         {"remove", sk_connector_remove, 2, true, ""},
    {"test", sk_connector_probe, 2, true, "--node"},        {"kinds", list_kinds, 1, false, ""},
    {"run", sk_connector_run, 2, false, "--state --files"}, {"keeper", sk_connector_run_keeper, 2, true, ""},
    {"tester", sk_connector_run_probe, 2, true, ""},        {"set", set, 0, true, "--on --node --unset --files"},
};

static int run(const sk_arguments *arguments)
{
    const sk_verb *verb = arguments->verb;
    for (size_t i = 0; arguments->count && i < sizeof actions / sizeof *actions; i++) {
        if (strcmp(arguments->list[0], actions[i].name) != 0) continue;
        if (actions[i].count && arguments->count != actions[i].count)
            return sk_cli_usage(verb, "%s takes %s", actions[i].name, actions[i].count == 1 ? "no name" : "one name");
        if (actions[i].has_name && arguments->count > 1 && !sk_connector_is_name(sk_slice_text(arguments->list[1])))
            return sk_cli_usage(verb, SK_CONNECTOR_NAME_HELP);
        for (const sk_flag *flag = flags; strcmp(flag->name, "--addr") != 0; flag++) {
            if (sk_cli_value(arguments, flag->name) && !strstr(actions[i].flags, flag->name))
                return sk_cli_usage(verb, "%s takes no %s", actions[i].name, flag->name);
        }
        return actions[i].run(arguments);
    }
    return sk_cli_usage(verb, "say add, set, list, show, remove, test, kinds or run");
}

// Those of `add NAME KIND` or `set NAME`, which only common flags may precede. Returns their number.
static int first_words(int argc, char **argv, const char *words[3])
{
    int count = 0;
    for (int i = 0; i < argc && count < 3; i++) {
        if (argv[i][0] != '-') words[count++] = argv[i];
        for (const sk_flag *flag = flags; flag < flags + FLAG_COUNT; flag++) {
            if (!flag->value || (strcmp(argv[i], flag->name) != 0 && !(flag->letter && !strcmp(argv[i], flag->letter))))
                continue;
            i++;
            break;
        }
    }
    return count;
}

static const sk_flag *flag_of_any_kind(const char *word)
{
    const sk_connector_kind *kind;
    for (size_t i = 0; (kind = sk_connector_kind_at(i)); i++) {
        for (const sk_flag *flag = kind->flags; kind->flag_count && flag < kind->flags + kind->flag_count; flag++) {
            if (sk_slice_equal(sk_slice_make(word, strcspn(word, "=")), sk_slice_text(flag->name))) return flag;
        }
    }
    return NULL;
}

// Only the site knows the connector's kind, so the flags of any kind pass here. They come first in the verb.
static const sk_verb *refine_set(int argc, char **argv, sk_verb_room *room)
{
    size_t count = 0;
    for (int i = 0; i < argc && count + FLAG_COUNT < SK_FLAGS_MAX; i++) {
        const sk_flag *flag = flag_of_any_kind(argv[i]);
        if (flag) room->flags[count++] = (sk_flag){flag->name, NULL, flag->value ? "VALUE" : NULL, flag->help};
    }
    memcpy(room->flags + count, flags, sizeof flags);
    room->verb = sk_verb_connector;
    room->verb.flags = room->flags;
    room->verb.flag_count = count + FLAG_COUNT;
    return &room->verb;
}

static const sk_verb *refine(int argc, char **argv, sk_verb_room *room)
{
    const char *words[3];
    int count = first_words(argc, argv, words);
    if (count && !strcmp(words[0], "set")) return refine_set(argc, argv, room);
    // A mistyped kind must not make its flags look wrong.
    const sk_connector_kind *kind = count == 3 && !strcmp(words[0], "add") ? nearest_kind(words[2]) : NULL;
    if (!kind) return &sk_verb_connector;
    SK_ASSERT(kind->flag_count + FLAG_COUNT <= SK_FLAGS_MAX);
    for (size_t i = 0; i < kind->flag_count; i++) room->flags[i] = kind->flags[i];
    memcpy(room->flags + kind->flag_count, flags, sizeof flags);
    (void)snprintf(room->usage, sizeof room->usage, "add NAME %s %s", kind->name, kind->usage);
    (void)snprintf(room->help, sizeof room->help, "Defines a connector that %s.\n", kind->summary);
    room->verb = (sk_verb){.name = "connector",
                           .usage = room->usage,
                           .help = room->help,
                           .flags = room->flags,
                           .flag_count = kind->flag_count + FLAG_COUNT,
                           .run = run};
    return &room->verb;
}

static const char *kind_at(size_t index)
{
    return sk_connector_kind_at(index) ? sk_connector_kind_at(index)->name : NULL;
}

const sk_verb sk_verb_connector = {
    .name = "connector",
    .usage = "add NAME KIND ... | set NAME ... | list | show NAME | remove NAME | test NAME | kinds | run LOGIN",
    .summary = "defines uplinks, bridges, backups and more, which any machine then runs",
    .help =
        "A connector talks to something outside the cluster, on one machine at a time. Define it once, through any\n"
        "node. Another machine takes over when that one dies or cannot reach the far side.\n"
        "  add     stores it with the files that it names. For a kind's flags: add NAME KIND --help\n"
        "  set     changes the flags that you give, and reads the files that you name again. All else stays\n"
        "  list    where each runs, how it is, and the far side's last words if it fails\n"
        "  show    one connector's settings and rights, and its state on each machine\n"
        "  remove  stops it, and deletes its user and what it has made in the cluster\n"
        "  test    has its machine make one real exchange, and prints the answer\n"
        "  kinds   lists the kinds\n"
        "  run     is what skein-connectors.service runs on each machine. LOGIN is the file " SK_CONNECTOR_LOGIN_FILE
        "\n"
        "          in the node's directory, or - for standard input\n",
    .flags = flags,
    .flag_count = FLAG_COUNT,
    .run = run,
    .refine = refine,
    .kind_at = kind_at,
};

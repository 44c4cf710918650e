#include "cli/help/help.h"

#include <limits.h>

#include "base/words.h"
#include "cli/board/board.h"
#include "cli/setup/setup.h"
#include "kit/action.h"
#include "kit/action_words.h"
#include "kit/suggest.h"

// A new verb needs a row here, and nothing else.
static const struct help_row {
    const sk_verb *verb;
    const char *heading; // of the group that begins with it
    const char *also;    // words by which people look for it
} rows[] = {
    {&sk_verb_status, "See how the site is", "health info"},
    {&sk_verb_promise, NULL, "promises waive"},
    {&sk_verb_time, NULL, "clock date"},
    {&sk_verb_top, NULL, "dashboard"},
    {&sk_verb_board, NULL, "boards pin"},
    {&sk_verb_refusals, NULL, ""},
    {&sk_verb_doctor, NULL, ""},

    {&sk_verb_device, "Connect devices, and store what they send", "sensor"},
    {&sk_verb_pub, NULL, "publish"},
    {&sk_verb_sub, NULL, "subscribe mqtt"},
    {&sk_verb_link, NULL, ""},
    {&sk_verb_series, NULL, "plot history downsample promql"},
    {&sk_verb_modbus, NULL, ""},

    {&sk_verb_rule, "Be told when something is wrong, and send data elsewhere", ""},
    {&sk_verb_alarm, NULL, "alert alerts ack"},
    {&sk_verb_connector, NULL, "notify"},
    {&sk_verb_uplink, NULL, ""},
    {&sk_verb_bridge, NULL, ""},

    {&sk_verb_setup, "Set up and change the site", "install join"},
    {&sk_verb_site, NULL, "config settings apply"},
    {&sk_verb_member, NULL, "node nodes cluster"},
    {&sk_verb_space, NULL, ""},
    {&sk_verb_leader, NULL, ""},
    {&sk_verb_float, NULL, "vip"},

    {&sk_verb_user, "Decide who may do what", "acl password"},
    {&sk_verb_ca, NULL, "authority"},
    {&sk_verb_pki, NULL, "cert tls"},
    {&sk_verb_audit, NULL, ""},
    {&sk_verb_ledger, NULL, ""},
    {&sk_verb_trust, NULL, ""},

    {&sk_verb_backup, "Back up, recover and move in", ""},
    {&sk_verb_restore, NULL, ""},
    {&sk_verb_undo, NULL, "trash undelete"},
    {&sk_verb_recover, NULL, ""},
    {&sk_verb_import, NULL, ""},
    {&sk_verb_export, NULL, ""},

    {&sk_verb_get, "Work with keys, and run programs", ""},
    {&sk_verb_put, NULL, "set"},
    {&sk_verb_del, NULL, "rm"},
    {&sk_verb_keys, NULL, "ls"},
    {&sk_verb_watch, NULL, ""},
    {&sk_verb_call, NULL, "raw redis cli command cmd exec"},
    {&sk_verb_query, NULL, ""},
    {&sk_verb_lock, NULL, ""},
    {&sk_verb_service, NULL, ""},
    {&sk_verb_agent, NULL, ""},

    {&sk_verb_playground, "Try it out", "demo"},
    {&sk_verb_bench, NULL, ""},
    {&sk_verb_check, NULL, ""},
};
enum { ROW_COUNT = sizeof rows / sizeof *rows };

// Subcommands whose job a newer one does. They go on working, but the overview shows only one way for each job.
static const struct older_way {
    const sk_verb *verb;
    const char *usual;
} older_ways[] = {
    {&sk_verb_bridge, "skein connector add NAME bridge FILE"},
    {&sk_verb_float, "skein connector add NAME address ADDRESS"},
};

// Actions that print only a report for people, although their subcommand has the flag --json for others.
static const struct report_actions {
    const sk_verb *verb;
    const char *actions;
} reports[] = {
    {&sk_verb_series, "import downsample"},
    {&sk_verb_connector, "add set remove test kinds run"},
    {&sk_verb_service, "list register remove explain"},
    {&sk_verb_space, "advise"},
    {&sk_verb_member, "add token replace remove leave promote demote"},
};

static const char *usual_way(const sk_verb *verb)
{
    for (size_t i = 0; i < sizeof older_ways / sizeof *older_ways; i++) {
        if (older_ways[i].verb == verb) return older_ways[i].usual;
    }
    return NULL;
}

static bool has_json_flag(const sk_verb *verb)
{
    for (size_t i = 0; i < verb->flag_count; i++) {
        if (!strcmp(verb->flags[i].name, "--json")) return true;
    }
    return false;
}

bool sk_help_has_own_json(const sk_arguments *arguments)
{
    for (size_t i = 0; i < sizeof reports / sizeof *reports; i++) {
        if (!strcmp(reports[i].verb->name, arguments->verb->name) &&
            sk_action_fits(arguments, reports[i].actions, 1, INT_MAX))
            return false;
    }
    return has_json_flag(arguments->verb);
}

const sk_verb *sk_help_find(const char *name)
{
    for (const struct help_row *row = rows; row < rows + ROW_COUNT; row++) {
        if (!strcmp(row->verb->name, name)) return row->verb;
    }
    return NULL;
}

int sk_help_refuse(const char *name)
{
    sk_suggestion meant = {.typed = name};
    for (const struct help_row *row = rows; row < rows + ROW_COUNT; row++)
        sk_suggestion_offer(&meant, sk_slice_text(row->verb->name));
    sk_suggestion_offer(&meant, sk_slice_text("help"));
    for (const struct help_row *row = rows; row < rows + ROW_COUNT; row++) {
        if (sk_text_is_among(sk_slice_text(name), row->also)) meant.best = sk_slice_text(row->verb->name);
    }
    fprintf(stderr, "skein: there is no subcommand '%s'; skein help lists them\n", name);
    if (meant.best.size)
        fprintf(stderr, "Did you mean `skein %.*s`?\n", (int)meant.best.size, (const char *)meant.best.data);
    return SK_EXIT_USAGE;
}

void sk_help_print(FILE *out, bool all)
{
    fputs("skein: uses and manages a Skein site.\n", out);
    for (const struct help_row *row = rows; row < rows + ROW_COUNT; row++) {
        if (row->heading) fprintf(out, "\n%s:\n", row->heading);
        if (all || !usual_way(row->verb)) fprintf(out, "  skein %-11s %s\n", row->verb->name, row->verb->summary);
    }
    fputs("\n"
          "  skein help NAME   explains one of them\n"
          "  skein help --all  also lists the older ways, which still work\n"
          "  skein --version\n"
          "\n"
          "Devices, links, rules, connectors, spaces and users all have the words add, list, show and remove.\n"
          "Every subcommand takes --json, times such as 90s or 2w, and series as t{room=hall} or t{room=\"hall\"}.\n"
          "Without a site yet, start with: skein playground\n"
          "\n"
          "Exit codes: 0 done, 1 failed, 64 wrong usage, 69 no node answers, 75 try again later (no leader),\n"
          "  77 no permission.\n",
          out);
}

void sk_help_print_verb(const sk_verb *verb)
{
    printf("usage: skein %s %s\n\n%s", verb->name, verb->usage, verb->help);
    if (usual_way(verb)) printf("The usual way is `%s`, which the cluster then runs by itself.\n", usual_way(verb));
    sk_actions_print_synonyms(verb);
    putchar('\n');
    for (size_t i = 0; i < verb->flag_count; i++) {
        const sk_flag *flag = &verb->flags[i];
        char left[48];
        snprintf(left, sizeof left, "%s%s%s%s%s", flag->letter ? flag->letter : "", flag->letter ? ", " : "",
                 flag->name, flag->value ? " " : "", flag->value ? flag->value : "");
        printf("  %-20s %s\n", left, flag->help);
    }
    if (!has_json_flag(verb))
        printf("  %-20s %s\n", "--json", "print the lines of its output and its exit code as JSON");
}

// ---- Completion ----

static void offer(const char *typed, sk_slice word)
{
    if (sk_text_begins(word, sk_slice_text(typed))) printf("%.*s\n", (int)word.size, (const char *)word.data);
}

static bool takes_value(const sk_verb *verb, const char *word)
{
    for (const sk_flag *flag = verb->flags; flag < verb->flags + verb->flag_count; flag++) {
        if (!strcmp(flag->name, word) || (flag->letter && !strcmp(flag->letter, word))) return flag->value != NULL;
    }
    return false;
}

// `argv` are the words between the verb and the one that is being typed.
static void complete_verb(const sk_verb *verb, int argc, char **argv, const char *typed)
{
    sk_verb_room room;
    if (verb->refine) verb = verb->refine(argc, argv, &room);
    int at = 0, words = 0;
    const char *action = "";
    for (; at < argc; at += 1 + takes_value(verb, argv[at])) {
        if (!strcmp(argv[at], "--")) return;
        if (*argv[at] != '-' && !words++) action = argv[at];
    }
    if (at > argc) return; // it is a flag's value
    sk_slice actions[SK_ACTIONS_MAX];
    if (*typed == '-') {
        for (size_t i = 0; i < verb->flag_count; i++) offer(typed, sk_slice_text(verb->flags[i].name));
        if (!has_json_flag(verb)) offer(typed, sk_slice_text("--json"));
    } else if (!words) {
        for (size_t i = 0, count = sk_actions_of(verb, actions); i < count; i++) offer(typed, actions[i]);
    } else if (words == 2 && verb->kind_at && !strcmp(action, "add")) {
        for (size_t i = 0; verb->kind_at(i); i++) offer(typed, sk_slice_text(verb->kind_at(i)));
    }
}

void sk_help_complete(int argc, char **argv)
{
    if (argc < 1) return;
    const char *typed = argv[argc - 1];
    if (argc == 1) offer(typed, sk_slice_text(*typed == '-' ? "--version" : "help"));
    if (argc == 1 || (argc == 2 && !strcmp(argv[0], "help"))) {
        for (const struct help_row *row = rows; row < rows + ROW_COUNT; row++) {
            if (!usual_way(row->verb)) offer(typed, sk_slice_text(row->verb->name));
        }
    } else if (sk_help_find(argv[0])) {
        complete_verb(sk_help_find(argv[0]), argc - 2, argv + 1, typed);
    }
}

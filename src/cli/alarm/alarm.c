// skein alarm: lists, acknowledges and shelves the alarms of all spaces, and shows their past.
#include <stdio.h>
#include <time.h>

#include "base/level.h"
#include "cli/alarm/history.h"
#include "cli/alarm/listing.h"
#include "cli/alarm/quiet.h"
#include "cli/alarm/shelve_level5.h"
#include "cli/alarm/silences.h"
#include "kit/action.h"
#include "kit/duration.h"
#include "kit/optional.h"
#include "kit/output.h"
#include "kit/spelling.h"

enum { NAME_SIZE = 512 };

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--rule", NULL, "NAME", "only this rule's, with its space's prefix; enough for a user who may see no others"},
    {"--tz", NULL, "ZONE", "quiet: of weekly times, such as Europe/Berlin (default: this machine's)"},
    {"--from", NULL, "TIME", "history: only the events of this last time, such as 7d"},
    {"--limit", NULL, "COUNT", "history: how many of the newest events (default 100)"},
    SK_FLAG_JSON,
};

static int read_all(sk_server *server, const char *rule, json_t *alarms)
{
    return sk_listing_read(server, &(sk_rule_listing){"ALARM", "rule", sk_ask_json}, rule, alarms);
}

// ---- The actions ----

static void print_alarm(const json_t *alarm, int rule_width)
{
    char id[24] = "-", since[32] = "-";
    time_t seconds = (time_t)(sk_ask_number(alarm, "since") / 1000);
    struct tm local;
    if (sk_ask_number(alarm, "id")) (void)snprintf(id, sizeof id, "%lld", sk_ask_number(alarm, "id"));
    if (seconds && localtime_r(&seconds, &local)) (void)strftime(since, sizeof since, "%b %e %H:%M", &local);
    printf("%-5s %-8s  %-12s  %-12s  %-*s  %s", id, sk_ask_text(alarm, "severity"), sk_ask_text(alarm, "state"), since,
           rule_width, sk_ask_text(alarm, "rule"), sk_ask_text(alarm, "text"));
    const char *comment = json_string_value(json_object_get(alarm, "comment"));
    seconds = (time_t)(sk_ask_number(alarm, "unknown_since") / 1000);
    if (seconds && localtime_r(&seconds, &local) && strftime(since, sizeof since, "%b %e %H:%M", &local))
        printf("; no data since %s", since);
    if (sk_ask_number(alarm, "acted"))
        printf(" (%s%s%s)", sk_ask_text(alarm, "user"), comment && *comment ? ": " : "", comment ? comment : "");
    if (json_object_get(alarm, "note")) printf(" [%s]", sk_ask_text(alarm, "note"));
    putchar('\n');
}

static void print_list(const json_t *alarms, bool as_json)
{
    size_t index, width = strlen("RULE");
    json_t *alarm;
    if (as_json) {
        sk_output_json(alarms);
        return;
    }
    json_array_foreach(alarms, index, alarm)
    {
        if (strlen(sk_ask_text(alarm, "rule")) > width) width = strlen(sk_ask_text(alarm, "rule"));
    }
    if (!json_array_size(alarms)) puts("no alarms");
    else printf("%-5s %-8s  %-12s  %-12s  %-*s  TEXT\n", "ID", "SEVERITY", "STATE", "SINCE", (int)width, "RULE");
    json_array_foreach(alarms, index, alarm) print_alarm(alarm, (int)width);
}

static int list(sk_server *server, const sk_arguments *arguments)
{
    json_t *alarms = json_array();
    int code = read_all(server, sk_cli_value(arguments, "--rule"), alarms);
    if (!code || json_array_size(alarms)) print_list(alarms, sk_output_wants_json(arguments));
    json_decref(alarms);
    return code;
}

// Each space counts for itself, so an id may name several. Returns an exit code.
static int find_rule(sk_server *server, unsigned long id, char rule[NAME_SIZE])
{
    json_t *alarms = json_array(), *alarm;
    size_t index, found = 0;
    int code = read_all(server, NULL, alarms);
    json_array_foreach(alarms, index, alarm)
    {
        if ((unsigned long)sk_ask_number(alarm, "id") != id) continue;
        (void)snprintf(rule, NAME_SIZE, "%s", sk_ask_text(alarm, "rule"));
        found++;
    }
    json_decref(alarms);
    if (code) fputs("skein alarm: name the alarm's rule with --rule\n", stderr);
    else if (found > 1)
        fprintf(stderr, "skein alarm: several spaces have an alarm %lu: name its rule with --rule\n", id);
    else if (!found) fprintf(stderr, "skein alarm: no open alarm has the id %lu\n", id);
    return code ? code : found == 1 ? 0 : SK_EXIT_FAILED;
}

static int acknowledge(sk_server *server, const sk_arguments *arguments)
{
    char found[NAME_SIZE];
    const char *rule = sk_cli_value(arguments, "--rule"), *comment = arguments->count > 2 ? arguments->list[2] : NULL;
    unsigned long id;
    if (sk_cli_number(arguments->list[1], 1, UINT32_MAX, &id))
        return sk_cli_usage(arguments->verb, "an alarm's id is a number, as `skein alarm list` shows it");
    int code = rule ? 0 : find_rule(server, id, found);
    if (code) return code;
    if (sk_server_ask(server,
                      (const char *const[]){"ALARM", "ACK", rule ? rule : found, arguments->list[1], comment, NULL}))
        return 0;
    if (sk_output_wants_json(arguments))
        printf("{\"id\": %lu, \"acknowledged\": %s}\n", id, server->reply->integer ? "true" : "false");
    else
        puts(server->reply->integer ? "acknowledged"
                                    : "nothing to do: the rule has no such alarm that is unacknowledged");
    return 0;
}

// A query's alarms are named by selectors, with quotes. Returns as sk_server_call.
static int ask_shelve(sk_server *server, const sk_arguments *arguments, const char *comment)
{
    char *const *list = arguments->list;
    bool is_query = strchr(list[2], '{') &&
                    !sk_server_ask(server, (const char *const[]){"RULE", "INFO", list[1], NULL}) &&
                    sk_slice_equal(sk_resp_field(server->reply, "type")->text, sk_slice_text("query"));
    if (!sk_server_has_level(server, SK_LEVEL_6))
        return server->code ? server->code : sk_level5_ask_shelve(server, arguments, comment, is_query);
    sk_arena arena = {0};
    const char *pattern =
        is_query ? sk_spelling_as_result(list[2], &arena) : sk_silence_subject(server, &arena, list[2]);
    if (pattern)
        (void)sk_server_ask(server, (const char *const[]){"ALARM", "SHELVE", list[1], pattern, list[3],
                                                          comment ? comment : "", "COUNT", NULL});
    sk_arena_deinit(&arena);
    return server->code;
}

static int list_shelves(sk_server *server, const sk_arguments *arguments)
{
    json_t *shelves = json_array();
    bool is_read = sk_silences_read(server, "shelf", sk_cli_value(arguments, "--rule"), shelves);
    if (is_read) sk_silences_print(server, shelves, arguments, "no shelves");
    else if (!server->code)
        fputs("skein alarm: listing shelves needs cluster level 6, all spaces, and the right to ALARM SILENCES\n",
              stderr);
    json_decref(shelves);
    return is_read || server->code ? 0 : SK_EXIT_FAILED;
}

static void report_end(const sk_server *server, const sk_arguments *arguments)
{
    bool remains = server->reply->type == SK_RESP_INTEGER && server->reply->integer;
    if (sk_output_wants_json(arguments))
        sk_output_json_line("{s:b, s:o*}", "shelved", false, "other_shelf", remains ? json_true() : NULL);
    fflush(stdout);
    if (remains)
        fputs("skein alarm: warning: this shelf has ended, but another one still silences some or all of these alarms. "
              "`skein alarm shelve` lists the shelves\n",
              stderr);
}

static int shelve(sk_server *server, const sk_arguments *arguments)
{
    char **list = arguments->list;
    const char *comment = arguments->count > 4 ? list[4] : NULL;
    bool shelves = strcmp(list[3], "0") != 0;
    if (shelves && !list[3][strspn(list[3], "0123456789")]) // the node would take it for milliseconds
        return sk_cli_usage(arguments->verb, "shelve takes " SK_DURATION_FORM);
    if (ask_shelve(server, arguments, comment)) return 0;
    if (!sk_output_wants_json(arguments))
        printf("%s%s\n", shelves ? "shelved for " : "not shelved", shelves ? list[3] : "");
    if (shelves) sk_silence_report(server, arguments, json_pack("{s:b}", "shelved", true));
    else report_end(server, arguments);
    return 0;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"list", 1, 1, list},
                                        {"ack", 2, 3, acknowledge},
                                        {"shelve", 1, 1, list_shelves},
                                        {"shelve", 4, 5, shelve},
                                        {"quiet", 1, 1, sk_alarm_quiet_list},
                                        {"quiet", 4, 5, sk_alarm_quiet_set},
                                        {"history", 1, 2, sk_alarm_history},
                                        {0}};
    return sk_action_run(arguments, actions,
                         "say list, ack ID [COMMENT], shelve RULE SERIES TIME [COMMENT], quiet RULE PATTERN TIMES "
                         "[COMMENT], or history");
}

const sk_verb sk_verb_alarm = {
    .name = "alarm",
    .usage = "list [--json] | ack ID [COMMENT] | shelve [RULE SERIES TIME [COMMENT]] | quiet [RULE PATTERN TIMES "
             "[COMMENT]] | history [PATTERN]",
    .summary = "lists, acknowledges and shelves alarms, and shows past ones",
    .help =
        "list shows the open alarms of the default space and of those with a prefix.\n"
        "ack records who has seen an alarm, and ends its reminders.\n"
        "shelve keeps alarms from being sent for a time such as 8h; 0 ends that. RULE may be '*' for all rules.\n"
        "SERIES is a series, a device's id or name, a selector such as '{place=\"cellar\"}', or '*'. Alone, it lists.\n"
        "quiet does so for what is routine, for such a time or each week; off ends that. Alone, it lists:\n"
        "  skein alarm quiet warm '*freezer*' '02:00-02:30,14:00-14:30' defrosting\n"
        "history shows past events, of all series or of those that match a pattern.\n"
        "`skein rule add` makes alarms, and `skein connector add NAME notify` sends them.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};

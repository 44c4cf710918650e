#include "cli/alarm/quiet.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/level.h"
#include "cli/alarm/listing.h"
#include "cli/alarm/silences.h"
#include "kit/duration.h"
#include "kit/optional.h"
#include "kit/output.h"
#include "kit/request.h"
#include "kit/spelling.h"

// This machine's. NULL: it has no name.
static const char *own_zone(char room[PATH_MAX])
{
    const char *name = getenv("TZ");
    if (name && *name) return name + (*name == ':');
    ssize_t size = readlink("/etc/localtime", room, PATH_MAX - 1);
    room[size > 0 ? size : 0] = 0;
    name = strstr(room, "zoneinfo/");
    return name ? name + strlen("zoneinfo/") : NULL;
}

static bool has_pattern(const json_t *rule, const char *pattern)
{
    const json_t *times = json_object_get(rule, "quiet");
    for (size_t i = 0; i < json_array_size(times); i++) {
        if (!strcmp(sk_ask_text(json_array_get(times, i), "pattern"), pattern)) return true;
    }
    return false;
}

// NULL: the rule has no pattern that differs from this one only in its quotes, or in the order of its labels.
static const char *find_spelling(const json_t *rule, const char *typed, sk_arena *arena)
{
    const json_t *times = json_object_get(rule, "quiet");
    sk_word_list copies = {.arena = arena};
    for (size_t i = 0; i < json_array_size(times); i++) {
        sk_words_add(&copies, sk_ask_text(json_array_get(times, i), "pattern"));
        if (!strcmp(sk_spelling_as_result(sk_words_last(&copies), arena), sk_spelling_as_result(typed, arena)))
            return sk_words_last(&copies);
    }
    return NULL;
}

// A pattern that the rule has already keeps its spelling, so that it can be changed or ended. Below level 6 the node takes
// no selectors, so a pattern is spelled as the rule names its alarms.
static const char *pattern_for(sk_server *server, const sk_arguments *arguments, bool takes_selectors, sk_arena *arena)
{
    char *typed = arguments->list[2];
    if (!strchr(typed, '{')) return takes_selectors ? sk_silence_subject(server, arena, typed) : typed;
    if (sk_server_ask(server, (const char *const[]){"RULE", "INFO", arguments->list[1], NULL})) return typed;
    json_t *rule = sk_rule_json(server->reply);
    const char *type = sk_ask_text(rule, "type"),
               *pattern = has_pattern(rule, typed) ? typed : find_spelling(rule, typed, arena);
    if (!pattern && !strcmp(type, "query")) pattern = sk_spelling_as_result(typed, arena);
    if (!pattern && !strcmp(type, "series") && (!takes_selectors || json_array_size(json_object_get(rule, "quiet")))) {
        const char *key = sk_spelling_as_key(arguments, typed, arena);
        if (!takes_selectors || has_pattern(rule, key)) pattern = key;
    }
    json_decref(rule);
    return pattern ? pattern : typed;
}

int sk_alarm_quiet_set(sk_server *server, const sk_arguments *arguments)
{
    char room[PATH_MAX], **list = arguments->list;
    const char *when = list[3], *zone = sk_cli_value(arguments, "--tz");
    bool is_weekly = strchr(when, ':'), ends = !strcmp(when, "0") || !strcmp(when, "off");
    if (!is_weekly && !ends && !sk_duration_read(when, 1, UINT64_MAX, &(uint64_t){0}))
        return sk_cli_usage(arguments->verb,
                            "quiet takes a time such as 8h, weekly times such as 'mon-fri 02:00-02:30', or off");
    if (is_weekly && !zone && !(zone = own_zone(room)))
        return sk_cli_usage(arguments->verb, "this machine's zone has no name: say --tz Europe/Berlin");
    bool is_level_6 = sk_server_has_level(server, SK_LEVEL_6);
    if (server->code) return 0;
    sk_arena arena = {0};
    sk_word_list words = {.arena = &arena};
    sk_words_add_each(&words, "ALARM QUIET");
    sk_words_add(&words, list[1]);
    const char *pattern = pattern_for(server, arguments, is_level_6, &arena);
    if (pattern) sk_words_add(&words, pattern);
    if (ends) sk_words_add(&words, "OFF");
    else sk_words_add_option(&words, is_weekly ? "DURING" : "FOR", when);
    sk_words_add_option(&words, "ZONE", is_weekly ? zone : NULL);
    sk_words_add_option(&words, "COMMENT", arguments->count > 4 ? list[4] : NULL);
    if (is_level_6 && !ends) sk_words_add(&words, "COUNT");
    int code = pattern ? sk_words_call(server, &words) : server->code;
    sk_arena_deinit(&arena);
    if (code) return 0;
    if (!sk_output_wants_json(arguments)) {
        if (is_weekly) printf("quiet at these times, by the clocks of %s\n", zone);
        else if (ends) puts("no longer quiet");
        else printf("quiet for %s\n", when);
    }
    sk_silence_report(server, arguments, json_pack("{s:b, s:s?}", "quiet", !ends, "zone", is_weekly ? zone : NULL));
    return 0;
}

int sk_alarm_quiet_list(sk_server *server, const sk_arguments *arguments)
{
    json_t *rules = json_array(), *all = json_array(), *rule, *quiet;
    size_t index, at;
    const char *only = sk_cli_value(arguments, "--rule");
    int code = sk_silences_read(server, "quiet", only, all)
                   ? 0
                   : sk_listing_read(server, &(sk_rule_listing){"RULE", "name", sk_rule_json}, only, rules);
    json_array_foreach(rules, index, rule)
    {
        json_array_foreach(json_object_get(rule, "quiet"), at, quiet)
        {
            json_object_set(quiet, "rule", json_object_get(rule, "name"));
            json_array_append(all, quiet);
        }
    }
    if (!code || json_array_size(all)) sk_silences_print(server, all, arguments, "no quiet times");
    json_decref(rules);
    json_decref(all);
    return code;
}

// skein rule: adds, lists, shows and removes the rules that make alarms.
#include <stdio.h>

#include "cli/alarm/listing.h"
#include "cli/alarm/silences.h"
#include "cli/rule/dropped.h"
#include "cli/rule/error_codes.h"
#include "cli/rule/options.h"
#include "cli/rule/other_spaces.h"
#include "cli/rule/replace.h"
#include "cli/rule/set.h"
#include "cli/rule/show.h"
#include "cli/rule/state_words.h"
#include "cli/rule/switch.h"
#include "kit/action.h"
#include "kit/errors.h"
#include "kit/output.h"
#include "kit/terminal.h"

enum { WORD_SIZE = 256, LOOKS_MAX = 5 };

#define FLAG_OF(flag, value, word, field, kind, help) {flag, NULL, value, help},

// A site's file has them in this order.
static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    SK_RULE_OPTIONS(FLAG_OF) //
    {"--switch", NULL, "ORDER",
     "DEVICE[/SWITCH]=WORD[,WORD[,WORD]]: its state while the rule holds, does not, and is blind"},
    {"--lost", NULL, NULL, "in place of a condition: a device is lost, or stays away"},
    SK_RULE_SOURCE_OPTIONS(FLAG_OF) //
    {"--health", NULL, NULL, "in place of a condition: a node is down or has a trouble"},
    {"--replace", NULL, NULL, "add: defines the rule anew, and drops the flags that are not repeated"},
    {"--without", NULL, "FLAGS", "set: takes these away, such as clear,say"},
    {"--all", NULL, NULL, "set: all rules that do not yet say what to do about the unknown"},
    SK_FLAG_JSON,
};

static const sk_rule_listing rule_listing = {"RULE", "name", sk_rule_json},
                             alarm_listing = {"ALARM", "rule", sk_ask_json};

// ---- add ----

// With the defaults that RULE CREATE does not have. NULL: the option is left out.
static const char *value_of(const sk_arguments *arguments, const sk_rule_option *option)
{
    const char *value = sk_cli_value(arguments, option->flag);
    if (!strcmp(option->flag, "--remind")) return !value ? "4h" : strcmp(value, "0") != 0 ? value : NULL;
    return !value && !strcmp(option->flag, "--for") && sk_cli_value(arguments, "--lost") ? "1m" : value;
}

// Returns an exit code.
static int spell(const sk_arguments *arguments, sk_word_list *words)
{
    bool lost = sk_cli_value(arguments, "--lost"), health = sk_cli_value(arguments, "--health");
    if ((arguments->count == 3) + lost + health != 1)
        return sk_cli_usage(arguments->verb, "add takes a name and one of: a condition in quotes, --lost, --health");
    if (!lost && sk_cli_value(arguments, "--kind")) return sk_cli_usage(arguments->verb, "--kind goes with --lost");
    if (sk_cli_value(arguments, "--without")) return sk_cli_usage(arguments->verb, "--without goes with set");
    sk_words_add_each(words, "RULE CREATE");
    sk_words_add(words, arguments->list[1]);
    if (lost || health) sk_words_add(words, lost ? "DEVICES" : "HEALTH");
    else sk_words_add_option(words, "WHEN", arguments->list[2]);
    for (const sk_rule_option *option = sk_rule_options; option->flag; option++) {
        int refusal = sk_rule_option_check(arguments, option);
        if (refusal) return refusal;
        sk_rule_option_spell(words, option, value_of(arguments, option));
    }
    return 0;
}

// Returns an exit code.
static int create(sk_server *server, const sk_arguments *arguments, const sk_word_list *words)
{
    if (sk_cli_value(arguments, "--replace")) return sk_rule_replace(server, words);
    if (!sk_words_call(server, words) || !sk_server_failed_with(server, SK_ERROR_RULE_EXISTS)) return server->code;
    (void)snprintf(server->problem, sizeof server->problem,
                   "another rule is called %s: choose another name, or say --replace", arguments->list[1]);
    return server->code;
}

static bool has_looked(const json_t *rule)
{
    if (!strcmp(sk_ask_text(rule, "type"), "query"))
        return json_object_get(rule, "remarks") || sk_ask_number(rule, "unknown");
    return strcmp(sk_ask_text(rule, "type"), "series") != 0 || sk_ask_number(rule, "series") ||
           !strcmp(sk_ask_text(rule, "state"), "unmatched");
}

// A rule whose selector has a typing error could never fire. Said again, the request changes nothing, but lets the leader
// look for the rule's series before we ask. That can take it several turns.
static json_t *read_added(sk_server *server, const sk_word_list *words, const char *name)
{
    for (int look = 1;; look++) {
        (void)sk_words_call(server, words);
        json_t *rule = sk_rule_read_with_remarks(server, name);
        if (look == LOOKS_MAX || has_looked(rule)) return rule;
        json_decref(rule);
    }
}

// True also if the node does not tell.
static bool has_other_spaces(sk_server *server)
{
    bool found = sk_server_ask(server, (const char *const[]){"SPACE", "LIST", NULL}) != 0;
    for (size_t i = 0; !found && i < server->reply->count; i++)
        found = sk_resp_field(&server->reply->items[i], "prefix")->text.size > 0;
    server->code = 0;
    return found;
}

static void warn_if_unmatched(sk_server *server, const json_t *rule)
{
    if (strcmp(sk_ask_text(rule, "state"), "unmatched") != 0) return;
    if (!strcmp(sk_ask_text(rule, "type"), "query"))
        fputs(
            "skein rule: it cannot fire yet, since a selector matches no series or the two sides' labels never match; "
            "try each part with `skein series query`\n",
            stderr);
    else if (!has_other_spaces(server))
        fputs("skein rule: no series matches it yet. It will watch those that come. If one should be there already, "
              "look for its name with `skein series list`\n",
              stderr);
    else
        fputs("skein rule: no series of its space matches it yet; try the selector with `skein series query`. For "
              "those of another space, begin the rule's name with that space's prefix, or add --every 10s\n",
              stderr);
}

static void print_added(sk_server *server, const json_t *rule, const char *name, bool was_there)
{
    printf("%s the rule %s", was_there ? "replaced" : "added", name);
    if (sk_ask_number(rule, "series")) printf(", which watches %lld series", sk_ask_number(rule, "series"));
    putchar('\n');
    if (json_string_length(json_object_get(rule, "dropped")))
        printf("dropped: %s\nTo change only what you name, use skein rule set.\n", sk_ask_text(rule, "dropped"));
    warn_if_unmatched(server, rule);
}

// NULL if the rule is the site's, or that of the user `default`, as all are on a site without users.
static const char *named_user(const json_t *rule)
{
    const char *user = json_string_value(json_object_get(rule, "user"));
    return user && strcmp(user, "default") != 0 ? user : NULL;
}

// Adding a rule again gives it to the caller, even with the same words.
static void warn_of_new_user(const json_t *rule, const sk_resp_value *before)
{
    char old[WORD_SIZE];
    const char *user = named_user(rule);
    sk_terminal_copy(old, sizeof old, sk_resp_field(before, "user")->text);
    if (!before->count || !user || !strcmp(user, old)) return;
    fprintf(stderr,
            "skein rule: it had the rights of %s%s. Now it watches only what the user %s may read, and stops if that "
            "user is removed\n",
            *old ? "the user " : "the site", old, user);
}

static bool lacks_receiver(sk_server *server, const char *prefix)
{
    if (sk_server_ask(server, (const char *const[]){"CONNECTOR", "LIST", NULL})) return false;
    for (size_t i = 0; i < server->reply->count; i++) {
        if (sk_slice_equal(sk_resp_field(&server->reply->items[i], "notify-prefix")->text, sk_slice_text(prefix)))
            return false;
    }
    return true;
}

// A receiver hears of one space, which is easily taken for the whole site.
static void warn_of_space(sk_server *server, const char *name)
{
    char space[WORD_SIZE], prefix[WORD_SIZE];
    if (sk_server_ask(server, (const char *const[]){"SPACE", "ROUTE", name, NULL})) return;
    sk_terminal_copy(space, sizeof space, sk_resp_field(server->reply, "space")->text);
    if (sk_server_ask(server, (const char *const[]){"SPACE", "INFO", space, NULL})) return;
    sk_terminal_copy(prefix, sizeof prefix, sk_resp_field(server->reply, "prefix")->text);
    if (*prefix && lacks_receiver(server, prefix))
        fprintf(stderr,
                "skein rule: no receiver hears of the space %s yet: skein connector add NAME notify --stream %salarms "
                "...\n",
                space, prefix);
}

static int add(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_word_list words = {.arena = &arena};
    int code = spell(arguments, &words);
    if (!code) code = sk_rule_switch_spell(server, arguments, &words);
    sk_resp_value before = {0};
    if (!code) before = sk_rule_copy_info(server, &arena, arguments->list[1]);
    if (!code) code = server->code ? server->code : create(server, arguments, &words);
    json_t *rule = code ? NULL : read_added(server, &words, arguments->list[1]);
    bool replaces = before.count && sk_cli_value(arguments, "--replace");
    if (rule) warn_of_new_user(rule, &before);
    const char *dropped = rule && replaces ? sk_rule_dropped(server, arguments, &arena, &before) : NULL;
    if (dropped) json_object_set_new(rule, "dropped", json_string(dropped));
    sk_arena_deinit(&arena);
    if (rule && sk_output_wants_json(arguments)) sk_output_json(rule);
    if (!code && !sk_output_wants_json(arguments)) {
        print_added(server, rule, arguments->list[1], replaces);
        sk_rule_warn_of_remarks(rule, arguments->list[1]);
        sk_rule_warn_of_other_spaces(server, rule, arguments->list[1]);
        sk_rule_warn_of_state_words(server, rule);
        sk_rule_advise_valid_range(rule);
        sk_rule_switch_remark(server, rule);
        warn_of_space(server, arguments->list[1]);
        server->code = 0; // the user may lack the rights for these remarks
    }
    json_decref(rule);
    return code;
}

// ---- The other actions ----

// One rule's alarms may fill the listing of a space, and hide those of the others.
static int read_alarms(sk_server *server, const json_t *rules, json_t *alarms)
{
    int code = sk_listing_read(server, &alarm_listing, NULL, alarms);
    if (code || json_array_size(alarms) < SK_SPACE_LISTED_MAX) return code;
    json_array_clear(alarms);
    for (size_t i = 0; !code && i < json_array_size(rules); i++)
        code = sk_listing_read(server, &alarm_listing, sk_ask_text(json_array_get(rules, i), "name"), alarms);
    return code;
}

static int list(sk_server *server, const sk_arguments *arguments)
{
    json_t *rules = json_array(), *alarms = json_array();
    bool wants_json = sk_output_wants_json(arguments);
    int code = sk_listing_read(server, &rule_listing, NULL, rules);
    if (!wants_json && (!code || json_array_size(rules))) {
        int failed = read_alarms(server, rules, alarms);
        if (failed) code = failed;
    }
    if (wants_json && (!code || json_array_size(rules))) sk_output_json(rules);
    else if (!code || json_array_size(rules)) sk_rule_print_list(rules, alarms);
    json_decref(rules);
    json_decref(alarms);
    return code;
}

static int show(sk_server *server, const sk_arguments *arguments)
{
    json_t *rule = sk_rule_read_with_remarks(server, arguments->list[1]);
    if (!rule) return 0;
    json_t *alarms = json_array();
    int code =
        sk_output_wants_json(arguments) ? 0 : sk_listing_read(server, &alarm_listing, arguments->list[1], alarms);
    if (sk_output_wants_json(arguments)) sk_output_json(rule);
    else sk_rule_print(server, rule, alarms);
    if (!sk_output_wants_json(arguments)) sk_silences_print_of_rule(server, rule, arguments->list[1]);
    if (!sk_output_wants_json(arguments)) sk_rule_warn_of_other_spaces(server, rule, arguments->list[1]);
    if (!sk_output_wants_json(arguments)) sk_rule_warn_of_state_words(server, rule);
    json_decref(rule);
    json_decref(alarms);
    return code;
}

static int set(sk_server *server, const sk_arguments *arguments)
{
    int code = sk_rule_set(server, arguments);
    if (code || server->code || arguments->count < 2 || sk_output_wants_json(arguments)) return code;
    sk_arena arena = {0};
    sk_word_list again = {.arena = &arena};
    sk_words_add_each(&again, "RULE ALTER");
    sk_words_add(&again, arguments->list[1]);
    bool has_condition = arguments->count == 3;
    if (has_condition) sk_words_add_option(&again, "WHEN", arguments->list[2]);
    json_t *rule = has_condition ? read_added(server, &again, arguments->list[1])
                                 : sk_rule_read_with_remarks(server, arguments->list[1]);
    sk_rule_warn_of_remarks(rule, arguments->list[1]);
    if (has_condition) {
        warn_if_unmatched(server, rule);
        if (named_user(rule))
            fprintf(stderr, "skein rule: it watches only what the user %s may read\n", named_user(rule));
        sk_rule_warn_of_other_spaces(server, rule, arguments->list[1]);
        sk_rule_warn_of_state_words(server, rule);
    }
    json_decref(rule);
    sk_arena_deinit(&arena);
    return server->code = 0; // the user may lack the right for this remark
}

static int remove_rule(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_resp_value before = sk_rule_switch_before(server, &arena, arguments->list[1]);
    if (!server->code && !sk_server_ask(server, (const char *const[]){"RULE", "DROP", arguments->list[1], NULL}))
        sk_rule_switch_after(server, &arena, arguments->list[1], &before);
    sk_arena_deinit(&arena);
    if (server->code) return 0;
    json_t *removed = json_pack("{s:s?, s:b}", "name", arguments->list[1], "removed", true);
    if (sk_output_wants_json(arguments)) sk_output_json(removed);
    else printf("removed the rule %s\n", arguments->list[1]);
    json_decref(removed);
    return 0;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"add", 2, 3, add}, {"list", 1, 1, list},          {"show", 2, 2, show},
                                        {"set", 1, 3, set}, {"remove", 2, 2, remove_rule}, {0}};
    return sk_action_run(arguments, actions,
                         "say add NAME 'CONDITION' (in quotes), list, show NAME, set NAME or remove NAME");
}

const sk_verb sk_verb_rule = {
    .name = "rule",
    .usage = "add NAME 'CONDITION' [--for TIME] ... | list | show NAME | set NAME ['CONDITION'] ... | remove NAME",
    .summary = "adds, lists and removes the rules that make alarms",
    .help = "A condition is PromQL, and each series that it gives is an alarm:\n\n"
            "  skein rule add warm 'temperature{device=\"freezer\"} > -15' --for 5m --valid -60,60\n"
            "  skein rule add fridge 'temperature < 2 or temperature > 8'\n"
            "  skein rule add cold 'setpoint - temperature > 3' --for 30m\n"
            "  skein rule add cool 'temperature > 28' --clear 26 --switch fan=on,off\n"
            "  skein rule add quiet temperature --silent 10m\n"
            "  skein rule add lost-devices --lost\n"
            "  skein rule add health --health\n"
            "  skein rule set warm --severity critical\n\n"
            "A condition on present values is judged at each reading, and one with a window every ten seconds.\n"
            "A rule also makes an alarm when it cannot know: its sensor is silent or sends null, or nothing matches.\n"
            "`skein alarm list` shows the alarms, and `skein connector add NAME notify` sends them.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};

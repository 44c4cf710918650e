#include "cli/rule/set.h"

#include <stdio.h>

#include "base/words.h"
#include "cli/alarm/listing.h"
#include "cli/rule/dropped.h"
#include "cli/rule/options.h"
#include "cli/rule/show.h"
#include "cli/rule/switch.h"
#include "kit/output.h"

enum { NAME_AT = 2, OPTIONS_AT = 3 };

// Returns an exit code.
static int spell_removals(const sk_arguments *arguments, sk_word_list *words)
{
    const char *list = sk_cli_value(arguments, "--without");
    for (sk_slice rest = sk_slice_text(list ? list : ""), name; rest.size && sk_text_next(&rest, ',', &name);) {
        const sk_rule_option *option = sk_rule_options;
        while (option->flag && !sk_slice_equal(name, sk_slice_text(option->flag + strlen("--")))) option++;
        if (option->flag && option->kind == SK_OPTION_TIME_OR_OFF)
            return sk_cli_usage(arguments->verb, "to make no alarms for the unknown, say --unknown off");
        if (option->flag) sk_words_add_option(words, "UNSET", option->word);
        else if (sk_slice_equal(name, sk_slice_text("switch")))
            sk_words_add_each(
                words, "UNSET DESIRE UNSET SAFE UNSET KEEP UNSET REFRESH UNSET LEAST UNSET SWITCHONLY UNSET UNTILACK");
        else return sk_cli_usage(arguments->verb, "--without takes flags without their dashes, such as clear,say");
    }
    return 0;
}

// Returns an exit code.
static int spell(sk_server *server, const sk_arguments *arguments, sk_word_list *words)
{
    bool lost = sk_cli_value(arguments, "--lost"), health = sk_cli_value(arguments, "--health");
    if ((arguments->count == 3) + lost + health > 1)
        return sk_cli_usage(arguments->verb, "a rule has one of: a condition in quotes, --lost, --health");
    if (arguments->count == 3) sk_words_add_option(words, "WHEN", arguments->list[2]);
    if (lost || health) sk_words_add(words, lost ? "DEVICES" : "HEALTH");
    if (spell_removals(arguments, words)) return SK_EXIT_USAGE;
    for (const sk_rule_option *option = sk_rule_options; option->flag; option++) {
        const char *value = sk_cli_value(arguments, option->flag);
        if (sk_rule_option_check(arguments, option)) return SK_EXIT_USAGE;
        if (value && !strcmp(option->flag, "--remind") && !strcmp(value, "0")) sk_words_add_each(words, "UNSET REMIND");
        else sk_rule_option_spell(words, option, value);
    }
    if (sk_cli_value(arguments, "--switch")) sk_words_add_each(words, "UNSET SAFE");
    return sk_rule_switch_spell(server, arguments, words);
}

// Appends the names of the rules that could have the option UNKNOWN, but lack it. Returns an exit code.
static int find_rules_without_unknown(sk_server *server, json_t *names)
{
    json_t *rules = json_array(), *rule;
    size_t index;
    int code = sk_listing_read(server, &(sk_rule_listing){"RULE", "name", sk_rule_json}, NULL, rules);
    json_array_foreach(rules, index, rule)
    {
        if (sk_rule_lacks_unknown(rule)) json_array_append(names, json_object_get(rule, "name"));
    }
    json_decref(rules);
    return code;
}

static bool sets_only_unknown(const sk_word_list *words)
{
    return words->count == OPTIONS_AT + 2 && !strcmp(words->list[OPTIONS_AT], "UNKNOWN");
}

static void alter(sk_server *server, sk_word_list *words, const char *name)
{
    sk_word_list kept = {.arena = words->arena};
    sk_words_add(&kept, name);
    words->list[NAME_AT] = sk_words_last(&kept);
    sk_resp_value info = sk_rule_copy_info(server, words->arena, name);
    if (server->code) return;
    bool is_below_level_6 = info.count && sk_resp_field(&info, "keep")->type != SK_RESP_INTEGER;
    sk_resp_value before = sk_rule_switch_before(server, words->arena, name);
    if (server->code) return;
    if (!sk_words_call(server, words)) sk_rule_switch_after(server, words->arena, name, &before);
    else if (!sets_only_unknown(words) && is_below_level_6)
        fputs("skein rule: until the site is upgraded, add the rule again with all its flags and --replace\n", stderr);
}

// Returns an exit code.
static int alter_all(sk_server *server, const sk_arguments *arguments, sk_word_list *words)
{
    bool takes_all = sk_cli_value(arguments, "--all");
    if (takes_all ? arguments->count > 1 || !sets_only_unknown(words)
                  : arguments->count == 1 || words->count == OPTIONS_AT)
        return sk_cli_usage(arguments->verb,
                            "set takes a rule's name and a condition or flags, or --all and --unknown");
    json_t *names = takes_all ? json_array() : json_pack("[s]", arguments->list[1]), *name;
    size_t index;
    int code = takes_all ? find_rules_without_unknown(server, names) : 0;
    json_array_foreach(names, index, name)
    {
        alter(server, words, json_string_value(name));
        if (server->code) break;
        if (!sk_output_wants_json(arguments)) printf("changed the rule %s\n", json_string_value(name));
    }
    if (!server->code && sk_output_wants_json(arguments)) sk_output_json_line("{s:O}", "changed", names);
    else if (!code && !json_array_size(names)) puts("nothing to do: all rules have this setting");
    json_decref(names);
    return code;
}

int sk_rule_set(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_word_list words = {.arena = &arena};
    sk_words_add_each(&words, "RULE ALTER NAME");
    int code = spell(server, arguments, &words);
    if (!code) code = alter_all(server, arguments, &words);
    sk_arena_deinit(&arena);
    return code;
}

// RULE INFO, LIST and HELP (docs/programming/rules.md). The other subcommands run at the leader: see site/rules/step.
#include "base/words.h"
#include "redis/arguments.h"
#include "resp/pairs.h"
#include "site/registry/state/record.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/concerns.h"
#include "site/rules/state/help_level5.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/outbox_counts.h"
#include "site/rules/state/remarks.h"
#include "site/rules/state/room.h"
#include "site/rules/state/silence.h"
#include "site/rules/state/unknown.h"
#include "site/series/format/text.h"
#include "redis/table.h"

enum { ALARMS_LISTED = 1000, INFO_PAIRS = 44 };
enum { DEFAULT_USER_MAX = 2 }; // it has two ids, without a login and with one (acl/user.h)

static void reply_text(sk_reply *reply, const char *name, sk_slice text)
{
    sk_reply_text(reply, name);
    if (text.size) sk_reply_bulk(reply, text);
    else sk_reply_null(reply);
}

static void reply_limit(sk_reply *reply, const char *name, bool given, double limit)
{
    char text[SK_SAMPLE_TEXT_MAX];
    reply_text(reply, name, sk_slice_make(text, given ? sk_sample_format(text, limit) : 0));
}

static void reply_source(sk_reply *reply, const sk_rule *rule)
{
    static const char *const types[] = {"series", "devices", "external", "query", "health"};
    sk_slice conditions[SK_MATCHERS_MAX], source = rule->texts[SK_RULE_SOURCE];
    reply_text(reply, "type", sk_slice_text(rule->of_stream ? "stream" : types[rule->watches]));
    sk_reply_text(reply, "source");
    if (!sk_rule_is_of_series(rule)) {
        sk_reply_bulk(reply, source);
        return;
    }
    size_t count = source.size ? sk_command_peek(source, conditions, SK_MATCHERS_MAX) : 0;
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count; i++) sk_reply_bulk(reply, conditions[i]);
}

// A query has no field `outside`, so the two values of a band are both here, with a comma between them.
static void reply_clear_of_query(sk_reply *reply, const sk_rule *rule)
{
    char text[2 * SK_SAMPLE_TEXT_MAX];
    size_t size = rule->clears_query == 2 ? sk_sample_format(text, rule->low_clear) : 0;
    if (size) text[size++] = ',';
    reply_text(reply, "clear", sk_slice_make(text, size + sk_sample_format(text + size, rule->clear)));
}

static void reply_definition(sk_reply *reply, const sk_rule *rule)
{
    bool aggregates = rule->window_ms && !rule->of_change && rule->threshold != SK_RULE_STILL;
    reply_source(reply, rule);
    sk_pair_integer(reply, "window", rule->window_ms);
    sk_pair_integer(reply, "every", rule->every_ms);
    sk_pair_integer(reply, "late", rule->late_ms);
    sk_pair_integer(reply, "idle", rule->idle_ms);
    reply_text(reply, "aggregation", sk_slice_text(aggregates ? sk_aggregator_name(rule->aggregator) : ""));
    reply_limit(reply, "above", rule->threshold == SK_RULE_ABOVE, rule->limit);
    reply_limit(reply, "below", rule->threshold == SK_RULE_BELOW, rule->limit);
    if (rule->clears_query) reply_clear_of_query(reply, rule);
    else reply_limit(reply, "clear", rule->threshold == SK_RULE_ABOVE || rule->threshold == SK_RULE_BELOW, rule->clear);
    reply_text(reply, "to", rule->texts[SK_RULE_TO]);
    sk_pair_integer(reply, "maxlen", rule->length_max);
    reply_text(reply, "call", rule->texts[SK_RULE_CALL]);
    reply_text(reply, "publish", rule->texts[SK_RULE_TOPIC]);
    sk_reply_text(reply, "desire");
    sk_reply_array(reply, rule->texts[SK_RULE_DEVICE].size ? 3 : 0);
    for (size_t i = SK_RULE_DEVICE; rule->texts[SK_RULE_DEVICE].size && i <= SK_RULE_PATCH_RESOLVED; i++)
        sk_reply_bulk(reply, rule->texts[i]);
}

static void reply_alarm_options(sk_reply *reply, const sk_rule *rule)
{
    const double band[] = {rule->low, rule->limit, rule->low_clear, rule->clear};
    size_t count = rule->threshold == SK_RULE_OUTSIDE ? sizeof band / sizeof *band : 0;
    char text[SK_SAMPLE_TEXT_MAX];
    reply_text(reply, "severity", sk_slice_text(rule->severity ? sk_rule_severity_name(rule->severity) : ""));
    sk_pair_integer(reply, "for", rule->for_ms);
    sk_pair_integer(reply, "remind", rule->remind_ms);
    reply_text(reply, "say", rule->say);
    reply_text(reply, "when", rule->when);
    sk_pair_integer(reply, "change", rule->of_change ? rule->window_ms : 0);
    sk_pair_integer(reply, "still", rule->threshold == SK_RULE_STILL ? rule->window_ms : 0);
    sk_reply_text(reply, "outside");
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count; i++) sk_reply_bulk(reply, sk_slice_make(text, sk_sample_format(text, band[i])));
}

static void reply_alarms(sk_command_call *call, const char *name, const char *list, const sk_rule_row *group)
{
    uint64_t count = sk_rule_row_count(call->keyspace, group), listed = count < ALARMS_LISTED ? count : ALARMS_LISTED;
    sk_pair_integer(&call->reply, name, count);
    sk_reply_text(&call->reply, list);
    sk_reply_array(&call->reply, (size_t)listed);
    sk_slice key;
    for (uint64_t i = 0; i < listed && sk_rule_row_at(call->keyspace, group, i, &key, &(sk_value){0}); i++)
        sk_reply_bulk(&call->reply, key);
    call->steps += (size_t)listed;
}

static void reply_quiet_times(sk_command_call *call, const sk_rule *rule)
{
    sk_reply *reply = &call->reply;
    size_t begin = reply->out->size, count = 0;
    sk_silence quiet;
    for (uint64_t i = 0; sk_silence_at(call->keyspace, rule->id, SK_SILENCE_QUIET, i, &quiet); i++) {
        if (sk_silence_is_over(&quiet, call->context->clock_ms)) continue;
        sk_reply_map(reply, SK_SILENCE_PAIRS);
        sk_silence_reply_pairs(reply, &quiet, call->context->wall_offset_ms);
        count++;
    }
    sk_reply_insert_head(reply, begin, sk_reply_array, count);
}

static void reply_level_5(sk_command_call *call, const sk_rule *rule)
{
    sk_reply *reply = &call->reply;
    const double range[] = {rule->valid_low, rule->valid_high};
    char text[SK_SAMPLE_TEXT_MAX];
    sk_reply_text(reply, "unknown_after");
    if (rule->unknown) sk_reply_integer(reply, (int64_t)rule->unknown_ms);
    else sk_reply_null(reply);
    sk_pair_integer(reply, "unknown", sk_rule_row_count(call->keyspace, SK_RULE_ROW(UNKNOWN, .id = rule->id)));
    sk_pair_integer(reply, "alarms",
                    sk_alarm_count(call->keyspace, rule, SK_ALARM_FIRING) +
                        sk_alarm_count(call->keyspace, rule, SK_ALARM_SEEN));
    sk_reply_text(reply, "valid");
    sk_reply_array(reply, rule->has_range ? 2 : 0);
    for (size_t i = 0; rule->has_range && i < 2; i++)
        sk_reply_bulk(reply, sk_slice_make(text, sk_sample_format(text, range[i])));
    sk_reply_text(reply, "quiet");
    reply_quiet_times(call, rule);
}

static const char *state_of(const sk_keyspace *keyspace, const sk_rule *rule)
{
    if (rule->paused) return "paused";
    if (sk_rule_is_failing(keyspace, rule)) return "failing";
    if (rule->watches == SK_RULE_QUERY &&
        sk_rule_row_exists(keyspace, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = SK_SUBJECT_RULE)))
        return "unmatched";
    if (sk_rule_row_exists(keyspace, SK_RULE_ROW(UNSEEN, .id = rule->id, .name = SK_SUBJECT_RULE))) return "unmatched";
    bool searches = sk_rule_row_get(keyspace, SK_RULE_ROW(SCAN, .id = rule->id), &(sk_value){0});
    bool has_input =
        !sk_rule_is_of_series(rule) || searches || sk_rule_row_count(keyspace, SK_RULE_ROW(TRACK, .id = rule->id));
    return has_input ? "running" : "unmatched";
}

// Empty for the site. A rule from below level 6 learns the name at its next step (site/rules/step/rights.h).
static sk_slice user_of(const sk_keyspace *keyspace, const sk_rule *rule)
{
    sk_value name;
    if (!rule->user) return (sk_slice){0};
    if (rule->user <= DEFAULT_USER_MAX) return sk_slice_text("default");
    bool is_known = sk_rule_row_get(keyspace, SK_RULE_ROW(USER, .id = rule->id), &name) && name.meta == rule->user;
    return is_known ? name.bytes : sk_slice_text("?");
}

// The caller adds `more` pairs.
static void reply_info(sk_command_call *call, const sk_rule *rule, size_t more)
{
    static const char *const counts[SK_RULE_COUNTS] = {"inputs", "events", "failed", "late_samples", "lost"};
    const sk_keyspace *keyspace = call->keyspace;
    sk_reply *reply = &call->reply;
    bool has_extras = call->context->level >= SK_LEVEL_6;
    sk_reply_map(reply, INFO_PAIRS + more + (has_extras ? sk_rule_extras_count() + 2 : 0));
    reply_text(reply, "name", rule->name);
    reply_text(reply, "state", sk_slice_text(state_of(keyspace, rule)));
    reply_definition(reply, rule);
    sk_pair_integer(reply, "series", sk_rule_row_count(keyspace, SK_RULE_ROW(TRACK, .id = rule->id)));
    reply_alarms(call, "firing", "firing_series", SK_RULE_ROW(FIRING, .id = rule->id));
    reply_alarms(call, "absent", "absent_series", SK_RULE_ROW(ABSENT, .id = rule->id));
    sk_pair_integer(reply, "waiting", sk_rule_waiting(keyspace, rule));
    sk_pair_integer(reply, "outbox", sk_outbox_effects(keyspace));
    for (enum sk_rule_count i = 0; i < SK_RULE_COUNTS; i++)
        sk_pair_integer(reply, counts[i], sk_rule_count(keyspace, rule->name, i));
    sk_value error;
    (void)sk_rule_row_get(keyspace, SK_RULE_ROW(ERROR, .name = rule->name), &error);
    if (!error.meta && sk_rule_is_short(keyspace, rule)) error.bytes = sk_slice_text("OOM the rule " SK_RULE_IS_SHORT);
    reply_text(reply, "error", error.bytes);
    reply_text(reply, "keys", rule->keys);
    reply_alarm_options(reply, rule);
    reply_level_5(call, rule);
    if (!has_extras) return;
    sk_rule_extras_reply(&rule->extras, reply);
    sk_reply_text(reply, "remarks");
    sk_rule_reply_remarks(reply, keyspace, rule, rule->user <= DEFAULT_USER_MAX);
    reply_text(reply, "user", user_of(keyspace, rule));
}

void sk_run_rule_info(sk_command_call *call)
{
    sk_rule rule;
    if (sk_rule_get(call->keyspace, call->argv[2], &rule)) reply_info(call, &rule, 0);
    else sk_reply_errorf(&call->reply, "ERR there is no rule '%.*s'", SK_QUOTED(call->argv[2]));
}

static uint64_t count_sensors(sk_command_call *call, const sk_rule *rule, sk_slice device)
{
    bool is_any = sk_slice_equal(device, sk_slice_text("*"));
    if (!is_any && !sk_device_is_word(device)) return 0;
    return sk_rule_count_sensors(call->keyspace, rule, is_any ? (sk_slice){0} : device, &call->steps);
}

// RULE LIST [prefix [OF key | DEVICE id]]
void sk_run_rule_list(sk_command_call *call)
{
    // With OF key, only the rules that judge each sample of that series. An entry must reply as an older replica does.
    bool is_of_series = call->argc == 5 && sk_call_is(call, 3, "of") && !sk_answers_as_level_5(call);
    // DEVICE tells of series that a rule's user may not read, so it is only for those who may list the whole space.
    bool is_of_device =
        call->argc == 5 && !call->argv[2].size && sk_call_is(call, 3, "device") && !sk_answers_as_level_5(call);
    if (call->argc > 3 && !is_of_series && !is_of_device && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    size_t begin = call->reply.out->size, count = 0;
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(call->keyspace, i, &rule); i++) {
        if (call->argc > 2 && !sk_text_begins(rule.name, call->argv[2])) continue;
        if (is_of_series && !sk_rule_judges(call->keyspace, &rule, call->argv[4])) continue;
        uint64_t sensors = is_of_device ? count_sensors(call, &rule, call->argv[4]) : 0;
        if (is_of_device && !sensors) continue;
        reply_info(call, &rule, is_of_device);
        if (is_of_device) sk_pair_integer(&call->reply, "sensors", sensors);
        count++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
}

void sk_run_rule_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "RULE <subcommand> [<arg> ...]. Subcommands are:",
        "CREATE <name> SERIES FILTER <condition> ... [WINDOW <ms> AGGREGATION <type> [EVERY <ms>]] [LATE <ms>]",
        "       [IDLE <ms>] [ABOVE|BELOW <value> [CLEAR <value>]] [TO <key>] [MAXLEN <count>] [CALL <function>]",
        "       [PUBLISH <topic>] [DESIRE <device> <patch when firing> <patch when resolved>] [KEYS <pattern>]",
        "       [OUTSIDE <low> <high> [CLEAR <low> <high>]] [CHANGE <time>] [STILL <time>]",
        "       [SEVERITY info|warning|critical] [FOR <time>] [REMIND <time>] [SAY <text>]",
        "       [UNKNOWN <time>|OFF] [VALID <low> <high>] [REPLACE]",
        "    Makes events of windows, thresholds and silence. With SEVERITY they are alarms: see ALARM HELP.",
        "CREATE <name> WHEN <query> [EVERY <time>] [SEVERITY ...]",
        "    Makes an alarm of each series that the PromQL query gives. A plain comparison takes the options above.",
        "CREATE <name> DEVICES [KIND <kind>] [SEVERITY ...]",
        "CREATE <name> HEALTH [SEVERITY ...]",
        "CREATE <name> EXTERNAL [SEVERITY ...]",
        "    Makes alarms of lost devices, of the nodes' troubles, or of what ALARM SET reports.",
        "CREATE <name> STREAM <key> CALL <function>",
        "    Calls the function once for each new entry.",
        "INFO <name>",
        "    Returns its definition, its alarms, its counts and its last error.",
        "LIST [<prefix>]",
        "    The same for all rules of one space.",
        "ALTER <name> [WHEN <query>] [<option of CREATE> ...] [UNSET <option> ...]",
        "    Changes what is named, and keeps the rest.",
        "RETIRE <series>",
        "    All rules pass that series by, until its next sample.",
        "PAUSE <name>",
        "RESUME <name>",
        "    Its input waits in between.",
        "TEST <name> <from> <to>",
        "    Returns what it would make of stored data, and changes nothing.",
        "DROP <name>",
        "UNDO <name> <deletion>",
        "    Brings a dropped rule back: see TRASH LIST.",
        "TRASH <name> [FORGET <deletion>]",
        "    Puts a copy into the trash, as DROP does, or forgets one.",
    };
    if (sk_answers_as_level_5(call)) sk_level5_rule_help(call);
    else sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}

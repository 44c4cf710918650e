// ALARM LIST, SILENCES and HELP (docs/manual/alarms.md). The other subcommands run at the leader: see site/rules/step.
#include <math.h>
#include "base/numbers.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "resp/pairs.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/alarm_times.h"
#include "site/rules/state/help_level5.h"
#include "site/rules/state/silence.h"
#include "site/series/format/text.h"

enum { LISTED_MAX = 1000, ALARM_PAIRS = 15 };

static void reply_alarm(sk_command_call *call, const sk_rule *rule, const sk_alarm *alarm, enum sk_alarm_state state)
{
    sk_reply *reply = &call->reply;
    char value[SK_SAMPLE_TEXT_MAX];
    int64_t until = (int64_t)alarm->shelved_until + call->context->wall_offset_ms;
    const char *note = sk_alarm_time_note(call->keyspace, alarm->since);
    sk_reply_map(reply, ALARM_PAIRS + (note ? 1u : 0u));
    sk_pair_integer(reply, "id", alarm->id);
    sk_pair_bytes(reply, "rule", rule->name);
    sk_pair_bytes(reply, "series", sk_buffer_slice(&alarm->subject));
    sk_pair_text(reply, "severity", sk_rule_severity_name(sk_alarm_severity(rule, sk_buffer_slice(&alarm->subject))));
    sk_pair_text(reply, "state", sk_alarm_state_name(state));
    sk_pair_integer(reply, "active", alarm->flags & SK_ALARM_ACTIVE);
    sk_pair_integer(reply, "since", alarm->since);
    sk_pair_bytes(reply, "text", sk_buffer_slice(&alarm->text));
    sk_pair_bytes(reply, "value", sk_slice_make(value, sk_sample_format(value, alarm->value)));
    sk_pair_integer(reply, "reminders", alarm->reminders);
    sk_pair_bytes(reply, "user", sk_buffer_slice(&alarm->user));
    sk_pair_bytes(reply, "comment", sk_buffer_slice(&alarm->comment));
    sk_pair_integer(reply, "acted", alarm->acted);
    sk_pair_integer(reply, "shelved_until", alarm->shelved_until && until > 0 ? (uint64_t)until : 0);
    bool can_be_unseen = alarm->cause == SK_ALARM_VALUE && (alarm->flags & SK_ALARM_ACTIVE);
    sk_pair_integer(reply, "unknown_since",
                    can_be_unseen ? sk_alarm_unknown_since(call->keyspace, rule->id, sk_buffer_slice(&alarm->subject))
                                  : 0);
    if (note) sk_pair_text(reply, "note", note);
}

// A rule without SEVERITY only knows which of its series are firing or absent.
static bool plain_at(const sk_keyspace *keyspace, const sk_rule *rule, uint64_t index, sk_alarm *out)
{
    uint64_t firing = sk_rule_row_count(keyspace, SK_RULE_ROW(FIRING, .id = rule->id));
    sk_rule_row group = {.kind = index < firing ? SK_RULE_ROW_FIRING : SK_RULE_ROW_ABSENT, .id = rule->id};
    sk_slice key;
    *out = (sk_alarm){.flags = SK_ALARM_ACTIVE, .value = NAN};
    if (!sk_rule_row_at(keyspace, &group, index < firing ? index : index - firing, &key, &(sk_value){0})) return false;
    sk_buffer_set(&out->subject, key);
    sk_buffer_append(&out->text, key.data, (size_t)sk_min(key.size, SK_ALARM_TEXT_MAX));
    sk_buffer_append_text(&out->text, index < firing ? " is beyond its limit" : " is silent");
    return true;
}

static size_t reply_alarms(sk_command_call *call, const sk_rule *rule, enum sk_alarm_state state, uint64_t *skipped,
                           size_t room)
{
    uint64_t count = sk_alarm_count(call->keyspace, rule, state), first = sk_min(*skipped, count);
    size_t listed = 0;
    *skipped -= first;
    for (uint64_t i = first; i < count && i - first < room; i++) {
        sk_alarm alarm;
        bool found = rule->severity ? sk_alarm_at(call->keyspace, rule->id, state, i, &alarm)
                                    : plain_at(call->keyspace, rule, i, &alarm);
        if (found) reply_alarm(call, rule, &alarm, state);
        listed += found;
        sk_alarm_deinit(&alarm);
    }
    return listed;
}

// Those of a rule on health differ in their severity.
static size_t reply_promises(sk_command_call *call, const sk_rule *rule, enum sk_alarm_state state,
                             enum sk_severity severity, uint64_t *skipped, size_t room)
{
    uint64_t count = sk_alarm_count(call->keyspace, rule, state);
    size_t listed = 0;
    for (uint64_t i = 0; i < count && listed < room; i++, call->steps++) {
        sk_alarm alarm;
        bool fits = sk_alarm_at(call->keyspace, rule->id, state, i, &alarm) &&
                    sk_alarm_severity(rule, sk_buffer_slice(&alarm.subject)) == severity;
        if (fits && *skipped) {
            --*skipped;
        } else if (fits) {
            reply_alarm(call, rule, &alarm, state);
            listed++;
        }
        sk_alarm_deinit(&alarm);
    }
    return listed;
}

// ALARM LIST [prefix [SKIP count]]. The most urgent come first, so that the bound cuts off the others.
void sk_run_alarm_list(sk_command_call *call)
{
    bool skips = call->argc == 5 && sk_call_is(call, 3, "skip") && call->context->level >= SK_LEVEL_5;
    int64_t given = 0;
    if (call->argc > 3 && !skips && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    if (skips && !sk_call_at_least(call, 4, 0, NULL, &given)) return;
    uint64_t skipped = (uint64_t)given;
    size_t begin = call->reply.out->size, count = 0;
    sk_rule rule;
    for (enum sk_alarm_state state = 0; state < SK_ALARM_CLOSED; state++) {
        for (size_t severity = SK_SEVERITIES; severity--;) {
            for (size_t i = 0; sk_rule_at(call->keyspace, i, &rule); i++) {
                if (call->argc > 2 && !sk_text_begins(rule.name, call->argv[2])) continue;
                if (rule.watches == SK_RULE_HEALTH && (rule.severity == severity || severity == SK_SEVERITY_CRITICAL))
                    count +=
                        reply_promises(call, &rule, state, (enum sk_severity)severity, &skipped, LISTED_MAX - count);
                else if (rule.severity == severity)
                    count += reply_alarms(call, &rule, state, &skipped, LISTED_MAX - count);
            }
        }
    }
    call->steps += count;
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
}

static size_t reply_silences(sk_command_call *call, uint64_t id, sk_slice rule)
{
    size_t count = 0;
    sk_silence silence;
    for (enum sk_silence_kind kind = 0; kind < SK_SILENCE_KINDS; kind++) {
        for (uint64_t i = 0; sk_silence_at(call->keyspace, id, kind, i, &silence); i++, call->steps++) {
            if (sk_silence_is_over(&silence, call->context->clock_ms)) continue;
            sk_reply_map(&call->reply, 2 + SK_SILENCE_PAIRS);
            sk_pair_bytes(&call->reply, "rule", rule);
            sk_pair_text(&call->reply, "kind", kind == SK_SILENCE_QUIET ? "quiet" : "shelf");
            sk_silence_reply_pairs(&call->reply, &silence, call->context->wall_offset_ms);
            count++;
        }
    }
    return count;
}

// ALARM SILENCES [prefix]. Those for all rules may name any sensor, so the right to some rules does not show them.
void sk_run_alarm_silences(sk_command_call *call)
{
    if (call->argc > 3 && !sk_call_fail(call, SK_ERR_SYNTAX)) return;
    sk_slice prefix = call->argc > 2 ? call->argv[2] : sk_slice_text(""), all = sk_slice_text("*");
    size_t begin = call->reply.out->size,
           count = sk_text_begins(all, prefix) ? reply_silences(call, SK_ALL_RULES, all) : 0;
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(call->keyspace, i, &rule); i++) {
        if (sk_text_begins(rule.name, prefix)) count += reply_silences(call, rule.id, rule.name);
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, count);
}

void sk_run_alarm_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "ALARM <subcommand> [<arg> ...]. Subcommands are:",
        "LIST [<prefix> [SKIP <count>]]",
        "    Returns up to 1000 open alarms of one space, the most urgent first.",
        "ACK <rule> <id> [<comment>]",
        "    Says that somebody has seen it, which ends its reminders.",
        "SHELVE <rule> <series> <duration> [<comment>]",
        "    Nobody is notified of that series or device for so long. 0 ends that.",
        "QUIET <rule> <pattern> FOR <duration> | DURING <times> ZONE <zone> | OFF [COMMENT <text>]",
        "    Shelves all that match, once or at weekly times such as 'mon-fri 02:00-02:30'.",
        "    Both take * for all rules, and a device or a selector. With a last word COUNT they reply how many match.",
        "SILENCES [<prefix>]",
        "    Returns the shelves and quiet times of one space.",
        "SET <rule> [<name> <text> ...]",
        "    Tells an EXTERNAL rule all the conditions that hold.",
    };
    if (sk_answers_as_level_5(call)) sk_level5_alarm_help(call);
    else sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}

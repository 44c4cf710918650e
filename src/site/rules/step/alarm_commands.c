// These change rows only. The rule's next step makes the events, so an operator needs no right to its stream or topic.
#include "base/level.h"
#include "redis/arguments.h"
#include "resp/number.h"
#include "site/rules/state/news.h"
#include "site/rules/step/alarms.h"
#include "site/rules/step/silencing.h"

enum { CONDITIONS_MAX = 256, CONDITION_NAME_MAX = 128 };

// NULL, or the error.
static const char *check_comment(const sk_request *request, size_t at)
{
    if (request->argc > at + 1) return SK_ERR_SYNTAX;
    return request->argc > at && request->argv[at].size > SK_ALARM_COMMENT_MAX ? "ERR a comment has at most 256 bytes"
                                                                               : NULL;
}

// An alarm that returns keeps its id. While nobody has been told of the return, whoever names that id may mean
// the old message. The acknowledgement counts, but people are told of the return before they are told of it.
static bool may_mean_earlier(const sk_rule_step *step, const sk_alarm *alarm)
{
    return (alarm->flags & (SK_ALARM_RETURNED | SK_ALARM_UNANNOUNCED)) == SK_ALARM_RETURNED &&
           sk_news_is_on_its_way(step->run->keyspace, alarm->id, step->run->setup->context.clock_ms);
}

// ACK rule id [comment]. Replies 0 if it has been acknowledged before, or is over.
static const char *acknowledge(sk_rule_step *step, const sk_request *request, sk_reply *reply)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    const char *error = check_comment(request, 4);
    int64_t id;
    sk_alarm alarm;
    if (error) return error;
    if (!sk_number_parse(request->argv[3], &id) || id < 1 ||
        (uint64_t)id > sk_rule_row_number(keyspace, SK_RULE_ROW(ALARM_SERIAL, .id = 0)))
        return "ERR no alarm has had this id: see ALARM LIST";
    bool changes =
        sk_alarm_find(keyspace, step->rule->id, (uint64_t)id, &alarm) && !(alarm.flags & SK_ALARM_ACKNOWLEDGED);
    if (changes) {
        if (!may_mean_earlier(step, &alarm)) alarm.flags &= ~(uint64_t)SK_ALARM_RETURNED;
        alarm.flags |= SK_ALARM_ACKNOWLEDGED | SK_ALARM_UNTOLD_ACK;
        sk_alarm_note_act(&alarm, step->now_ms, sk_alarm_caller(step),
                          request->argc > 4 ? request->argv[4] : (sk_slice){0});
        sk_alarm_put(&step->editor, step->rule->id, &alarm);
    }
    sk_alarm_deinit(&alarm);
    sk_reply_integer(reply, changes);
    return NULL;
}

static bool is_given(const sk_request *request, sk_slice name)
{
    for (size_t at = 3; at < request->argc; at += 2) {
        if (sk_slice_equal(request->argv[at], name)) return true;
    }
    return false;
}

// SET rule [name text ...]
static const char *set(sk_rule_step *step, const sk_request *request, sk_reply *reply)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    uint64_t id = step->rule->id;
    if (step->rule->watches != SK_RULE_EXTERNAL) return "ERR ALARM SET is for a rule that was made with EXTERNAL";
    if (request->argc % 2 == 0 || request->argc > 3 + 2 * CONDITIONS_MAX)
        return "ERR ALARM SET takes up to 256 pairs of a name and a text";
    for (size_t at = 3; at < request->argc; at += 2) {
        const sk_slice *pair = request->argv + at;
        if (!pair[0].size || pair[0].size > CONDITION_NAME_MAX || pair[1].size > SK_ALARM_TEXT_MAX)
            return "ERR a condition's name has 1 to 128 bytes, and its text at most 512";
    }
    sk_slice name;
    sk_buffer copy = {0};
    for (uint64_t i = 0; sk_rule_row_at(keyspace, SK_RULE_ROW(CONDITION, .id = id), i, &name, &(sk_value){0});) {
        if (is_given(request, name)) {
            i++;
            continue;
        }
        sk_buffer_set(&copy, name);
        sk_rule_row_remove(&step->editor, SK_RULE_ROW(CONDITION, .id = id, .name = sk_buffer_slice(&copy)));
        sk_rule_row_put(&step->editor, SK_RULE_ROW(CHANGED, .id = id, .name = sk_buffer_slice(&copy)), (sk_slice){0},
                        0);
        if (step->run->cancelled) break;
    }
    sk_buffer_deinit(&copy);
    for (size_t at = 3; at < request->argc; at += 2) {
        const sk_rule_row *row = SK_RULE_ROW(CONDITION, .id = id, .name = request->argv[at]);
        sk_value old;
        bool had = sk_rule_row_get(keyspace, row, &old);
        if (!had || !sk_slice_equal(old.bytes, request->argv[at + 1]))
            sk_rule_row_put(&step->editor, row, request->argv[at + 1], 0);
        if (!had) sk_rule_row_put(&step->editor, SK_RULE_ROW(CHANGED, .id = id, .name = row->name), (sk_slice){0}, 0);
    }
    sk_reply_simple(reply, "OK");
    return NULL;
}

void sk_alarm_run_command(sk_eval_run *run, const sk_request *request, sk_reply *reply)
{
    sk_rule rule;
    sk_rule_step step;
    bool is_for_all = sk_silence_request_is_for_all(request);
    if ((is_for_all || sk_silence_request_counts(request)) && run->setup->context.level < SK_LEVEL_6) {
        sk_reply_error(reply, SK_ERR_NEEDS_LEVEL_6);
        return;
    }
    if (!is_for_all && !sk_rule_get(run->keyspace, request->argv[2], &rule)) {
        sk_reply_errorf(reply, "ERR there is no rule '%.*s'", SK_QUOTED(request->argv[2]));
        return;
    }
    sk_rule_step_init(&step, run);
    step.rule = is_for_all ? NULL : &rule;
    bool shelves = sk_slice_equal_nocase(request->argv[1], "shelve");
    const char *error;
    if (!is_for_all && !rule.severity) error = "ERR this rule has no SEVERITY, so its alarms only begin and end";
    else if (shelves) error = sk_alarm_run_shelve(&step, request, reply);
    else if (is_for_all || sk_slice_equal_nocase(request->argv[1], "quiet"))
        error = sk_alarm_run_quiet(&step, request, reply);
    else if (sk_slice_equal_nocase(request->argv[1], "ack")) error = acknowledge(&step, request, reply);
    else error = set(&step, request, reply);
    if (error) sk_reply_error(reply, error);
}

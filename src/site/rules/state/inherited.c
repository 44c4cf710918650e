#include "site/rules/state/inherited.h"

#include "site/rules/state/evidence.h"

static void inherit_alarm(sk_rule_editor *editor, const sk_rule *rule, sk_alarm *alarm)
{
    bool has_readings =
        (rule->watches == SK_RULE_SERIES || rule->watches == SK_RULE_QUERY) && alarm->cause == SK_ALARM_VALUE;
    bool would_start = has_readings && (alarm->flags & SK_ALARM_WAITING) && rule->texts[SK_RULE_DEVICE].size &&
                       !sk_rule_protects(rule);
    if (!(alarm->flags & SK_ALARM_ACTIVE) && !would_start) return;
    if (has_readings) {
        alarm->flags |= SK_ALARM_INHERITED;
    } else if (alarm->id) {
        alarm->flags &= ~(uint64_t)(SK_ALARM_ACKNOWLEDGED | SK_ALARM_UNTOLD_ACK);
        if (!alarm->shelved_until) {
            alarm->shelved_until = editor->keyspace->clock_ms + 1;
            alarm->due = alarm->check_at = alarm->acted = 0;
            sk_buffer_clear(&alarm->user);
            sk_buffer_clear(&alarm->comment);
        }
    }
    sk_alarm_put(editor, rule->id, alarm);
}

static void inherit_rule(sk_rule_editor *editor, const sk_rule *rule)
{
    sk_slice rest;
    for (uint64_t i = 0; sk_rule_row_at(editor->keyspace, SK_RULE_ROW(ALARM, .id = rule->id), i, &rest, &(sk_value){0});
         i++) {
        sk_alarm alarm;
        enum sk_alarm_cause cause = sk_rule_take_number(&rest) ? SK_ALARM_ABSENCE : SK_ALARM_VALUE;
        (void)sk_alarm_get(editor->keyspace, rule->id, cause, rest, &alarm);
        inherit_alarm(editor, rule, &alarm);
        sk_alarm_deinit(&alarm);
    }
}

void sk_alarms_inherit(sk_keyspace *keyspace)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) inherit_rule(&editor, &rule);
}

uint64_t sk_alarms_holding(const sk_keyspace *keyspace)
{
    uint64_t count = 0;
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++)
        count += sk_alarm_count(keyspace, &rule, SK_ALARM_FIRING) + sk_alarm_count(keyspace, &rule, SK_ALARM_SEEN);
    return count;
}

bool sk_alarm_is_inherited(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject)
{
    sk_alarm alarm;
    (void)sk_alarm_get(keyspace, rule, SK_ALARM_VALUE, subject, &alarm);
    sk_alarm_deinit(&alarm);
    return alarm.flags & SK_ALARM_INHERITED;
}

#include "site/rules/step/shelves_level5.h"

void sk_level5_shelve(sk_rule_step *step, const sk_silence *shelf)
{
    bool ends = sk_silence_is_over(shelf, step->run->setup->context.clock_ms);
    for (enum sk_alarm_cause cause = 0; cause < SK_ALARM_CAUSES; cause++) {
        sk_alarm alarm;
        if (!sk_alarm_get(step->run->keyspace, step->rule->id, cause, shelf->pattern, &alarm)) alarm.value = NAN;
        if (sk_alarm_has_cause(step->rule, cause) && (!ends || alarm.shelved_until)) {
            alarm.flags &= ~(uint64_t)(SK_ALARM_COVERED | SK_ALARM_ROUTINE);
            if (!ends && sk_alarm_state_of(&alarm) != SK_ALARM_CLOSED) alarm.flags |= SK_ALARM_UNTOLD_SHELF;
            alarm.shelved_until = sk_rule_later(shelf->until_ms, 1);
            // An acknowledgement that is still to be told keeps its user and comment.
            if (!(alarm.flags & SK_ALARM_UNTOLD_ACK))
                sk_alarm_note_act(&alarm, step->now_ms, shelf->user, shelf->comment);
            sk_alarm_put(&step->editor, step->rule->id, &alarm);
        }
        sk_alarm_deinit(&alarm);
    }
}

bool sk_level5_shelf_give_up(sk_rule_step *step, sk_slice name)
{
    bool found = false;
    for (enum sk_alarm_cause cause = 0; cause < SK_ALARM_CAUSES; cause++) {
        sk_alarm alarm;
        (void)sk_alarm_get(step->run->keyspace, step->rule->id, cause, name, &alarm);
        if (alarm.shelved_until && !(alarm.flags & SK_ALARM_COVERED)) {
            alarm.flags |= SK_ALARM_COVERED;
            sk_alarm_put(&step->editor, step->rule->id, &alarm);
            found = true;
        }
        sk_alarm_deinit(&alarm);
    }
    return found;
}

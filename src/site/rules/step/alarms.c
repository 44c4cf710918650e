#include "site/rules/step/alarms.h"

#include <math.h>
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "site/rules/state/news_events.h"
#include "site/rules/state/quiet.h"
#include "site/rules/step/subjects.h"

enum { ALARM_WORK = 8 };

static uint64_t clock_of(const sk_rule_step *step)
{
    return step->run->setup->context.clock_ms;
}

static bool has(const sk_alarm *alarm, uint64_t flag)
{
    return alarm->flags & flag;
}

static void plan_reminder(const sk_rule_step *step, sk_alarm *alarm)
{
    bool reminds = step->rule->remind_ms && sk_alarm_state_of(alarm) == SK_ALARM_FIRING;
    if (reminds) alarm->remind_at = clock_of(step) + step->rule->remind_ms;
    if (!has(alarm, SK_ALARM_WAITING)) alarm->due = reminds ? alarm->remind_at : 0;
}

// If each firing began the count anew, an alarm that keeps coming and going would never be escalated.
static bool keeps_reminders(const sk_rule_step *step, const sk_alarm *alarm)
{
    return sk_alarm_state_of(alarm) == SK_ALARM_RESOLVED && clock_of(step) < alarm->remind_at + step->rule->remind_ms &&
           alarm->remind_at;
}

// Shelves the alarm if a quiet time holds for it, unless an operator has shelved it. False: it is not shelved by one.
static bool take_quiet(const sk_rule_step *step, sk_alarm *alarm)
{
    const sk_eval_setup *setup = step->run->setup;
    sk_quiet quiet;
    if (alarm->shelved_until && !has(alarm, SK_ALARM_QUIET)) return false;
    alarm->shelved_until =
        sk_quiet_until(step->run->keyspace, step->rule->id, sk_buffer_slice(&alarm->subject), clock_of(step),
                       !setup->knows_time || setup->knows_time(setup->owner) ? step->now_ms : 0, &quiet);
    if (!alarm->shelved_until) {
        alarm->flags &= ~(uint64_t)(SK_ALARM_QUIET | SK_ALARM_UNHEARD);
        return false;
    }
    alarm->flags |= SK_ALARM_QUIET;
    if (has(alarm, SK_ALARM_ACKNOWLEDGED)) return true;
    alarm->acted = step->now_ms;
    sk_buffer_set(&alarm->user, quiet.user);
    sk_buffer_set(&alarm->comment, quiet.comment);
    return true;
}

// Makes the event, and stores the alarm. False: the step is held, and neither has happened.
static bool tell(sk_rule_step *step, const sk_alarm *alarm, sk_rule_event event, const char *kind)
{
    event.kind = kind;
    event.alarm = alarm;
    if (!sk_rule_event_emit(step, &event)) return false;
    sk_alarm_put(&step->editor, step->rule->id, alarm);
    return true;
}

// A device follows the threshold or the query if the rule has one, and else the absence.
static enum sk_rule_text patch_of(const sk_rule *rule, const sk_alarm *alarm, enum sk_rule_text patch)
{
    return alarm->cause == SK_ALARM_VALUE || (!rule->threshold && rule->watches != SK_RULE_QUERY) ? patch : 0;
}

// ---- Changes. `event` has the subject, a time and a value. False: the step is held ----

static bool tell_acts(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    event.time = alarm->acted;
    event.value = alarm->value;
    event.patch = 0;
    if (has(alarm, SK_ALARM_UNTOLD_ACK)) {
        alarm->flags &= ~(uint64_t)SK_ALARM_UNTOLD_ACK;
        if (!tell(step, alarm, event, "acknowledged")) return false;
    }
    if (!has(alarm, SK_ALARM_UNTOLD_SHELF)) return true;
    alarm->flags &= ~(uint64_t)SK_ALARM_UNTOLD_SHELF;
    return tell(step, alarm, event, "shelved");
}

static bool fire(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    const sk_rule_row *serial = SK_RULE_ROW(ALARM_SERIAL, .id = 0);
    bool is_new = sk_alarm_state_of(alarm) == SK_ALARM_CLOSED;
    if (is_new) alarm->id = sk_rule_row_number(step->run->keyspace, serial) + 1;
    bool goes_on = keeps_reminders(step, alarm);
    alarm->flags = SK_ALARM_ACTIVE | (alarm->flags & SK_ALARM_QUIET);
    alarm->lag = 0;
    if (take_quiet(step, alarm) && is_new) alarm->flags |= SK_ALARM_UNHEARD;
    if (!goes_on) alarm->reminders = alarm->remind_at = 0;
    alarm->since = event.time;
    alarm->value = event.value;
    if (!alarm->shelved_until) {
        alarm->acted = 0;
        sk_buffer_clear(&alarm->user);
        sk_buffer_clear(&alarm->comment);
    }
    sk_alarm_describe(step, alarm, event.labels);
    if (goes_on) alarm->due = alarm->remind_at;
    else plan_reminder(step, alarm);
    event.patch = patch_of(step->rule, alarm, SK_RULE_PATCH_FIRING);
    if (!tell(step, alarm, event, alarm->cause == SK_ALARM_VALUE ? "firing" : "absent")) return false;
    if (is_new) sk_rule_row_put(&step->editor, serial, (sk_slice){0}, alarm->id);
    return true;
}

static bool begin(sk_rule_step *step, sk_alarm *alarm, const sk_rule_event *event)
{
    if (has(alarm, SK_ALARM_ACTIVE | SK_ALARM_WAITING)) return true;
    uint64_t wait_ms = sk_alarm_wait_ms(step, alarm);
    if (!wait_ms) return fire(step, alarm, *event);
    if (step->run->setup->context.level >= SK_LEVEL_5) alarm->lag = 1 + sk_minus(step->now_ms, event->time);
    alarm->flags |= SK_ALARM_WAITING;
    alarm->began = event->time;
    alarm->value = event->value;
    alarm->due = clock_of(step) + wait_ms;
    sk_alarm_put(&step->editor, step->rule->id, alarm);
    return true;
}

static void forget_oldest_resolved(sk_rule_step *step)
{
    sk_alarm oldest;
    if (sk_alarm_count(step->run->keyspace, step->rule, SK_ALARM_RESOLVED) <= SK_ALARM_RESOLVED_MAX) return;
    if (sk_alarm_at(step->run->keyspace, step->rule->id, SK_ALARM_RESOLVED, 0, &oldest)) {
        oldest.id = 0;
        sk_alarm_put(&step->editor, step->rule->id, &oldest);
    }
    sk_alarm_deinit(&oldest);
}

// A clock that is set in between makes two samples seem further apart than they can be.
static uint64_t lasted_ms(const sk_rule_step *step, const sk_alarm *alarm, uint64_t until)
{
    uint64_t waited_ms = sk_minus(clock_of(step) + step->rule->for_ms, alarm->due);
    return sk_min(sk_minus(until, alarm->began), alarm->lag ? waited_ms + alarm->lag : UINT64_MAX);
}

static bool end(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    bool is_dropped = !strcmp(event.kind, "dropped");
    // Samples that a gateway has stored come at once, so their own times show that the condition has lasted.
    if (has(alarm, SK_ALARM_WAITING) && alarm->cause == SK_ALARM_VALUE && step->rule->watches == SK_RULE_SERIES &&
        !is_dropped && lasted_ms(step, alarm, event.time) > step->rule->for_ms) {
        sk_rule_event earlier = event;
        earlier.time = alarm->began + step->rule->for_ms;
        earlier.value = alarm->value;
        if (!fire(step, alarm, earlier)) return false;
    }
    bool was_active = has(alarm, SK_ALARM_ACTIVE);
    alarm->flags &= ~(uint64_t)(SK_ALARM_ACTIVE | SK_ALARM_WAITING);
    alarm->due = alarm->lag = 0;
    if (!was_active) {
        sk_alarm_put(&step->editor, step->rule->id, alarm);
        return true;
    }
    if (has(alarm, SK_ALARM_UNHEARD)) alarm->flags |= SK_ALARM_ACKNOWLEDGED;
    if (!is_dropped && step->run->setup->context.level >= SK_LEVEL_5) sk_alarm_describe_end(step, alarm, event.value);
    event.patch = is_dropped ? 0 : patch_of(step->rule, alarm, SK_RULE_PATCH_RESOLVED);
    if (!tell(step, alarm, event, is_dropped ? "dropped" : alarm->cause == SK_ALARM_VALUE ? "resolved" : "present"))
        return false;
    forget_oldest_resolved(step);
    return true;
}

static bool is_past(const sk_rule *rule, sk_slice subject)
{
    return rule->watches == SK_RULE_HEALTH && sk_text_begins(subject, sk_slice_text(SK_ALARM_DARK));
}

bool sk_alarm_follow(sk_rule_step *step, const sk_rule_event *event, enum sk_alarm_cause cause, bool holds)
{
    sk_alarm alarm;
    (void)sk_alarm_get(step->run->keyspace, step->rule->id, cause, event->key, &alarm);
    bool good = tell_acts(step, &alarm, *event);
    if (good && holds && is_past(step->rule, event->key)) {
        good = has(&alarm, SK_ALARM_ACTIVE) || fire(step, &alarm, *event);
        holds = false;
    }
    good = good && (holds ? begin(step, &alarm, event) : end(step, &alarm, *event));
    sk_alarm_deinit(&alarm);
    return good;
}

// ---- After a change of the rule ----

bool sk_alarm_drop(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject)
{
    static const sk_rule_claimed no_claims[SK_RULE_CLAIMS];
    sk_rule_event event = {.kind = "dropped", .key = subject, .claims = no_claims, .time = step->now_ms, .value = NAN};
    return sk_alarm_follow(step, &event, cause, false);
}

void sk_alarm_plan_again(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject)
{
    sk_alarm alarm;
    (void)sk_alarm_get(step->run->keyspace, step->rule->id, cause, subject, &alarm);
    uint64_t due = alarm.due;
    if (has(&alarm, SK_ALARM_WAITING)) {
        uint64_t waited_ms = sk_minus(step->now_ms, alarm.began + sk_minus(alarm.lag, 1));
        alarm.due = sk_rule_later(clock_of(step) + sk_minus(sk_alarm_wait_ms(step, &alarm), waited_ms), 1);
    } else if (sk_alarm_state_of(&alarm) == SK_ALARM_FIRING) {
        plan_reminder(step, &alarm);
        if (due && due < alarm.due) alarm.due = alarm.remind_at = due;
        sk_news_follow_rule(&step->editor, step->rule, &alarm, clock_of(step));
    }
    if (alarm.due != due) sk_alarm_put(&step->editor, step->rule->id, &alarm);
    sk_alarm_deinit(&alarm);
}

// The alarm's timer makes the event, as after ALARM SHELVE.
void sk_alarm_follow_quiet(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject)
{
    sk_alarm alarm;
    (void)sk_alarm_get(step->run->keyspace, step->rule->id, cause, subject, &alarm);
    bool was_quiet = has(&alarm, SK_ALARM_QUIET);
    if (was_quiet || sk_alarm_state_of(&alarm) == SK_ALARM_FIRING) {
        bool is_quiet = take_quiet(step, &alarm);
        if (is_quiet && !was_quiet) alarm.flags |= SK_ALARM_UNTOLD_SHELF;
        if (is_quiet && !has(&alarm, SK_ALARM_WAITING)) alarm.due = 0;
        if (was_quiet && !is_quiet) alarm.shelved_until = sk_rule_later(clock_of(step), 1);
        if (was_quiet || is_quiet) sk_alarm_put(&step->editor, step->rule->id, &alarm);
    }
    sk_alarm_deinit(&alarm);
}

// ---- What is due ----

// One thing of those that may be due together; the alarm's timer brings the next.
static void take_timer(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    if (has(alarm, SK_ALARM_UNTOLD_ACK | SK_ALARM_UNTOLD_SHELF)) {
        (void)tell_acts(step, alarm, event);
        return;
    }
    bool unshelves = alarm->shelved_until && alarm->shelved_until <= clock_of(step);
    if (!unshelves && has(alarm, SK_ALARM_WAITING)) {
        event.time = alarm->began + sk_alarm_wait_ms(step, alarm);
        (void)fire(step, alarm, event);
        return;
    }
    if (unshelves) alarm->shelved_until = 0;
    if (sk_alarm_state_of(alarm) == SK_ALARM_FIRING) (void)take_quiet(step, alarm);
    else if (unshelves) alarm->flags &= ~(uint64_t)(SK_ALARM_QUIET | SK_ALARM_UNHEARD);
    plan_reminder(step, alarm);
    if (sk_alarm_state_of(alarm) != SK_ALARM_FIRING) {
        sk_alarm_put(&step->editor, step->rule->id, alarm);
        return;
    }
    alarm->reminders += !unshelves;
    alarm->value = event.value;
    sk_alarm_describe(step, alarm, event.labels);
    (void)tell(step, alarm, event, unshelves ? "unshelved" : "reminder");
}

static sk_rule_event event_of(sk_rule_step *step, sk_slice name, sk_alarm_subject *subject)
{
    step->run->keyspace->machine.work += ALARM_WORK;
    sk_alarm_subject_read(step, name, subject);
    return (sk_rule_event){.kind = subject->is_gone ? "dropped" : "",
                           .key = name,
                           .labels = sk_buffer_slice(&subject->labels),
                           .claims = subject->claims,
                           .time = step->now_ms,
                           .value = subject->value};
}

static bool take_first_timer(sk_rule_step *step)
{
    sk_alarm alarm;
    sk_alarm_subject subject;
    bool found = sk_alarm_first_due(step->run->keyspace, step->rule->id, clock_of(step), &alarm);
    if (found) {
        sk_rule_event event = event_of(step, sk_buffer_slice(&alarm.subject), &subject);
        if (alarm.cause != SK_ALARM_VALUE || isnan(event.value)) event.value = alarm.value;
        take_timer(step, &alarm, event);
        sk_buffer_deinit(&subject.labels);
    }
    sk_alarm_deinit(&alarm);
    return found;
}

// False: the step is held.
static bool follow_subject(sk_rule_step *step, sk_rule_event event, const sk_alarm_subject *subject)
{
    const sk_rule *rule = step->rule;
    if (rule->watches != SK_RULE_SERIES &&
        !sk_alarm_follow(step, &event, sk_alarm_cause_of_subjects(rule), subject->holds))
        return false;
    if (rule->watches != SK_RULE_SERIES && rule->watches != SK_RULE_QUERY) return true;
    if (subject->is_unknown) event.value = NAN;
    return sk_alarm_follow(step, &event, SK_ALARM_ABSENCE, subject->is_unknown);
}

static bool take_first_change(sk_rule_step *step)
{
    sk_slice first;
    sk_value row;
    sk_buffer name = {0};
    sk_alarm_subject subject;
    if (!sk_rule_row_at(step->run->keyspace, SK_RULE_ROW(CHANGED, .id = step->rule->id), 0, &first, &row)) return false;
    sk_buffer_set(&name, first);
    sk_rule_event event = event_of(step, sk_buffer_slice(&name), &subject);
    if (row.meta) event.kind = "dropped";
    if (subject.holds && subject.since) event.time = subject.since;
    if (follow_subject(step, event, &subject))
        sk_rule_row_remove(&step->editor, SK_RULE_ROW(CHANGED, .id = step->rule->id, .name = event.key));
    sk_buffer_deinit(&subject.labels);
    sk_buffer_deinit(&name);
    return true;
}

// Changes come first, so that a condition which has ended neither fires nor is reminded of.
void sk_alarms_step(sk_rule_step *step)
{
    if (sk_rule_row_exists(step->run->keyspace, SK_RULE_ROW(REVIEW, .id = step->rule->id))) return;
    if (step->rule->watches == SK_RULE_DEVICES) sk_alarm_scan_devices(step);
    while (sk_rule_step_goes_on(step) && (take_first_change(step) || take_first_timer(step))) continue;
}

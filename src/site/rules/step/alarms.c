#include "site/rules/step/alarms.h"

#include <math.h>
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "site/rules/state/news.h"
#include "site/rules/state/news_events.h"
#include "site/rules/state/unknown.h"
#include "site/rules/step/past.h"
#include "site/rules/step/silencing.h"
#include "site/rules/step/subjects.h"
#include "wire/codec.h"
#include "site/rules/step/wishes.h"
#include "site/series/state/stamps.h"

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

static bool is_level_6(const sk_rule_step *step)
{
    return step->run->setup->context.level >= SK_LEVEL_6;
}

// If each firing began the count anew, an alarm that keeps coming and going would never be escalated. The time for which
// it was away does not count, or one that comes for minutes each day would be. Returns 0 if the count begins anew.
static uint64_t resumed_reminder(const sk_rule_step *step, const sk_alarm *alarm)
{
    if (sk_alarm_state_of(alarm) != SK_ALARM_RESOLVED || !alarm->remind_at) return 0;
    uint64_t away_ms = sk_minus(clock_of(step), alarm->changed_at ? alarm->changed_at : alarm->remind_at);
    return away_ms >= step->rule->remind_ms ? 0 : alarm->remind_at + (alarm->changed_at ? away_ms : 0);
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

static bool tell_again(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event, const char *kind)
{
    alarm->value = event.value;
    sk_alarm_describe(step, alarm, event.labels);
    return tell(step, alarm, event, kind);
}

// S2 of silencing.h.
static bool leave_silence(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    const uint64_t lapsing = SK_ALARM_UNANNOUNCED | SK_ALARM_POSTPONED;
    if (has(alarm, SK_ALARM_ACTIVE) && has(alarm, lapsing)) alarm->flags &= ~(lapsing | SK_ALARM_ACKNOWLEDGED);
    alarm->flags &= ~(uint64_t)(SK_ALARM_COVERED | SK_ALARM_ROUTINE);
    alarm->shelved_until = alarm->check_at = 0;
    plan_reminder(step, alarm);
    if (sk_alarm_state_of(alarm) == SK_ALARM_FIRING) return tell_again(step, alarm, event, "unshelved");
    sk_alarm_put(&step->editor, step->rule->id, alarm);
    return true;
}

static void begin_episode(const sk_rule_step *step, sk_alarm *alarm, bool is_new)
{
    alarm->changed_at = sk_rule_later(clock_of(step), 1);
    if (!is_new) alarm->flags |= SK_ALARM_RETURNED;
    if (alarm->shelved_until) alarm->flags |= SK_ALARM_UNANNOUNCED;
    else if (!is_new) alarm->check_at = clock_of(step) + SK_NEWS_LASTING_MS;
}

// With SWITCHONLY the row is active but has no id, so it is in no list and makes no event.
static bool only_switch(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event, uint64_t flags)
{
    alarm->flags = flags;
    alarm->id = alarm->due = alarm->lag = alarm->check_at = alarm->shelved_until = 0;
    alarm->value = event.value;
    if (is_level_6(step)) alarm->since = event.time;
    event.patch = SK_RULE_PATCH_FIRING;
    sk_alarm_put(&step->editor, step->rule->id, alarm);
    sk_wishes_follow_event(step, &event);
    return true;
}

static bool fire(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    bool is_unread = has(alarm, SK_ALARM_INHERITED) && !event.renews;
    uint64_t flags = SK_ALARM_ACTIVE | (is_unread ? SK_ALARM_INHERITED | SK_ALARM_UNDESIRED : 0);
    event.owes_patch = !is_unread && has(alarm, SK_ALARM_UNDESIRED);
    event.is_inherited = is_unread || (has(alarm, SK_ALARM_INHERITED) && has(alarm, SK_ALARM_ACTIVE));
    if (is_unread) (void)sk_rule_unsettle(&step->editor, step->rule->id, SK_BY_RESTORE);
    if (step->rule->extras.only_switches && alarm->cause == SK_ALARM_VALUE)
        return only_switch(step, alarm, event, flags);
    const sk_rule_row *serial = SK_RULE_ROW(ALARM_SERIAL, .id = 0);
    bool is_new = sk_alarm_state_of(alarm) == SK_ALARM_CLOSED;
    if (is_new) alarm->id = sk_rule_row_number(step->run->keyspace, serial) + 1;
    alarm->remind_at = resumed_reminder(step, alarm);
    bool goes_on = alarm->remind_at;
    if (has(alarm, SK_ALARM_COVERED)) alarm->shelved_until = 0;
    alarm->flags = flags;
    alarm->lag = 0;
    if (sk_alarm_ask_silences(step, alarm) && is_new) alarm->flags |= SK_ALARM_ROUTINE;
    if (is_level_6(step)) begin_episode(step, alarm, is_new);
    if (!goes_on) alarm->reminders = 0;
    alarm->since = event.time;
    alarm->value = event.value;
    if (!alarm->shelved_until) {
        alarm->acted = 0;
        sk_buffer_clear(&alarm->user);
        sk_buffer_clear(&alarm->comment);
    }
    (sk_alarm_is_just_read(step, &event) ? sk_alarm_describe_reading : sk_alarm_describe)(step, alarm, event.labels);
    if (goes_on) alarm->due = alarm->remind_at;
    else plan_reminder(step, alarm);
    event.patch = patch_of(step->rule, alarm, SK_RULE_PATCH_FIRING);
    if (!tell(step, alarm, event, alarm->cause == SK_ALARM_VALUE ? "firing" : "absent")) return false;
    if (is_new) sk_rule_row_put(&step->editor, serial, (sk_slice){0}, alarm->id);
    return true;
}

static bool is_due(const sk_rule_step *step, uint64_t clock_ms)
{
    return clock_ms && clock_ms <= clock_of(step);
}

// A node that stops publishes its clients' wills, and they cannot come back while the site is dark. So a lost device
// has its whole time again after an outage, and further ones pause it. So has a rule that waits for its first series,
// or a part of one.
static uint64_t heard_enough_at(const sk_rule_step *step, const sk_alarm *alarm, uint64_t began_ms)
{
    enum { RECONNECT_MS = 60 * 1000 }; // a device gets so long even if FOR is shorter
    uint64_t resumed_ms = sk_rule_row_number(step->run->keyspace, SK_RULE_ROW(HEARD, .id = 0));
    sk_slice subject = sk_buffer_slice(&alarm->subject);
    bool is_unmatched = alarm->cause == SK_ALARM_ABSENCE &&
                        (sk_slice_equal(subject, SK_SUBJECT_RULE) || sk_slice_equal(subject, SK_SUBJECT_PART));
    bool waits = (step->rule->watches == SK_RULE_DEVICES || is_unmatched) && is_level_6(step) && resumed_ms;
    if (!waits) return 1;
    sk_hearing hearing = {0};
    sk_hearing_init(&hearing, step->run->keyspace, clock_of(step), step->now_ms);
    uint64_t wait_ms = sk_alarm_wait_ms(step, alarm);
    if (step->rule->watches == SK_RULE_DEVICES) wait_ms = sk_rule_later(wait_ms, RECONNECT_MS);
    return resumed_ms + sk_hearing_wait_left_ms(&hearing, NULL, began_ms, wait_ms);
}

static bool begin(sk_rule_step *step, sk_alarm *alarm, const sk_rule_event *event)
{
    // This takes back an acknowledgement, and overrides what a hand has switched since.
    bool is_later = alarm->since < event->time || alarm->since > step->now_ms + SK_STAMP_AHEAD_MS; // a clock set back
    if (event->renews && is_later && alarm->cause == SK_ALARM_VALUE && has(alarm, SK_ALARM_ACTIVE | SK_ALARM_INHERITED))
        return fire(step, alarm, *event);
    if (has(alarm, SK_ALARM_ACTIVE | SK_ALARM_WAITING)) return true;
    uint64_t wait_ms = sk_alarm_wait_ms(step, alarm);
    if (!wait_ms && is_due(step, heard_enough_at(step, alarm, event->time))) return fire(step, alarm, *event);
    if (step->run->setup->context.level >= SK_LEVEL_5) alarm->lag = 1 + sk_minus(sk_past_now(step, alarm), event->time);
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

// `ending` cuts the wait short, but the alarm may be owed to late readings (past.h). Those switch nothing.
static bool fire_for_past(sk_rule_step *step, sk_alarm *alarm, sk_rule_event *ending)
{
    sk_excursion past;
    if (!sk_past_find(step, alarm, &past)) return true;
    sk_rule_event earlier = *ending;
    earlier.time = past.first.time + step->rule->for_ms;
    earlier.value = past.first.value;
    ending->time = sk_rule_later(ending->time, past.until);
    bool was_late = step->takes_late_sample;
    step->takes_late_sample = true;
    bool is_done = fire(step, alarm, earlier);
    step->takes_late_sample = was_late;
    return is_done;
}

static bool end(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    bool is_dropped = !strcmp(event.kind, "dropped");
    // Samples that a gateway has stored come at once, so their own times show that the condition has lasted.
    if (has(alarm, SK_ALARM_WAITING) && sk_alarm_goes_by_readings(step, alarm) && !is_dropped &&
        lasted_ms(step, alarm, event.time) > step->rule->for_ms) {
        sk_rule_event earlier = event;
        earlier.time = alarm->began + step->rule->for_ms;
        earlier.value = alarm->value;
        if (!fire(step, alarm, earlier)) return false;
    }
    if (has(alarm, SK_ALARM_WAITING) && !is_dropped && !fire_for_past(step, alarm, &event)) return false;
    sk_past_forget(step, alarm);
    bool was_active = has(alarm, SK_ALARM_ACTIVE);
    if (was_active && !is_dropped && has(alarm, SK_ALARM_UNANNOUNCED) &&
        sk_alarm_has_escaped(step, alarm, event.time)) {
        sk_rule_event earlier = event;
        earlier.value = alarm->value;
        earlier.patch = 0;
        if (!leave_silence(step, alarm, earlier)) return false;
    }
    if (was_active && alarm->changed_at) alarm->changed_at = sk_rule_later(clock_of(step), 1);
    alarm->flags &= ~(uint64_t)(SK_ALARM_ACTIVE | SK_ALARM_WAITING | SK_ALARM_INHERITED | SK_ALARM_UNDESIRED);
    alarm->due = alarm->lag = alarm->check_at = 0;
    event.patch = is_dropped ? 0 : patch_of(step->rule, alarm, SK_RULE_PATCH_RESOLVED);
    if (was_active && !alarm->id) sk_wishes_follow_event(step, &event);
    if (!was_active || !alarm->id) {
        sk_alarm_put(&step->editor, step->rule->id, alarm);
        return true;
    }
    if (has(alarm, SK_ALARM_ROUTINE)) alarm->flags |= SK_ALARM_ACKNOWLEDGED;
    if (!is_dropped && step->run->setup->context.level >= SK_LEVEL_5) sk_alarm_describe_end(step, alarm, event.value);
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

// False: it keeps its text.
static bool describe_again(const sk_rule_step *step, sk_alarm *alarm)
{
    sk_alarm_subject subject;
    if (!has(alarm, SK_ALARM_ACTIVE) || alarm->cause != sk_alarm_cause_of_subjects(step->rule) ||
        step->run->setup->context.level < SK_LEVEL_6)
        return false;
    sk_alarm_subject_read(step, sk_buffer_slice(&alarm->subject), &subject);
    sk_alarm_describe(step, alarm, sk_buffer_slice(&subject.labels));
    sk_buffer_deinit(&subject.labels);
    return true;
}

void sk_alarm_plan_again(sk_rule_step *step, enum sk_alarm_cause cause, sk_slice subject)
{
    sk_alarm alarm;
    (void)sk_alarm_get(step->run->keyspace, step->rule->id, cause, subject, &alarm);
    uint64_t due = alarm.due;
    if (has(&alarm, SK_ALARM_WAITING)) {
        uint64_t waited_ms = sk_minus(step->now_ms, alarm.began + sk_minus(alarm.lag, 1));
        alarm.due = sk_rule_later(clock_of(step) + sk_minus(sk_alarm_wait_ms(step, &alarm), waited_ms), 1);
    } else if (has(&alarm, SK_ALARM_ACTIVE) && !alarm.id && !step->rule->extras.only_switches) {
        alarm.flags |= SK_ALARM_WAITING; // it has only switched so far, and now fires
        alarm.began = sk_minus(step->now_ms, step->rule->for_ms);
        alarm.due = sk_rule_later(clock_of(step), 1);
    } else if (sk_alarm_state_of(&alarm) == SK_ALARM_FIRING) {
        plan_reminder(step, &alarm);
        if (due && due < alarm.due) alarm.due = alarm.remind_at = due;
        sk_news_follow_rule(&step->editor, step->rule, &alarm, clock_of(step));
    }
    if (describe_again(step, &alarm) || alarm.due != due) sk_alarm_put(&step->editor, step->rule->id, &alarm);
    sk_alarm_deinit(&alarm);
}

// ---- What is due ----

static void check_silence(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    if (!has(alarm, SK_ALARM_WAITING)) alarm->due = 0;
    (void)sk_alarm_ask_silences(step, alarm);
    if (alarm->shelved_until) sk_alarm_put(&step->editor, step->rule->id, alarm);
    else (void)leave_silence(step, alarm, event);
}

// A reminder that falls into a quiet time still counts, or one that always does would never be escalated.
static void remind(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    bool was_firing = sk_alarm_state_of(alarm) == SK_ALARM_FIRING;
    if (was_firing) (void)sk_alarm_ask_silences(step, alarm);
    bool is_told = was_firing && !alarm->shelved_until;
    alarm->reminders += is_level_6(step) ? was_firing : is_told;
    plan_reminder(step, alarm);
    if (is_told) (void)tell_again(step, alarm, event, "reminder");
    else sk_alarm_put(&step->editor, step->rule->id, alarm);
}

static void note_lasting(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    alarm->check_at = 0;
    if (sk_alarm_state_of(alarm) == SK_ALARM_FIRING) (void)sk_alarm_ask_silences(step, alarm);
    if (sk_alarm_state_of(alarm) == SK_ALARM_FIRING) {
        alarm->value = event.value;
        sk_alarm_describe(step, alarm, event.labels);
        sk_news_follow_lasting(&step->editor, alarm, clock_of(step));
    }
    sk_alarm_put(&step->editor, step->rule->id, alarm);
}

// One thing of those that may be due together; the alarm's timer brings the next.
static void take_timer(sk_rule_step *step, sk_alarm *alarm, sk_rule_event event)
{
    if (has(alarm, SK_ALARM_UNTOLD_ACK | SK_ALARM_UNTOLD_SHELF)) {
        (void)tell_acts(step, alarm, event);
    } else if (is_due(step, alarm->shelved_until) || (alarm->shelved_until && is_due(step, alarm->check_at))) {
        check_silence(step, alarm, event);
    } else if (is_due(step, alarm->check_at)) {
        note_lasting(step, alarm, event);
    } else if (has(alarm, SK_ALARM_WAITING) && !is_due(step, heard_enough_at(step, alarm, alarm->began))) {
        alarm->due = heard_enough_at(step, alarm, alarm->began);
        sk_alarm_put(&step->editor, step->rule->id, alarm);
    } else if (has(alarm, SK_ALARM_WAITING)) {
        event.time = alarm->began + sk_alarm_wait_ms(step, alarm);
        (void)fire(step, alarm, event);
    } else {
        remind(step, alarm, event);
    }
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
    if (row.meta == SK_CHANGE_DROPS) event.kind = "dropped";
    sk_reader time = sk_reader_make(row.bytes);
    if (row.bytes.size) event.time = sk_read_varint(&time);
    event.renews = row.meta == SK_CHANGE_RENEWS;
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

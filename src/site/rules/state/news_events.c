#include "site/rules/state/news_events.h"

#include <math.h>

#include "base/hash.h"
#include "base/words.h"
#include "site/rules/state/news.h"

// For each new row, so that those of the past cannot pile up while no message is sent.
enum { SWEPT_FOR_NEW_ROW = 3 };

// ---- Events ----

static bool is_among(const sk_news_event *event, const char *kinds)
{
    return sk_text_is_among(sk_slice_text(event->kind), kinds);
}

static uint64_t key_of(const sk_alarm_receiver *receiver, const sk_news_event *event, uint64_t flags)
{
    if (event->alarm) return event->alarm->id;
    uint64_t hash =
        sk_hash64(receiver->seed + (flags & SK_NEWS_IS_ABSENCE), event->rule->name.data, event->rule->name.size);
    return sk_hash64(hash, event->subject.data, event->subject.size) | UINT64_C(1) << 63;
}

// The events of a rule without SEVERITY count as warnings.
static uint64_t severity_of(const sk_news_event *event)
{
    return event->alarm ? sk_alarm_severity(event->rule, event->subject) : SK_SEVERITY_WARNING;
}

static uint64_t flags_of(const sk_news_event *event)
{
    const sk_alarm *alarm = event->alarm;
    uint64_t flags = is_among(event, "dropped") ? SK_NEWS_IS_DROPPED : 0;
    if (alarm ? alarm->flags & SK_ALARM_ACTIVE : is_among(event, "firing absent")) flags |= SK_NEWS_IS_ACTIVE;
    if (alarm ? alarm->cause == SK_ALARM_ABSENCE : is_among(event, "absent present")) flags |= SK_NEWS_IS_ABSENCE;
    if (alarm && (alarm->flags & SK_ALARM_ACKNOWLEDGED))
        flags |= SK_NEWS_IS_ACKNOWLEDGED | (alarm->flags & SK_ALARM_RETURNED ? SK_NEWS_IS_OVERTAKEN : 0);
    if (alarm && alarm->shelved_until) flags |= SK_NEWS_IS_SHELVED | (alarm->changed_at ? SK_NEWS_IS_OWED : 0);
    return flags;
}

// `news` is zeroed if the alarm had no row. The end of a shelf begins an episode, since it is told like a beginning.
static void change(const sk_alarm_receiver *receiver, sk_news *news, const sk_news_event *event, uint64_t flags,
                   uint64_t clock_ms)
{
    bool is_active = flags & SK_NEWS_IS_ACTIVE, was_active = news->flags & SK_NEWS_IS_ACTIVE;
    bool begins = is_active && (!was_active || is_among(event, "firing absent"));
    bool is_flapping = news->flags & SK_NEWS_IS_FLAPPING;
    bool is_fresh = (begins && !sk_news_is_held(receiver, news, clock_ms)) || is_among(event, "unshelved");
    bool returns = begins && !is_fresh && event->alarm && event->alarm->check_at; // only from level 6 on
    if (returns && severity_of(event) == SK_SEVERITY_CRITICAL) flags |= SK_NEWS_IS_RATIONED;
    if (is_fresh || (flags & SK_NEWS_IS_RATIONED)) {
        news->episode = clock_ms > news->episode ? clock_ms : news->episode + 1;
        news->began = event->alarm ? event->alarm->since : event->time;
    } else if (returns) {
        flags |= SK_NEWS_IS_EXCUSED;
    } else if (is_active) {
        flags |= news->flags & (SK_NEWS_IS_EXCUSED | SK_NEWS_IS_LASTING);
    }
    if (!is_fresh) flags |= news->flags & SK_NEWS_IS_RATIONED;
    if (begins) is_flapping = news->changed_at && !was_active && clock_ms < news->changed_at + receiver->hold_ms;
    if (is_active != was_active) news->changed_at = clock_ms ? clock_ms : 1;
    if (is_active) news->alarming_value = event->value;
    // An operator's act leaves the value that has ended the condition.
    if (!is_among(event, "acknowledged shelved")) news->value = event->value;
    if (!is_active && !was_active) flags |= news->flags & SK_NEWS_IS_DROPPED;
    news->flags = flags | (is_flapping ? SK_NEWS_IS_FLAPPING : 0);
    news->reminder += is_among(event, "reminder");
    news->severity = severity_of(event);
    news->time = event->time;
    news->rule = event->rule->name;
    news->subject = event->subject;
    if (!event->alarm) return;
    news->reminders = event->alarm->reminders;
    news->text = sk_buffer_slice(&event->alarm->text);
    news->user = sk_buffer_slice(&event->alarm->user);
    news->comment = sk_buffer_slice(&event->alarm->comment);
}

static bool reaches(const sk_alarm_receiver *receiver, const sk_news_event *event)
{
    return sk_slice_equal(event->rule->texts[SK_RULE_TO], receiver->stream) &&
           sk_receiver_hears(receiver, event->rule->name, severity_of(event));
}

// A row that exists is always kept up to date, so that the end of what was told is told, whatever has been changed.
static void follow(sk_rule_editor *editor, const sk_alarm_receiver *receiver, const sk_news_event *event,
                   uint64_t flags, uint64_t clock_ms)
{
    sk_news news;
    if (!sk_news_get(editor->keyspace, receiver, key_of(receiver, event, flags), &news)) {
        if (!(flags & SK_NEWS_IS_ACTIVE) || (flags & SK_NEWS_IS_OWED) || !reaches(receiver, event)) return;
        sk_news_look look;
        sk_news_look_init(&look, editor->keyspace, receiver, clock_ms);
        sk_news_sweep(editor, &look, sk_hash_mix(clock_ms, news.key), SWEPT_FOR_NEW_ROW);
    }
    change(receiver, &news, event, flags, clock_ms);
    sk_news_put(editor, receiver, &news);
}

void sk_news_follow(sk_rule_editor *editor, const sk_news_event *event, uint64_t clock_ms)
{
    sk_alarm_receiver receiver;
    if (event->alarm ? !event->alarm->id : !is_among(event, "firing resolved absent present dropped")) return;
    if (event->alarm && (event->alarm->flags & SK_ALARM_UNANNOUNCED))
        return; // so it overwrites no episode that is owed
    for (size_t i = 0; sk_receiver_at(editor->keyspace, i, &receiver); i++) {
        uint64_t flags = flags_of(event);
        editor->keyspace->machine.work++;
        follow(editor, &receiver, event, flags, clock_ms);
        // Without SEVERITY, one event ends both alarms of a series that is gone.
        if (!event->alarm && (flags & SK_NEWS_IS_DROPPED))
            follow(editor, &receiver, event, flags | SK_NEWS_IS_ABSENCE, clock_ms);
    }
}

void sk_news_follow_lasting(sk_rule_editor *editor, const sk_alarm *alarm, uint64_t clock_ms)
{
    sk_alarm_receiver receiver;
    sk_news news;
    for (size_t i = 0; sk_receiver_at(editor->keyspace, i, &receiver); i++) {
        if (!sk_news_get(editor->keyspace, &receiver, alarm->id, &news) ||
            !(news.flags & (SK_NEWS_IS_EXCUSED | SK_NEWS_IS_RATIONED)))
            continue;
        if (news.flags & SK_NEWS_IS_EXCUSED) news.episode = sk_rule_later(clock_ms, news.episode + 1);
        news.flags = (news.flags & ~(uint64_t)(SK_NEWS_IS_EXCUSED | SK_NEWS_IS_RATIONED)) | SK_NEWS_IS_LASTING;
        news.began = alarm->since;
        news.alarming_value = news.value = alarm->value;
        news.text = sk_buffer_slice(&alarm->text);
        sk_news_put(editor, &receiver, &news);
    }
}

// ---- A receiver that is new, or hears of more than before, or of a rule that was replaced ----

static void add_missing(sk_rule_editor *editor, const sk_alarm_receiver *receiver, const sk_news_event *event,
                        uint64_t clock_ms)
{
    sk_news news;
    uint64_t flags = flags_of(event);
    if (!sk_news_get(editor->keyspace, receiver, key_of(receiver, event, flags), &news))
        follow(editor, receiver, event, flags, clock_ms);
}

static sk_news_event firing_of(const sk_rule *rule, const sk_alarm *alarm)
{
    return (sk_news_event){rule, "firing", sk_buffer_slice(&alarm->subject), alarm->since, alarm->value, alarm};
}

void sk_news_follow_rule(sk_rule_editor *editor, const sk_rule *rule, const sk_alarm *alarm, uint64_t clock_ms)
{
    sk_news_event event = firing_of(rule, alarm);
    sk_alarm_receiver receiver;
    for (size_t i = 0; sk_receiver_at(editor->keyspace, i, &receiver); i++) {
        editor->keyspace->machine.work++;
        add_missing(editor, &receiver, &event, clock_ms);
    }
}

static uint64_t add_alarms(sk_rule_editor *editor, const sk_alarm_receiver *receiver, const sk_rule *rule,
                           uint64_t clock_ms)
{
    uint64_t count = sk_alarm_count(editor->keyspace, rule, SK_ALARM_FIRING);
    for (uint64_t i = 0; i < count; i++) {
        sk_alarm alarm;
        if (sk_alarm_at(editor->keyspace, rule->id, SK_ALARM_FIRING, i, &alarm)) {
            sk_news_event event = firing_of(rule, &alarm);
            add_missing(editor, receiver, &event, clock_ms);
        }
        sk_alarm_deinit(&alarm);
    }
    return count;
}

// A rule without SEVERITY knows neither since when a series has been firing, nor at which value.
static uint64_t add_series(sk_rule_editor *editor, const sk_alarm_receiver *receiver, const sk_rule *rule,
                           bool are_absent, uint64_t clock_ms)
{
    sk_rule_row group = {.kind = are_absent ? SK_RULE_ROW_ABSENT : SK_RULE_ROW_FIRING, .id = rule->id};
    sk_buffer subject = {0};
    uint64_t count = 0;
    for (sk_slice key; sk_rule_row_at(editor->keyspace, &group, count, &key, &(sk_value){0}); count++) {
        sk_buffer_set(&subject, key);
        sk_news_event event = {rule, are_absent ? "absent" : "firing", sk_buffer_slice(&subject), 0, NAN, NULL};
        add_missing(editor, receiver, &event, clock_ms);
    }
    sk_buffer_deinit(&subject);
    return count;
}

uint64_t sk_news_catch_up(sk_rule_editor *editor, const sk_alarm_receiver *receiver, uint64_t clock_ms)
{
    sk_rule rule;
    uint64_t count = 0;
    for (size_t i = 0; sk_rule_at(editor->keyspace, i, &rule); i++) {
        if (rule.severity) count += add_alarms(editor, receiver, &rule, clock_ms);
        else
            count += add_series(editor, receiver, &rule, false, clock_ms) +
                     add_series(editor, receiver, &rule, true, clock_ms);
    }
    return count;
}

#include "site/rules/state/alarm.h"

#include "base/numbers.h"
#include "base/words.h"
#include "wire/codec.h"

#define NUMBERS(X) X(flags) X(reminders) X(since) X(began) X(acted) X(due) X(shelved_until) X(remind_at)
#define TEXTS(X)   X(text) X(user) X(comment)

static const enum sk_rule_row_kind lists[SK_ALARM_CLOSED] = {SK_RULE_ROW_ALARM_FIRING, SK_RULE_ROW_ALARM_SEEN,
                                                             SK_RULE_ROW_ALARM_RESOLVED, SK_RULE_ROW_ALARM_SHELVED};

enum sk_severity sk_alarm_severity(const sk_rule *rule, sk_slice subject)
{
    if (rule->watches == SK_RULE_HEALTH && sk_text_begins(subject, sk_slice_text(SK_ALARM_AGAINST)))
        return SK_SEVERITY_CRITICAL;
    if (rule->watches == SK_RULE_HEALTH && sk_text_is_among(subject, SK_ALARM_REPLACED " " SK_ALARM_ADDRESS_TAKEN))
        return SK_SEVERITY_CRITICAL;
    bool is_store = sk_text_take(&subject, SK_ALARM_STORE) && (!subject.size || subject.data[0] == '/');
    return rule->watches == SK_RULE_HEALTH && is_store ? SK_SEVERITY_CRITICAL : rule->severity;
}

const char *sk_alarm_state_name(enum sk_alarm_state state)
{
    static const char *const names[] = {"firing", "acknowledged", "resolved", "shelved", "closed"};
    return names[state];
}

enum sk_alarm_state sk_alarm_state_of(const sk_alarm *alarm)
{
    bool active = alarm->flags & SK_ALARM_ACTIVE, seen = alarm->flags & SK_ALARM_ACKNOWLEDGED;
    if (!alarm->id || (seen && !active)) return SK_ALARM_CLOSED;
    if (alarm->shelved_until) return SK_ALARM_SHELVED;
    return !active ? SK_ALARM_RESOLVED : seen ? SK_ALARM_SEEN : SK_ALARM_FIRING;
}

bool sk_alarm_has_cause(const sk_rule *rule, enum sk_alarm_cause cause)
{
    if (!rule->severity) return false;
    if (cause == SK_ALARM_ABSENCE && sk_rule_tells_unknown(rule)) return true;
    if (rule->watches != SK_RULE_SERIES) return cause == sk_alarm_cause_of_subjects(rule);
    return cause == SK_ALARM_VALUE ? rule->threshold != SK_RULE_NO_THRESHOLD : rule->idle_ms != 0;
}

// ---- Reading ----

uint64_t sk_alarm_unknown_since(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject)
{
    return (uint64_t)sk_double_of(sk_rule_row_number(keyspace, SK_RULE_ROW(UNSEEN, .id = rule, .name = subject)));
}

bool sk_alarm_get(const sk_keyspace *keyspace, uint64_t rule, enum sk_alarm_cause cause, sk_slice subject,
                  sk_alarm *out)
{
    sk_value row;
    *out = (sk_alarm){.cause = cause};
    sk_buffer_set(&out->subject, subject);
    if (!sk_rule_row_get(keyspace, &(sk_rule_row){SK_RULE_ROW_ALARM, rule, subject, 1, {cause}}, &row)) return false;
    sk_reader reader = sk_reader_make(row.bytes);
    out->id = row.meta;
    out->value = sk_double_of(sk_read_u64(&reader));
#define X(field) out->field = sk_read_varint(&reader);
    NUMBERS(X)
#undef X
#define X(field) sk_buffer_set(&out->field, sk_read_sized(&reader));
    TEXTS(X)
#undef X
    if (sk_reader_left(&reader)) out->lag = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) out->changed_at = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) out->check_at = sk_read_varint(&reader);
    return true;
}

static enum sk_alarm_cause cause_of(uint64_t stored)
{
    return stored ? SK_ALARM_ABSENCE : SK_ALARM_VALUE;
}

bool sk_alarm_find(const sk_keyspace *keyspace, uint64_t rule, uint64_t id, sk_alarm *out)
{
    sk_value row;
    *out = (sk_alarm){0};
    for (size_t i = 0; i < SK_ALARM_CLOSED; i++) {
        if (sk_rule_row_get(keyspace, &(sk_rule_row){lists[i], rule, {0}, 1, {id}}, &row))
            return sk_alarm_get(keyspace, rule, cause_of(row.meta), row.bytes, out);
    }
    return false;
}

bool sk_alarm_at(const sk_keyspace *keyspace, uint64_t rule, enum sk_alarm_state state, uint64_t index, sk_alarm *out)
{
    sk_value row;
    *out = (sk_alarm){0};
    return sk_rule_row_at(keyspace, &(sk_rule_row){.kind = lists[state], .id = rule}, index, &(sk_slice){0}, &row) &&
           sk_alarm_get(keyspace, rule, cause_of(row.meta), row.bytes, out);
}

uint64_t sk_alarm_timer_first(const sk_keyspace *keyspace, uint64_t rule)
{
    sk_slice rest;
    bool found = sk_rule_row_at(keyspace, SK_RULE_ROW(ALARM_TIMER, .id = rule), 0, &rest, &(sk_value){0});
    return found ? sk_rule_take_number(&rest) : SK_RULE_NEVER;
}

bool sk_alarm_first_due(const sk_keyspace *keyspace, uint64_t rule, uint64_t clock_ms, sk_alarm *out)
{
    sk_slice rest;
    *out = (sk_alarm){0};
    if (!sk_rule_row_at(keyspace, SK_RULE_ROW(ALARM_TIMER, .id = rule), 0, &rest, &(sk_value){0}) ||
        sk_rule_take_number(&rest) > clock_ms)
        return false;
    enum sk_alarm_cause cause = cause_of(sk_rule_take_number(&rest));
    return sk_alarm_get(keyspace, rule, cause, rest, out);
}

uint64_t sk_alarm_count(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_alarm_state state)
{
    if (rule->severity) return sk_rule_row_count(keyspace, &(sk_rule_row){.kind = lists[state], .id = rule->id});
    if (state != SK_ALARM_FIRING) return 0;
    return sk_rule_row_count(keyspace, SK_RULE_ROW(FIRING, .id = rule->id)) +
           sk_rule_row_count(keyspace, SK_RULE_ROW(ABSENT, .id = rule->id));
}

void sk_alarm_deinit(sk_alarm *alarm)
{
    sk_buffer_deinit(&alarm->subject);
#define X(field) sk_buffer_deinit(&alarm->field);
    TEXTS(X)
#undef X
}

// ---- Writing ----

void sk_alarm_note_act(sk_alarm *alarm, uint64_t now_ms, sk_slice user, sk_slice comment)
{
    alarm->acted = now_ms;
    sk_buffer_set(&alarm->user, user);
    sk_buffer_set(&alarm->comment, comment);
    if (!(alarm->flags & SK_ALARM_WAITING)) alarm->due = 0;
}

static uint64_t or_never(uint64_t clock_ms)
{
    return clock_ms ? clock_ms : SK_RULE_NEVER;
}

static uint64_t timer_of(const sk_alarm *alarm)
{
    if (alarm->flags & (SK_ALARM_UNTOLD_ACK | SK_ALARM_UNTOLD_SHELF)) return 0;
    return sk_min(or_never(alarm->due), sk_min(or_never(alarm->shelved_until), or_never(alarm->check_at)));
}

static void move_timer(sk_rule_editor *editor, uint64_t rule, const sk_alarm *old, const sk_alarm *alarm)
{
    sk_rule_row row = {
        SK_RULE_ROW_ALARM_TIMER, rule, sk_buffer_slice(&alarm->subject), 2, {timer_of(old), alarm->cause}};
    if (timer_of(old) == timer_of(alarm)) return;
    if (timer_of(old) != SK_RULE_NEVER) sk_rule_row_remove(editor, &row);
    row.numbers[0] = timer_of(alarm);
    if (timer_of(alarm) != SK_RULE_NEVER) sk_rule_row_put(editor, &row, (sk_slice){0}, 0);
}

static void move_listing(sk_rule_editor *editor, uint64_t rule, const sk_alarm *old, const sk_alarm *alarm)
{
    enum sk_alarm_state from = sk_alarm_state_of(old), to = sk_alarm_state_of(alarm);
    if (from == to && old->id == alarm->id) return;
    if (from != SK_ALARM_CLOSED) sk_rule_row_remove(editor, &(sk_rule_row){lists[from], rule, {0}, 1, {old->id}});
    if (to != SK_ALARM_CLOSED)
        sk_rule_row_put(editor, &(sk_rule_row){lists[to], rule, {0}, 1, {alarm->id}}, sk_buffer_slice(&alarm->subject),
                        alarm->cause);
}

void sk_alarm_put(sk_rule_editor *editor, uint64_t rule, const sk_alarm *alarm)
{
    sk_alarm old;
    sk_rule_row row = {SK_RULE_ROW_ALARM, rule, sk_buffer_slice(&alarm->subject), 1, {alarm->cause}};
    bool had = sk_alarm_get(editor->keyspace, rule, alarm->cause, row.name, &old);
    move_timer(editor, rule, &old, alarm);
    move_listing(editor, rule, &old, alarm);
    sk_alarm_deinit(&old);
    if (sk_alarm_state_of(alarm) == SK_ALARM_CLOSED && timer_of(alarm) == SK_RULE_NEVER &&
        !(alarm->flags & (SK_ALARM_ACTIVE | SK_ALARM_INHERITED))) {
        if (had) sk_rule_row_remove(editor, &row);
        return;
    }
    sk_buffer bytes = {0};
    sk_write_u64(&bytes, sk_bits_of(alarm->value));
#define X(field) sk_write_varint(&bytes, alarm->field);
    NUMBERS(X)
#undef X
#define X(field) sk_write_sized(&bytes, sk_buffer_slice(&alarm->field));
    TEXTS(X)
#undef X
    if (alarm->lag || alarm->changed_at || alarm->check_at) sk_write_varint(&bytes, alarm->lag);
    if (alarm->changed_at || alarm->check_at) sk_write_varint(&bytes, alarm->changed_at);
    if (alarm->check_at) sk_write_varint(&bytes, alarm->check_at);
    sk_rule_row_put(editor, &row, sk_buffer_slice(&bytes), alarm->id);
    sk_buffer_deinit(&bytes);
}

bool sk_alarm_is_acknowledged(const sk_keyspace *keyspace, uint64_t rule, enum sk_alarm_cause cause, sk_slice subject)
{
    sk_alarm alarm;
    bool found = sk_alarm_get(keyspace, rule, cause, subject, &alarm);
    sk_alarm_deinit(&alarm);
    return found && (alarm.flags & SK_ALARM_ACKNOWLEDGED);
}

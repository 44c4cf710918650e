#include "site/rules/state/outdated.h"

#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/alarm.h"

enum { PERIODS_MAX = 64, RECONNECT_MS = 60 * 1000 };

#define MARK(rule, subject) SK_RULE_ROW(OUTDATED, .id = (rule)->id, .name = (subject))
#define WISH_ROWS(rule)     SK_RULE_ROW(WISH, .id = (rule)->id)

// Silence is the very condition of a plain rule that compares nothing.
bool sk_rule_can_be_outdated(const sk_rule *rule)
{
    bool has_values = rule->watches == SK_RULE_QUERY || (sk_rule_is_of_series(rule) && rule->threshold);
    return has_values && sk_rule_tells_unknown(rule) && rule->texts[SK_RULE_DEVICE].size;
}

static void outdate_rule(sk_rule_editor *editor, const sk_rule *rule)
{
    sk_buffer device = {0};
    sk_value told;
    for (sk_slice next; sk_rule_row_after(editor->keyspace, WISH_ROWS(rule), sk_buffer_slice(&device), &next, &told);) {
        sk_buffer_set(&device, next);
        sk_rule_row_put(editor, SK_RULE_ROW(WISH, .id = rule->id, .name = sk_buffer_slice(&device)), (sk_slice){0},
                        told.meta | SK_WISH_ROW_OUTDATED);
        editor->keyspace->machine.work++;
    }
    sk_buffer_deinit(&device);
    sk_rule_row_put(editor, MARK(rule, (sk_slice){0}), (sk_slice){0}, 0);
}

// Another space copies only the latest outage, so it cannot tell whether the registry has marked its wishes.
void sk_rules_outdate(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_rule rule;
    if (keyspace->is_default && !sk_outage_may_outdate(outage)) return;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (sk_rule_can_be_outdated(&rule)) outdate_rule(&(sk_rule_editor){.keyspace = keyspace}, &rule);
    }
}

bool sk_rule_is_outdated(const sk_keyspace *keyspace, const sk_rule *rule)
{
    sk_value told;
    if (!sk_rule_can_be_outdated(rule) || !sk_rule_row_count(keyspace, MARK(rule, (sk_slice){0}))) return false;
    for (sk_slice device = {0}; sk_rule_row_after(keyspace, WISH_ROWS(rule), device, &device, &told);) {
        if (told.meta & SK_WISH_ROW_OUTDATED) return true;
    }
    return sk_rule_row_exists(keyspace, MARK(rule, (sk_slice){0}));
}

bool sk_subject_is_outdated(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    return sk_rule_can_be_outdated(rule) && (sk_rule_row_exists(keyspace, MARK(rule, (sk_slice){0})) ||
                                             sk_rule_row_exists(keyspace, MARK(rule, subject)));
}

bool sk_darkness_has_outlasted(const sk_keyspace *keyspace, const sk_rule *rule, const sk_rule_input *input,
                               uint64_t time)
{
    uint64_t hold_ms =
        rule->idle_ms ? rule->idle_ms : sk_rule_pace_ms(keyspace, rule, input->series, time, input->lookback_ms);
    if (hold_ms == UINT64_MAX) return false;
    if (!sk_site_time_is_sure(keyspace) || input->has_wrong_date) return true;
    sk_time_period dark = {.to_ms = sk_min(time, sk_outage_latest(keyspace).dark.from_ms)};
    for (size_t i = 0; sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, dark.to_ms, &dark); i++) {
        if (dark.to_ms - dark.from_ms > hold_ms || i == PERIODS_MAX) return true;
    }
    return false;
}

// For how long the site was up in that period.
static uint64_t uptime_ms(const sk_keyspace *keyspace, uint64_t from, uint64_t to)
{
    uint64_t up_ms = sk_minus(to, from);
    sk_time_period dark = {.to_ms = from};
    for (size_t i = 0;
         i < PERIODS_MAX && sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, dark.to_ms, &dark); i++)
        up_ms = sk_minus(up_ms, sk_minus(sk_min(dark.to_ms, to), sk_rule_later(dark.from_ms, from)));
    return up_ms;
}

bool sk_for_awaits_rest(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject, uint64_t for_ms,
                        sk_time_period up)
{
    sk_alarm alarm;
    bool holds = sk_alarm_get(keyspace, rule, SK_ALARM_VALUE, subject, &alarm) &&
                 (alarm.flags & (SK_ALARM_WAITING | SK_ALARM_ACTIVE));
    uint64_t began_ms = alarm.flags & SK_ALARM_WAITING ? alarm.began : sk_minus(alarm.since, for_ms);
    sk_alarm_deinit(&alarm);
    if (!holds || began_ms >= up.from_ms) return false;
    uint64_t served_ms = uptime_ms(keyspace, began_ms, up.from_ms);
    return served_ms < for_ms && up.to_ms < up.from_ms + sk_rule_later(for_ms - served_ms, RECONNECT_MS);
}

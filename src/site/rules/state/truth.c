#include "site/rules/state/truth.h"

#include "site/rules/state/other_sites.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/unknown.h"

static bool has_row(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_rule_row_kind kind, sk_slice name)
{
    return sk_rule_row_exists(keyspace, &(sk_rule_row){.kind = kind, .id = rule->id, .name = name});
}

static bool has_any(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_rule_row_kind kind)
{
    return sk_rule_row_count(keyspace, &(sk_rule_row){.kind = kind, .id = rule->id}) > 0;
}

static bool is_active(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_alarm_cause cause, sk_slice subject)
{
    sk_alarm alarm;
    if (!rule->severity)
        return has_row(keyspace, rule, cause == SK_ALARM_VALUE ? SK_RULE_ROW_FIRING : SK_RULE_ROW_ABSENT, subject);
    bool found = sk_alarm_get(keyspace, rule->id, cause, subject, &alarm);
    sk_alarm_deinit(&alarm);
    return found && (alarm.flags & SK_ALARM_ACTIVE);
}

static bool is_silenced(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_alarm_cause cause, sk_slice subject)
{
    sk_alarm alarm;
    if (!rule->extras.until_ack) return false;
    bool found = sk_alarm_get(keyspace, rule->id, cause, subject, &alarm);
    sk_alarm_deinit(&alarm);
    return found && (alarm.flags & SK_ALARM_ACKNOWLEDGED);
}

// Silence is the very condition of a rule that compares nothing.
static bool is_about_silence(const sk_rule *rule)
{
    return rule->watches == SK_RULE_SERIES && !rule->threshold;
}

enum sk_truth sk_rule_truth_for(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    sk_rule_track track;
    bool has_track = sk_rule_track_get(keyspace, rule->id, subject, &track);
    if (is_active(keyspace, rule, SK_ALARM_ABSENCE, subject)) {
        if (!is_about_silence(rule) || !has_track) return SK_TRUTH_UNKNOWN;
        return is_silenced(keyspace, rule, SK_ALARM_ABSENCE, subject) ? SK_TRUTH_FALSE : SK_TRUTH_TRUE;
    }
    if (has_row(keyspace, rule, SK_RULE_ROW_UNSEEN, subject)) return SK_TRUTH_UNKNOWN;
    if (has_row(keyspace, rule, SK_RULE_ROW_UNKNOWN, subject) || has_row(keyspace, rule, SK_RULE_ROW_STALE, subject))
        return SK_TRUTH_PENDING;
    bool holds = is_active(keyspace, rule, SK_ALARM_VALUE, subject) && !(track.flags & SK_TRACK_RAISED_LATE);
    return holds && !is_silenced(keyspace, rule, SK_ALARM_VALUE, subject) ? SK_TRUTH_TRUE : SK_TRUTH_FALSE;
}

bool sk_rule_has_held_for(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    return (has_row(keyspace, rule, SK_RULE_ROW_FIRING, subject) ||
            has_row(keyspace, rule, SK_RULE_ROW_CONDITION, subject)) &&
           !is_silenced(keyspace, rule, SK_ALARM_VALUE, subject);
}

bool sk_rule_has_held(const sk_keyspace *keyspace, const sk_rule *rule)
{
    static const enum sk_rule_row_kind lists[] = {SK_RULE_ROW_FIRING, SK_RULE_ROW_CONDITION};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const sk_rule_row list = {.kind = lists[i], .id = rule->id};
        for (sk_slice subject = {0}; sk_rule_row_after(keyspace, &list, subject, &subject, &(sk_value){0});) {
            if (sk_rule_has_held_for(keyspace, rule, subject) && !sk_rule_subject_is_foreign(keyspace, rule, subject))
                return true;
        }
    }
    return false;
}

static bool has_live_series(const sk_keyspace *keyspace, const sk_rule *rule)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_slice key;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, SK_RULE_ROW(TRACK, .id = rule->id), i, &key, &(sk_value){0}); i++) {
        if (sk_series_get(&store, key, &series) && series.filled && !sk_series_retired_since(keyspace, key, &series) &&
            !sk_rule_subject_is_foreign(keyspace, rule, key))
            return true;
    }
    return false;
}

bool sk_rule_is_unjudged(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return has_any(keyspace, rule, SK_RULE_ROW_REVIEW) || has_any(keyspace, rule, SK_RULE_ROW_SCAN) ||
           (sk_rule_is_found_by_leader(rule) && !has_any(keyspace, rule, SK_RULE_ROW_JUDGED));
}

enum sk_truth sk_rule_truth(const sk_keyspace *keyspace, const sk_rule *rule)
{
    static const enum sk_rule_row_kind lists[] = {SK_RULE_ROW_FIRING,  SK_RULE_ROW_CONDITION, SK_RULE_ROW_ABSENT,
                                                  SK_RULE_ROW_UNKNOWN, SK_RULE_ROW_UNSEEN,    SK_RULE_ROW_STALE};
    if (rule->paused || has_any(keyspace, rule, SK_RULE_ROW_REVIEW)) return SK_TRUTH_PENDING;
    if (is_active(keyspace, rule, SK_ALARM_ABSENCE, SK_SUBJECT_RULE)) return SK_TRUTH_UNKNOWN;
    if (sk_rule_is_found_by_leader(rule) && !has_any(keyspace, rule, SK_RULE_ROW_JUDGED)) return SK_TRUTH_PENDING;
    bool is_pending = has_any(keyspace, rule, SK_RULE_ROW_SCAN) || has_any(keyspace, rule, SK_RULE_ROW_CHANGED) ||
                      sk_rule_agenda_first(keyspace, rule->id, &(sk_slice){0}) == 0 ||
                      (rule->watches == SK_RULE_SERIES && !has_live_series(keyspace, rule));
    enum sk_truth truth = is_pending ? SK_TRUTH_PENDING : SK_TRUTH_FALSE;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const sk_rule_row list = {.kind = lists[i], .id = rule->id};
        sk_slice subject;
        for (uint64_t at = 0; truth != SK_TRUTH_TRUE && sk_rule_row_at(keyspace, &list, at, &subject, &(sk_value){0});
             at++) {
            enum sk_truth its = sk_rule_truth_for(keyspace, rule, subject);
            if (its > truth && !sk_rule_subject_is_foreign(keyspace, rule, subject)) truth = its;
        }
    }
    return truth;
}

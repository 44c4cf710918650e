#include "site/rules/state/truth.h"

#include <stdio.h>
#include "base/json_read.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/wanted.h"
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

bool sk_rule_has_told_unknown(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    return is_active(keyspace, rule, SK_ALARM_ABSENCE, subject);
}

static bool is_silenced(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_alarm_cause cause, sk_slice subject)
{
    return rule->extras.until_ack && sk_alarm_is_acknowledged(keyspace, rule->id, cause, subject);
}

static bool has_word(const sk_rule *rule, sk_slice text, bool (*fits)(const sk_rule *rule, const char *word))
{
    sk_slice patch;
    char word[SK_ORDER_VALUE_SIZE];
    if (!sk_json_read(text, &patch)) return false;
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_switch_word(value, word);
        if (fits(rule, word)) return true;
    }
    return false;
}

static bool stops(const sk_rule *rule, const char *word)
{
    return sk_word_stops(word);
}

static bool is_any(const sk_rule *rule, const char *word)
{
    return *word;
}

bool sk_rule_latches(const sk_rule *rule)
{
    return !has_word(rule, rule->texts[SK_RULE_PATCH_RESOLVED], is_any);
}

static bool is_cut_out(const sk_rule *rule, const char *word)
{
    return sk_word_cuts_out(word, rule->severity, sk_rule_latches(rule), rule->extras.least_ms[0]);
}

bool sk_rule_cuts_out(const sk_rule *rule)
{
    return has_word(rule, rule->texts[SK_RULE_PATCH_FIRING], is_cut_out);
}

bool sk_rule_holds_stopped(const sk_rule *rule)
{
    return has_word(rule, rule->texts[SK_RULE_PATCH_FIRING], stops);
}

static bool does_more(const sk_rule *rule, const char *word)
{
    return !sk_word_stops(word);
}

bool sk_rule_only_stops(const sk_rule *rule)
{
    return sk_rule_holds_stopped(rule) && !has_word(rule, rule->texts[SK_RULE_PATCH_FIRING], does_more);
}

bool sk_rule_stops_urgently(const sk_rule *rule)
{
    sk_slice first, second;
    char word[SK_ORDER_VALUE_SIZE];
    if (!sk_json_read(rule->texts[SK_RULE_PATCH_FIRING], &first)) return false;
    if (!sk_json_read(rule->texts[SK_RULE_PATCH_RESOLVED], &second)) second = (sk_slice){0};
    for (sk_slice name, value; sk_json_next(&first, &name, &value);) {
        // Each switch latches by itself, as in the registry.
        bool latches = !sk_json_member(second, sk_switch_key(name)).size;
        sk_switch_word(value, word);
        if (sk_word_stops(word) && !sk_word_is_urgent(rule->severity, latches)) return false;
    }
    return sk_rule_holds_stopped(rule);
}

bool sk_rule_rests_stopped(const sk_rule *rule)
{
    return has_word(rule, rule->texts[SK_RULE_PATCH_RESOLVED], stops);
}

bool sk_rule_has_safe_stop(const sk_rule *rule)
{
    char safe[SK_ORDER_VALUE_SIZE];
    snprintf(safe, sizeof safe, "%.*s", (int)rule->extras.safe.size, (const char *)rule->extras.safe.data);
    return sk_word_stops(safe);
}

bool sk_rule_protects(const sk_rule *rule)
{
    sk_slice second = rule->texts[SK_RULE_PATCH_RESOLVED];
    return sk_rule_holds_stopped(rule) ||
           (rule->severity == SK_SEVERITY_CRITICAL && second.size && !sk_rule_rests_stopped(rule));
}

// Silence is the very condition of a rule that compares nothing.
static bool is_about_silence(const sk_rule *rule)
{
    return rule->watches == SK_RULE_SERIES && !rule->threshold;
}

static unsigned truth_of_value(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    if (!has_row(keyspace, rule, SK_RULE_ROW_FIRING, subject) &&
        !has_row(keyspace, rule, SK_RULE_ROW_CONDITION, subject))
        return 0;
    if (is_silenced(keyspace, rule, SK_ALARM_VALUE, subject)) return SK_TRUTH_ACKED;
    return is_active(keyspace, rule, SK_ALARM_VALUE, subject) ? SK_TRUTH_HELD : SK_TRUTH_WAITS;
}

unsigned sk_rule_truth_for(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    sk_rule_track track;
    bool has_track = sk_rule_track_get(keyspace, rule->id, subject, &track);
    if (!has_track && sk_subject_only_warns(subject)) return 0;
    if (has_track && has_row(keyspace, rule, SK_RULE_ROW_INPUT, subject)) return SK_TRUTH_HELD; // step/barred.h
    bool is_absent = is_active(keyspace, rule, SK_ALARM_ABSENCE, subject);
    if (is_absent && is_about_silence(rule) && has_track)
        return is_silenced(keyspace, rule, SK_ALARM_ABSENCE, subject) ? SK_TRUTH_ACKED : SK_TRUTH_HOLDS;
    sk_value stale;
    bool is_stale = sk_rule_row_get(keyspace, SK_RULE_ROW(STALE, .id = rule->id, .name = subject), &stale);
    bool is_tripped =
        (track.flags & SK_TRACK_RAISED_LATE) && (track.flags & SK_TRACK_TRIPPED) && sk_rule_protects(rule);
    // A later reading has said otherwise.
    bool is_late = ((track.flags & SK_TRACK_RAISED_LATE) && !is_tripped) || stale.bytes.size;
    unsigned truth = is_late ? 0 : truth_of_value(keyspace, rule, subject);
    if (stale.bytes.size && stale.meta) truth = SK_TRUTH_ACKED; // it has run out
    unsigned tripped = is_tripped && truth == SK_TRUTH_HELD ? SK_TRUTH_TRIPPED : 0;
    // Old readings release no cut-out, and a blind one least of all.
    if (is_absent)
        return truth | tripped | SK_TRUTH_UNKNOWN | (is_stale && sk_rule_protects(rule) ? SK_TRUTH_PENDING : 0);
    // Under a guess a live reading may be stale too (device_clock.h), and a cut-out does not wait to learn which it is.
    bool may_be_live = is_tripped || (is_stale && !sk_site_time_is_sure(keyspace));
    bool cuts_out = may_be_live && truth == SK_TRUTH_HELD && sk_rule_protects(rule);
    if (is_stale && !stale.bytes.size && !cuts_out) truth |= SK_TRUTH_PENDING;
    bool is_unseen = cuts_out ? sk_rule_subject_is_dead(keyspace, rule, subject)
                              : has_row(keyspace, rule, SK_RULE_ROW_UNSEEN, subject);
    if (is_unseen || (track.flags & SK_TRACK_WITHHELD)) return truth | tripped | SK_TRUTH_UNKNOWN;
    if (has_row(keyspace, rule, SK_RULE_ROW_UNKNOWN, subject)) truth |= SK_TRUTH_PENDING;
    if (truth != SK_TRUTH_HELD) return truth;
    return cuts_out ? SK_TRUTH_TRIPS : SK_TRUTH_HOLDS;
}

bool sk_rule_subject_is_dead(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    sk_value row;
    return sk_rule_row_get(keyspace, SK_RULE_ROW(UNSEEN, .id = rule->id, .name = subject), &row) && !row.bytes.size;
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

bool sk_rule_is_judged(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return !rule->paused && !has_any(keyspace, rule, SK_RULE_ROW_REVIEW) &&
           (!sk_rule_is_found_by_leader(rule) || has_any(keyspace, rule, SK_RULE_ROW_JUDGED));
}

unsigned sk_rule_truth_of_whole(const sk_keyspace *keyspace, const sk_rule *rule)
{
    if (rule->paused || is_active(keyspace, rule, SK_ALARM_ABSENCE, SK_SUBJECT_RULE)) return SK_TRUTH_UNKNOWN;
    unsigned unwatched = has_any(keyspace, rule, SK_RULE_ROW_SHORT) ? SK_TRUTH_UNKNOWN : 0;
    if (has_any(keyspace, rule, SK_RULE_ROW_SCAN) || has_any(keyspace, rule, SK_RULE_ROW_CHANGED) ||
        sk_rule_agenda_first(keyspace, rule->id, &(sk_slice){0}) == 0)
        return unwatched | SK_TRUTH_UNJUDGED;
    bool is_empty = has_row(keyspace, rule, SK_RULE_ROW_UNKNOWN, SK_SUBJECT_RULE) ||
                    (rule->watches == SK_RULE_SERIES && !has_live_series(keyspace, rule));
    return unwatched | (is_empty ? SK_TRUTH_PENDING : 0);
}

// ---- Causes ----

enum { HAS_BEGUN = 1, IS_INHERITED = 2, IS_DUE = 4, CAUSE_SHIFT = 3, CAUSE_BITS = 7, RESTATES = 64, USERS_SHIFT = 8 };

sk_rule_wishing sk_rule_wishing_get(const sk_keyspace *keyspace, uint64_t id)
{
    uint64_t bits = sk_rule_row_number(keyspace, SK_RULE_ROW(WISH, .id = id));
    return (sk_rule_wishing){bits & HAS_BEGUN,
                             bits & IS_INHERITED,
                             bits & IS_DUE,
                             (enum sk_truth_cause)(bits >> CAUSE_SHIFT & CAUSE_BITS),
                             (uint32_t)(bits >> USERS_SHIFT),
                             bits & RESTATES};
}

void sk_rule_wishing_put(sk_rule_editor *editor, uint64_t id, sk_rule_wishing wishing)
{
    uint64_t bits = HAS_BEGUN | (wishing.is_inherited ? IS_INHERITED : 0) | (wishing.is_due ? IS_DUE : 0) |
                    (wishing.restates ? RESTATES : 0) | (uint64_t)wishing.cause << CAUSE_SHIFT |
                    (uint64_t)wishing.users_version << USERS_SHIFT;
    if (bits != sk_rule_row_number(editor->keyspace, SK_RULE_ROW(WISH, .id = id)))
        sk_rule_row_put(editor, SK_RULE_ROW(WISH, .id = id), (sk_slice){0}, bits);
}

bool sk_rule_is_in_doubt(const sk_keyspace *keyspace, uint64_t id)
{
    sk_value told;
    for (sk_slice device = {0}; sk_rule_row_after(keyspace, SK_RULE_ROW(WISH, .id = id), device, &device, &told);) {
        if (told.meta & SK_WISH_ROW_DOUBTED) return true;
    }
    return false;
}

bool sk_rule_unsettle(sk_rule_editor *editor, uint64_t id, enum sk_truth_cause cause)
{
    sk_rule_wishing wishing = sk_rule_wishing_get(editor->keyspace, id);
    if (!wishing.has_begun) return false;
    wishing.is_due = true;
    if (cause > wishing.cause) wishing.cause = cause;
    sk_rule_wishing_put(editor, id, wishing);
    return true;
}

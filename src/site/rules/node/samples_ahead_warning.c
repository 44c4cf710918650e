#include "site/rules/node/samples_ahead_warning.h"

#include "base/level.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/samples_ahead.h"
#include "site/rules/state/starts.h"
#include "site/rules/state/stuck_clock.h"
#include "site/rules/state/track.h"
#include "site/rules/state/truth.h"
#include "site/series/format/description.h"

enum { NO_WARNING, FOLLOWS, WAITS };                         // in sk_watched_input.ahead_warning
#define FORECAST_MAX_MS ((uint64_t)31 * 24 * 60 * 60 * 1000) // what lies further ahead is a wrong date
#define HOW_TO_DECLARE                                                                                            \
    "If it is a forecast or a schedule, say so with skein series set --forecast yes. Otherwise set the sensor's " \
    "clock, and delete the future samples of "

// A plain rule goes by a sample ahead only if it has followed that clock.
static uint64_t time_gone_by(const sk_hearing *hearing, const sk_rule *rule, const sk_watched_input *input,
                             uint64_t newest)
{
    sk_rule_track track;
    if (!sk_rule_is_of_series(rule)) return input->verdict.holds ? input->verdict.reading.time : 0;
    if (!sk_rule_track_get(hearing->own, rule->id, input->key, &track)) return 0;
    // A sample that is a moment ahead of that clock too is about to have its turn.
    bool is_next = track.ahead && newest <= hearing->now_ms + track.ahead + SK_RULE_NEAR_MS;
    return is_next ? sk_rule_later(track.seen, newest) : track.seen;
}

// A plain rule that has gone back to a present reading judges each new one as it comes.
static bool has_gone_back(const sk_hearing *hearing, const sk_rule *rule, const sk_watched_input *input)
{
    sk_rule_track track;
    return sk_rule_is_of_series(rule) && sk_rule_track_get(hearing->own, rule->id, input->key, &track) &&
           (track.flags & SK_TRACK_SET_BACK);
}

static bool is_well_ahead(const sk_hearing *hearing, const sk_rule_input *how, uint64_t time)
{
    return time > hearing->now_ms + SK_RULE_AHEAD_MS && time <= hearing->now_ms + FORECAST_MAX_MS &&
           sk_site_time_is_sure(how->keyspace ? how->keyspace : hearing->own) &&
           !sk_hearing_is_wrong_date(hearing, how->keyspace, time);
}

static bool may_start_early(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *how, uint64_t time)
{
    return sk_rule_keeps_truth(rule, SK_LEVEL_6) && (rule->threshold || !sk_rule_is_of_series(rule)) &&
           is_well_ahead(hearing, how, time) &&
           (sk_start_waits(hearing->own, rule, true, UINT64_MAX) ||
            sk_start_waits(hearing->own, rule, false, UINT64_MAX));
}

// Whether the rule is waiting for a sample that may be the present reading.
static bool may_judge_late(const sk_hearing *hearing, const sk_watched_input *input, const sk_rule_input *how)
{
    // Samples that a present reading or a null has come after are old ones, which passed_over.h asks about.
    // In a mergeable space an old sample whose time comes can pass for such a reading.
    bool has_present = input->memory.future.present;
    if (how->present_time || (has_present && how->keyspace) || input->verdict.reason == SK_IS_INVALID) return false;
    sk_series_reader reader;
    sk_sample last;
    sk_series_reader_init(&reader, how->series);
    if (!sk_series_last_until(&reader, hearing->now_ms + FORECAST_MAX_MS, &last) ||
        !is_well_ahead(hearing, how, last.time))
        return false;
    if (input->ahead_warning == WAITS || sk_series_count(how->series, hearing->now_ms + SK_RULE_NEAR_MS, last.time) > 1)
        return true;
    // Of a value that holds until it changes, passed_over.h weighs a single one, but not in a mergeable space.
    if (!how->keyspace) return !has_present;
    return sk_declared_hold_ms(how->series) != SK_FOR_EVER &&
           !sk_stuck_clock_of(how->keyspace, how->key, how->series).is_stray;
}

static uint8_t choose(const sk_hearing *hearing, const sk_rule *rule, const sk_watched_input *input,
                      const sk_rule_input *how)
{
    const sk_series_memory *memory = &input->memory;
    uint64_t newest = how->series->newest.time;
    // A warning lasts for as long as samples come ahead. Else that of a slow sensor would end and begin with each one.
    bool comes_ahead = newest > memory->heard_ms + SK_RULE_NEAR_MS;
    if (!hearing->is_level_6 || (newest <= hearing->now_ms && !(input->ahead_warning && comes_ahead)))
        return NO_WARNING;
    uint64_t time = time_gone_by(hearing, rule, input, newest);
    // A plain rule that has followed a forecast does so until the next write.
    if (sk_description_is_forecast(how->series->description))
        return may_start_early(hearing, rule, how, time) ? FOLLOWS : NO_WARNING;
    if (newest <= hearing->now_ms + SK_RULE_NEAR_MS) return comes_ahead ? input->ahead_warning : NO_WARNING;
    bool follows = time >= newest || (memory->future.is_clocks && memory->future.count && how->reads_present);
    if (memory->future.has_lost_track) return input->ahead_warning ? input->ahead_warning : WAITS;
    // In a mergeable space no present reading is sure, so none ends the warning.
    if (!how->keyspace && memory->future.present && input->ahead_warning) return input->ahead_warning;
    if (may_start_early(hearing, rule, how, time) || (follows && input->ahead_warning == FOLLOWS)) return FOLLOWS;
    if (follows || has_gone_back(hearing, rule, input)) return NO_WARNING;
    // No warning begins beside the alarm of a series that is unknown, and none ends for it.
    bool is_known = input->verdict.knowledge == SK_KNOWN;
    if (input->ahead_warning != WAITS) return is_known && may_judge_late(hearing, input, how) ? WAITS : NO_WARNING;
    return newest <= hearing->now_ms + SK_RULE_AHEAD_MS || may_judge_late(hearing, input, how) ? WAITS : NO_WARNING;
}

const char *sk_samples_ahead_warning(const sk_hearing *hearing, const sk_rule *rule, sk_watched_input *input,
                                     const sk_rule_input *how)
{
    input->ahead_warning = choose(hearing, rule, input, how);
    if (input->ahead_warning == FOLLOWS)
        return SK_FOLLOWS_CLOCK ", and switches by each sample at once. " HOW_TO_DECLARE;
    if (input->ahead_warning == WAITS)
        return "cannot tell a forecast from a clock that is ahead, so it may act too late or too "
               "early. " HOW_TO_DECLARE;
    return NULL;
}

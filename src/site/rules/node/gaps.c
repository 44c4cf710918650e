#include "site/rules/node/gaps.h"

#include <math.h>
#include "base/numbers.h"
#include "site/rules/state/readings.h"

sk_rule_gaps sk_rule_gaps_of(const sk_rule *rule, unsigned level)
{
    return (sk_rule_gaps){sk_rule_keeps_truth(rule, level), .protects = sk_rule_protects(rule),
                          .grace_ms = rule->unknown_ms};
}

static bool may_run_out(const sk_rule_gaps *gaps, const sk_condition_selector *selector)
{
    return !gaps->switches || (selector->counts && !gaps->protects);
}

bool sk_gaps_matter(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector)
{
    if (gaps->switches && selector->reads_present) return true; // also behind `unless`
    return selector->is_input && (sk_rule_tells_unknown(rule) || !may_run_out(gaps, selector));
}

// NaN: there is none.
static double last_valid_value(const sk_rule *rule, const sk_series *series, uint64_t until)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample sample;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    return sk_rule_last_valid(&reader, rule, until, &sample) ? sample.value : NAN;
}

// It changes with the series' offset and scale.
static uint64_t mark_of_correction(const sk_series *series)
{
    const double probe = 1234.5678;
    sk_calibration calibration;
    if (!sk_calibration_read(series->description, &calibration)) return sk_bits_of(probe);
    return sk_bits_of(sk_corrected(sk_calibration_at(&calibration, (int64_t)series->newest.time), probe));
}

void sk_gaps_weigh_input(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector,
                         const sk_series *series, sk_outranked outranked, uint64_t online_ms, sk_watched_input *input)
{
    sk_evidence_question question = {series,
                                     outranked,
                                     .until = input->wall_ms + SK_PRESENT_SLACK_MS,
                                     .look_back_ms = selector->look_back_ms,
                                     .every_ms = rule->every_ms,
                                     .heard_ms = input->verdict.since_ms,
                                     .online_ms = online_ms,
                                     .measure = selector->measure,
                                     .runs_empty =
                                         selector->expr->range_ms && !input->for_sensors && !selector->counts};
    input->evidence = sk_evidence_of(rule, &question);
    if (may_run_out(gaps, selector) && input->evidence.is_of_events) input->evidence = (sk_evidence){0};
}

void sk_gaps_follow_input(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector,
                          const sk_series *series, const sk_watched_input *before, sk_watched_input *input)
{
    if (!gaps->switches || !(selector->is_input || selector->reads_present)) return;
    double value = input->verdict.reading.value;
    if (isnan(value) && selector->reads_present)
        value = last_valid_value(rule, series, sk_min(input->verdict.reading.time, input->wall_ms));
    if (!isnan(value) || !before->correction) input->last_value = value;
    if (before->wall_ms && before->is_missing != input->is_missing) input->turned_in = gaps->looks + 1;
    input->correction = mark_of_correction(series);
    if (before->correction && before->correction != input->correction) input->corrected_in = gaps->looks + 1;
    input->was_present |= !input->is_missing;
}

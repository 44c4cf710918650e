#include "site/rules/node/gaps.h"

#include <math.h>
#include "base/json_read.h"
#include "base/numbers.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/switches.h"
#include "site/rules/state/readings.h"

sk_rule_gaps sk_rule_gaps_of(const sk_rule *rule, unsigned level)
{
    sk_rule_gaps gaps = {sk_rule_keeps_truth(rule, level), .protects = rule->severity == SK_SEVERITY_CRITICAL};
    sk_slice patch;
    char word[SK_ORDER_VALUE_SIZE];
    if (!gaps.switches || !sk_json_read(rule->texts[SK_RULE_PATCH_FIRING], &patch)) return gaps;
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_switch_word(value, word);
        gaps.protects |= sk_word_stops(word);
    }
    return gaps;
}

static bool may_run_out(const sk_rule_gaps *gaps, const sk_condition_selector *selector)
{
    return !gaps->switches || (selector->counts && !gaps->protects);
}

bool sk_gaps_matter(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector)
{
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

// G3.
static void follow_rhythm(const sk_rule_gaps *gaps, const sk_condition_selector *selector, const sk_series *series,
                          const sk_watched_input *before, sk_watched_input *input)
{
    uint64_t heard_ms = input->verdict.since_ms,
             reach_ms = (uint64_t)selector->expr->range_ms + selector->extra_reach_ms;
    if (before->pace_ms && heard_ms > before->verdict.since_ms + before->pace_ms)
        input->refilled_ms = heard_ms + (gaps->protects ? reach_ms : sk_min(reach_ms, before->pace_ms));
    bool has_rhythm = series->filled && !input->verdict.holds_on;
    input->pace_ms = has_rhythm ? sk_min(sk_series_pace_ms(series, series->newest.time, 1), SK_TIME_MAX / 2) : 0;
}

uint64_t sk_gaps_unheard_since(const sk_rule_gaps *gaps, const sk_watched_input *input, uint64_t now_ms)
{
    if (now_ms < input->refilled_ms) return 1;
    bool is_awaited = input->pace_ms && (gaps->protects || input->verdict.since_ms + input->pace_ms <= now_ms);
    return is_awaited ? input->verdict.since_ms : 0;
}

void sk_gaps_follow_input(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector,
                          const sk_series *series, const sk_watched_input *before, sk_watched_input *input)
{
    if (!gaps->switches || !selector->is_input) return;
    double value = input->verdict.reading.value;
    if (isnan(value) && selector->reads_present) value = last_valid_value(rule, series, input->wall_ms);
    if (!isnan(value) || !before->correction) input->last_value = value;
    if (before->wall_ms && before->is_missing != input->is_missing) input->turned_in = gaps->looks + 1;
    input->correction = mark_of_correction(series);
    if (before->correction && before->correction != input->correction) input->corrected_in = gaps->looks + 1;
    if (selector->drains && !may_run_out(gaps, selector)) follow_rhythm(gaps, selector, series, before, input);
    input->was_present |= !input->is_missing;
}

#include "site/rules/node/deletions.h"

#include <math.h>
#include "base/numbers.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/series/state/last_deleted.h"

static double value_of(const sk_rule *rule, const sk_series *series, sk_sample stored)
{
    sk_rule_readings room;
    double value = sk_rule_reading(sk_rule_readings_of(&room, rule, series), stored).value;
    return sk_rule_is_valid(rule, value) ? value : NAN;
}

// For any other selector, as in absent(x), the lack of readings is the answer.
static bool has_values(const sk_rule_gaps *gaps, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    return selector->reads_present || selector->is_input || selector->has_veto;
}

// A count or a sum misses even a reading that has only repeated the one before.
static bool would_be_counted(const sk_rule_gaps *gaps, const sk_watched_input *input, uint64_t time, uint64_t wall_ms)
{
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    return selector->counts && sk_input_own_time(input, wall_ms) < time + selector->look_back_ms;
}

// Deleting the reading with which a series was retired revives it. No cut-out has rested on that reading.
static bool was_retired(const sk_keyspace *keyspace, sk_slice key, sk_sample newest)
{
    return sk_series_retired_since(keyspace, key, &(sk_series){.filled = true, .newest = newest});
}

void sk_deletions_follow(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                         const sk_keyspace *keyspace, const sk_series *series, sk_watched_input *input)
{
    input->deletion = (sk_input_deletion){0};
    if (!keyspace || !gaps->switches) return;
    sk_last_deleted deleted = sk_last_deleted_of(keyspace, input->key);
    if (!deleted.at_ms || (!series->filled && !has_values(gaps, input))) return;
    // A reading with a wrong date was true, so the one that is left is outdated however young it is.
    uint64_t age_ms = deleted.is_misdated ? UINT64_MAX : sk_minus(look->wall_ms, series->newest.time);
    // A program may end a flag by emptying it. No older reading is left then by which a device could start.
    bool holds_start = series->filled && sk_start_waits(sk_look_site(look), rule, true, age_ms);
    if (!gaps->protects && !holds_start) return;
    if (gaps->protects &&
        (was_retired(keyspace, input->key, deleted.reading) || was_retired(keyspace, input->key, deleted.final)))
        return;
    bool is_ahead = !deleted.is_misdated && deleted.reading.time > deleted.at_ms + SK_STALE_AGE_MS;
    // After an undo, the query may read the older samples of the wrong date by their times.
    bool is_changed = !series->filled || is_ahead || series->newest.time >= deleted.reading.time ||
                      sk_bits_of(series->newest.value) != sk_bits_of(deleted.reading.value) ||
                      would_be_counted(gaps, input, deleted.reading.time, look->wall_ms);
    double final_value = series->filled ? NAN : value_of(rule, series, deleted.final);
    input->deletion = (sk_input_deletion){
        deleted.at_ms,       value_of(rule, series, deleted.reading),
        final_value,         is_changed,
        deleted.is_misdated, is_ahead,
        holds_start,         (uint32_t)sk_min(sk_minus(deleted.at_ms, deleted.reading.time), UINT32_MAX)};
}

static bool has_left(const sk_watched_input *input)
{
    return input->is_idle && !input->deletion.at_ms;
}

bool sk_deletions_has_lost(const sk_watched_input *before, const sk_watched_input *input)
{
    return has_left(input) && !has_left(before);
}

static uint64_t report_of(const sk_watched_input *input)
{
    return input->is_idle || input->deletion.at_ms ? 0 : input->verdict.since_ms;
}

// If the site's clock has been set back since the deletion, no report would seem to follow that.
static uint64_t deletion_of(const sk_watched_input *input, uint64_t wall_ms)
{
    return input->deletion.at_ms > wall_ms + SK_STALE_AGE_MS ? 1 : input->deletion.at_ms;
}

void sk_group_reports_add(sk_group_reports *reports, const sk_watched_input *input)
{
    uint64_t time = report_of(input);
    if (input->selector == reports->selector) reports->latest_ms = sk_rule_later(reports->latest_ms, time);
    else if (time > reports->latest_ms) *reports = (sk_group_reports){input->selector, time, reports->latest_ms};
    else reports->other_ms = sk_rule_later(reports->other_ms, time);
}

bool sk_deletions_can_try(const sk_rule_gaps *gaps, const sk_watched_input *input)
{
    return input->deletion.is_changed && has_values(gaps, input);
}

double sk_deletions_tried_value(const sk_rule_gaps *gaps, const sk_group_reports *reports,
                                const sk_watched_input *input, uint64_t wall_ms)
{
    if (gaps->protects && input->deletion.is_misdated) return input->deletion.value;
    bool needs_other = input->selector == reports->selector && !(input->deletion.holds_start && input->is_missing);
    bool is_outlived = (needs_other ? reports->other_ms : reports->latest_ms) > deletion_of(input, wall_ms);
    return is_outlived ? input->deletion.final_value : input->deletion.value;
}

// D4. Any report after this time ends the wait for what cannot be tried.
static uint64_t untried_until(const sk_rule_gaps *gaps, const sk_watched_input *input, uint64_t deleted_ms)
{
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    bool lacks_part = selector->measure == SK_MEASURE_TOTAL && (gaps->protects || selector->lack > SK_LACK_ON_ONE_SIDE);
    if (!lacks_part || deleted_ms != input->deletion.at_ms) return deleted_ms;
    return deleted_ms + sk_minus(selector->look_back_ms, input->deletion.age_ms);
}

sk_deletion_doubts sk_deletion_doubts_of(const sk_rule_gaps *gaps, const sk_watched_input *input, uint64_t wall_ms)
{
    sk_deletion_doubts doubts = {.reported_ms = gaps->switches ? report_of(input) : 0};
    if (!sk_deletions_can_try(gaps, input)) return doubts;
    doubts.deleted_ms = deletion_of(input, wall_ms);
    doubts.is_misdated = input->deletion.is_misdated;
    doubts.holds_start = input->deletion.holds_start;
    if (gaps->condition->selectors[input->selector].reads_present && !isnan(input->deletion.value)) {
        doubts.has_final = input->is_idle;
        if (!input->deletion.is_ahead || input->is_idle) return doubts;
    }
    doubts.untried_ms = untried_until(gaps, input, doubts.deleted_ms);
    doubts.is_untried_misdated = doubts.is_misdated;
    if (input->is_idle) doubts.emptied_ms = input->deletion.at_ms;
    return doubts;
}

void sk_deletion_doubts_merge(sk_deletion_doubts *all, const sk_deletion_doubts *more)
{
    all->deleted_ms = sk_rule_later(all->deleted_ms, more->deleted_ms);
    all->untried_ms = sk_rule_later(all->untried_ms, more->untried_ms);
    all->emptied_ms = sk_rule_later(all->emptied_ms, more->emptied_ms);
    all->reported_ms = sk_rule_later(all->reported_ms, more->reported_ms);
    all->is_misdated |= more->is_misdated;
    all->is_untried_misdated |= more->is_untried_misdated;
    all->holds_start |= more->holds_start;
    all->has_final |= more->has_final;
}

static bool is_unanswered(const sk_deletion_doubts *doubts, uint64_t deleted_ms)
{
    return deleted_ms && doubts->reported_ms <= deleted_ms;
}

bool sk_deletions_hold_release(const sk_deletion_doubts *doubts, bool is_tried, uint64_t outlasted_ms)
{
    if (doubts->emptied_ms > outlasted_ms) return true;
    return is_tried || doubts->is_untried_misdated || is_unanswered(doubts, doubts->untried_ms);
}

bool sk_deletions_hold_start(const sk_deletion_doubts *doubts, bool is_tried)
{
    return doubts->holds_start && (!is_tried || is_unanswered(doubts, doubts->untried_ms));
}

bool sk_deletions_have_emptied(const sk_deletion_doubts *own, const sk_deletion_doubts *all)
{
    return own->has_final && !own->reported_ms && !is_unanswered(all, own->deleted_ms);
}

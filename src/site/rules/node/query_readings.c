// The part of query.h that hears of new readings, and says when the query has to be judged.
#include "site/rules/node/query.h"

#include "site/rules/node/query_state.h"
#include "site/rules/state/late_runs.h"

bool sk_rule_query_is_woken(const sk_rule_query *self)
{
    return self->is_woken;
}

uint64_t sk_rule_query_period_ms(const sk_rule_query *self)
{
    return self->period_ms;
}

bool sk_rule_query_has_work(const sk_rule_query *self)
{
    return self->moments.tree.count > 0;
}

bool sk_rule_query_hear(sk_rule_query *self, sk_watched_input *input, const sk_series_news *news)
{
    bool is_late = news->kind == SK_SAMPLES_LATE;
    bool toggles = (news->value == 0 || news->value == 1) && input->verdict.reading.value == 1 - news->value;
    if (!self->is_woken || news->kind == SK_SAMPLES_CHANGED) return false;
    if (sk_moments_are_spared(self->inputs, input) && (is_late || !(toggles || input->unjudged_to))) return false;
    if (!is_late && sk_input_lacks_news(self->inputs, input)) { // the earlier readings must come first
        sk_inputs_plan(self->inputs, input, 0);
        return true;
    }
    if (is_late && news->to + SK_LATE_MAX_MS < input->verdict.reading.time) return false;
    if (is_late && self->moments.tree.count > self->inputs->by_group.tree.count + SK_QUERY_BACKLOG_MAX)
        self->has_skipped = true;
    else sk_moments_add(&self->moments, input, news->from, news->to, is_late);
    return true;
}

sk_ns sk_rule_query_hear_polled(sk_rule_query *self, sk_watched_input *input, const sk_series_news *news,
                                uint64_t wall_ms)
{
    const sk_condition_selector *selector = &self->condition.selectors[input->selector];
    uint64_t leaves_ms = news->to + (uint64_t)selector->expr->range_ms + selector->extra_reach_ms;
    sk_backlog_hear(&self->replay, &self->condition, input, news, wall_ms);
    bool is_urgent = self->has_short_window && selector->expr->range_ms && news->kind != SK_SAMPLES_CHANGED &&
                     leaves_ms > wall_ms && leaves_ms <= wall_ms + self->period_ms + self->period_ms / 2;
    return is_urgent ? (leaves_ms - wall_ms) * SK_MS : 0;
}

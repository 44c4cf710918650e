#include "site/rules/node/backlog.h"

#include "base/numbers.h"
#include "site/rules/state/stale.h"

enum { STEPS_OF_WINDOW = 10 };

// 0: the selector has none, or the rule does not need its samples.
static uint64_t window_of(const sk_condition_selector *selector)
{
    return selector->is_input ? (uint64_t)selector->expr->range_ms + selector->extra_reach_ms : 0;
}

sk_rule_backlog sk_rule_backlog_of(const sk_condition *condition, uint64_t every_ms)
{
    uint64_t shortest_ms = 0;
    for (size_t i = 0; i < condition->count; i++) {
        uint64_t window_ms = window_of(&condition->selectors[i]);
        if (window_ms && (!shortest_ms || window_ms < shortest_ms)) shortest_ms = window_ms;
    }
    // The floor bounds the steps of a day.
    uint64_t least_ms = sk_rule_later(every_ms, SK_RULE_QUERY_EVERY_MS);
    return (sk_rule_backlog){.step_ms = shortest_ms ? sk_rule_later(shortest_ms / STEPS_OF_WINDOW, least_ms) : 0};
}

void sk_backlog_hear(sk_rule_backlog *self, const sk_condition *condition, sk_watched_input *input,
                     const sk_series_news *news, uint64_t wall_ms)
{
    uint64_t window_ms = window_of(&condition->selectors[input->selector]);
    if (!self->step_ms || !window_ms || news->kind == SK_SAMPLES_CHANGED) return;
    bool is_unseen = news->from + sk_rule_later(window_ms, self->step_ms) < wall_ms;
    // The younger readings at the end of a backlog say when its alarm has ended.
    if (news->to + SK_LATE_MAX_MS < wall_ms || !(is_unseen || input->backlog_to)) return;
    // Behind the newest sample, the windows that follow are whole already.
    uint64_t to =
        news->kind == SK_SAMPLES_LATE ? sk_min(news->to + window_ms + self->step_ms, input->memory.newest) : 0;
    uint64_t from = sk_rule_later(news->from, sk_minus(wall_ms, SK_LATE_MAX_MS));
    input->backlog_from = input->backlog_to ? sk_min(input->backlog_from, from) : from;
    input->backlog_last = sk_rule_later(input->backlog_to ? input->backlog_last : 0, news->to);
    input->backlog_to = sk_rule_later(input->backlog_to, sk_min(sk_rule_later(to, news->to), wall_ms));
    input->backlog_ms = wall_ms;
    input->backlog_look = self->looks;
    self->waits = true;
}

void sk_backlog_find(sk_rule_backlog *self, const sk_condition *condition, sk_watched_input *input,
                     const sk_series *series, uint64_t seen, uint64_t wall_ms)
{
    sk_series_reader reader;
    sk_sample first;
    if (!self->step_ms || !series->filled || series->newest.time < seen) return;
    sk_series_reader_init(&reader, series);
    if (!sk_series_first_from(&reader, sk_rule_later(seen, sk_minus(wall_ms, SK_LATE_MAX_MS)), &first)) return;
    sk_series_news news = {.from = first.time, .to = series->newest.time, .kind = SK_SAMPLES_ADDED};
    sk_backlog_hear(self, condition, input, &news, wall_ms);
    input->backlog_look = 0; // they are in this look's snapshot
}

static bool has_settled(const sk_watched_input *input, uint64_t wall_ms)
{
    return wall_ms < input->backlog_ms || wall_ms >= input->backlog_ms + SK_STALE_SETTLES_MS;
}

bool sk_backlog_goes_on(const sk_watched_input *input, uint64_t wall_ms)
{
    return !input->is_idle && input->backlog_ms &&
           (input->backlog_to || !has_settled(input, wall_ms) || input->verdict.reason == SK_IS_LAGGING);
}

// A look reads the snapshot of its beginning, which lacks what has been heard since. The windows behind the last
// reading wait for the next piece, without which they would run empty.
static bool is_ready(const sk_rule_backlog *self, const sk_watched_input *input, uint64_t wall_ms)
{
    return input->backlog_to && input->backlog_look < self->looks &&
           (input->backlog_from <= input->backlog_last || has_settled(input, wall_ms));
}

bool sk_backlog_take(sk_rule_backlog *self, const sk_rule_inputs *inputs, uint64_t group, uint64_t wall_ms,
                     uint64_t *time)
{
    sk_watched_input *input;
    uint64_t from = UINT64_MAX;
    if (!self->waits) return false;
    self->waits = false;
    for (sk_ordered_key at = {0}; (input = sk_inputs_next(&inputs->by_group, &at));) {
        self->waits |= input->backlog_to != 0;
        if (input->group == group && is_ready(self, input, wall_ms)) from = sk_min(from, input->backlog_from);
    }
    if (from == UINT64_MAX) return false;
    uint64_t step = from + (self->step_ms - from % self->step_ms) % self->step_ms;
    for (sk_ordered_key at = {0}; (input = sk_inputs_next(&inputs->by_group, &at));) {
        input->is_replayed = input->group == group && is_ready(self, input, wall_ms) && input->backlog_from <= step;
        if (input->is_replayed) input->backlog_from = step + 1;
        if (input->is_replayed && input->backlog_to <= step) input->backlog_to = 0;
    }
    *time = sk_min(step, wall_ms);
    return true;
}

#include "site/rules/node/backlog.h"

#include "base/hash.h"
#include "base/numbers.h"
#include "site/rules/state/stale.h"
#include "wire/codec.h"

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
    bool is_behind = news->kind == SK_SAMPLES_LATE;
    // The younger readings at the end of a backlog say when its alarm has ended. Those that overtake it are not its end.
    bool continues = input->backlog_to && (is_behind || !input->backlog_is_behind);
    if (news->to + SK_LATE_MAX_MS < wall_ms || !(is_unseen || continues)) return;
    input->backlog_is_behind = is_behind || (input->backlog_to && input->backlog_is_behind);
    // Behind the newest sample, the windows that follow are whole already.
    uint64_t to = is_behind ? sk_min(news->to + window_ms + self->step_ms, input->memory.newest) : 0;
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
    uint64_t look = input->backlog_look;
    sk_backlog_hear(self, condition, input, &news, wall_ms);
    input->backlog_look = look; // they are in this look's snapshot
}

// ---- What is stored ----

// Unlike the input's identity, it stays when its device gets another name or place.
static sk_slice name_of(const sk_watched_input *input, uint8_t room[8])
{
    uint8_t where[24];
    sk_put_u64(sk_put_u64(sk_put_u64(where, input->space), input->selector), input->word);
    sk_put_u64(room, sk_hash64(sk_hash64(0, where, sizeof where), input->key.data, input->key.size));
    return sk_slice_make(room, 8);
}

static void hear_run(sk_rule_backlog *self, const sk_condition *condition, sk_watched_input *input,
                     const sk_late_run *run, uint64_t from, uint64_t wall_ms)
{
    sk_series_news news = {.from = from, .to = run->to, .kind = run->is_behind ? SK_SAMPLES_LATE : SK_SAMPLES_ADDED};
    sk_backlog_hear(self, condition, input, &news, wall_ms);
    if (self->is_current) input->backlog_look = 0;
}

void sk_backlog_follow_runs(sk_rule_backlog *self, const sk_condition *condition, sk_watched_input *input,
                            const sk_keyspace *keyspace, sk_look *look)
{
    const sk_keyspace *own = sk_keyspace_of(look->space->machine);
    uint64_t window_ms = window_of(&condition->selectors[input->selector]);
    if (!self->step_ms || !window_ms) return;
    sk_late_runs runs = sk_late_runs_of(keyspace, input->key);
    bool is_first = !input->knows_place;
    input->knows_place = true;
    if (!runs.count) return;
    uint8_t room[8];
    sk_slice name = name_of(input, room);
    if (look->is_survey) (void)sk_findings_keep(look->findings, own, SK_FOUND_REPLAYED, name);
    if (is_first) input->heard = sk_late_place_of(own, look->findings->rule, name, look->wall_ms);
    for (const sk_late_run *run = runs.list; run < runs.list + runs.count; run++) {
        sk_late_place before = {run->number, run->number == input->heard.run ? input->heard.time : 0};
        if (run->number < input->heard.run || run->to <= before.time) continue;
        input->heard = (sk_late_place){run->number, run->to};
        if (run->late_ms <= sk_rule_later(window_ms, self->step_ms)) continue; // the present has seen it
        if (!input->owes_place) input->replayed = before;
        input->owes_place = self->owes = true;
        if (is_first || (input->space != look->space->id && run->is_behind))
            hear_run(self, condition, input, run, sk_rule_later(run->from, before.time + 1), look->wall_ms);
    }
}

// While steps are left, the last sample is among them, since the windows behind it are.
static sk_late_place place_reached(const sk_watched_input *input)
{
    if (!input->backlog_to) return input->heard;
    uint64_t next = sk_min(input->backlog_from, input->heard.time);
    return (sk_late_place){input->replayed.run, sk_rule_later(input->replayed.time, sk_minus(next, 1))};
}

void sk_backlog_end_look(sk_rule_backlog *self, sk_look *look)
{
    const sk_keyspace *own = sk_keyspace_of(look->space->machine);
    uint8_t name[8], bytes[SK_LATE_PLACE_SIZE];
    sk_watched_input *input;
    if (look->is_survey) {
        (void)sk_findings_keep(look->findings, own, SK_FOUND_REPLAYED, (sk_slice){0});
        sk_findings_end(look->findings, own, SK_FOUND_REPLAYED);
    }
    if (!self->owes) return;
    self->owes = false;
    for (sk_ordered_key at = {0}; (input = sk_inputs_next(&look->inputs->by_group, &at));) {
        if (!input->owes_place) continue;
        sk_late_place place = place_reached(input);
        if (place.run != input->replayed.run || place.time != input->replayed.time)
            sk_findings_change(look->findings,
                               &(sk_finding){true, name_of(input, name), sk_late_place_encode(place, bytes),
                                             .kind = SK_FOUND_REPLAYED});
        input->replayed = place;
        input->owes_place = input->backlog_to != 0;
        self->owes |= input->owes_place;
    }
}

void sk_backlog_give_up(const sk_rule_inputs *inputs)
{
    sk_watched_input *input;
    for (sk_ordered_key at = {0}; (input = sk_inputs_next(&inputs->by_group, &at));)
        input->knows_place = input->owes_place = false;
}

// ---- Steps ----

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

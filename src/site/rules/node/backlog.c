#include "site/rules/node/backlog.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/node/holes.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/stale.h"
#include "site/rules/node/stamping.h"
#include "redis/keyspace/site_time.h"
#include "wire/codec.h"

enum { STEPS_OF_WINDOW = 10, SURVEY_DELAY_MS = 2 * 60 * 1000 };
// Without this pause, each reading of a device whose clock is behind would cost a write for each rule.
static const sk_ns store_pause = 60 * SK_S;

// Returns 0 if the selector has no window, or the rule does not need its samples.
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
    // The floor bounds the steps of a day. But no reading may lie between the windows of two steps.
    uint64_t least_ms = sk_rule_later(every_ms, SK_RULE_QUERY_EVERY_MS);
    least_ms = sk_min(least_ms, 2 * sk_condition_period_ms(condition, least_ms));
    return (sk_rule_backlog){.step_ms = shortest_ms ? sk_rule_later(shortest_ms / STEPS_OF_WINDOW, least_ms) : 0};
}

static void extend(sk_watched_input *input, sk_late_place more, uint64_t wall_ms)
{
    uint64_t from = sk_rule_later(more.from, sk_minus(wall_ms, SK_LATE_MAX_MS));
    input->backlog_is_behind = more.is_behind || (input->backlog_to && input->backlog_is_behind);
    input->backlog_from = input->backlog_to ? sk_min(input->backlog_from, from) : from;
    input->backlog_last = sk_rule_later(input->backlog_to ? input->backlog_last : 0, more.last);
    input->backlog_to = sk_rule_later(input->backlog_to, sk_min(more.to, wall_ms));
}

static void await_steps(sk_rule_backlog *self, sk_watched_input *input, sk_late_place more, uint64_t wall_ms)
{
    extend(input, more, wall_ms);
    input->backlog_ms = wall_ms;
    input->backlog_look = self->looks;
    self->waits = true;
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
    // Behind the newest sample, the windows that follow are whole already.
    uint64_t to = is_behind ? sk_min(news->to + window_ms + self->step_ms, input->memory.newest) : 0;
    // An excursion may have begun in the piece before, which was too short for FOR by itself.
    uint64_t from = sk_minus(news->from, is_behind ? self->for_ms : 0);
    sk_late_place more = {.from = from, sk_rule_later(to, news->to), news->to, is_behind};
    await_steps(self, input, more, wall_ms);
}

// ---- Other spaces ----

bool sk_backlog_is_judged(const sk_rule_backlog *self, const sk_condition *condition, const sk_look *look,
                          const sk_watched_input *input)
{
    if (self->moments) return !sk_moments_are_spared(look->inputs, input);
    return self->step_ms && window_of(&condition->selectors[input->selector]);
}

static bool is_followed(const sk_rule_backlog *self, const sk_condition *condition, const sk_look *look,
                        const sk_watched_input *input)
{
    return (self->moments && input->space == look->space->id) || sk_backlog_is_judged(self, condition, look, input);
}

// Takes samples that a look has found. They are in its snapshot, unless they belong to the rule's own space.
static void hear_found(sk_rule_backlog *self, const sk_condition *condition, const sk_look *look,
                       sk_watched_input *input, sk_series_news news)
{
    uint64_t last_look = input->backlog_look;
    if (self->moments) sk_moments_add(self->moments, input, news.from, news.to, news.kind == SK_SAMPLES_LATE);
    else sk_backlog_hear(self, condition, input, &news, look->wall_ms);
    if (input->space != look->space->id || self->is_current) input->backlog_look = last_look;
    // The run leaves the stored holes, so the input's place must cover it until it is judged.
    if (!input->holes || (news.kind != SK_SAMPLES_LATE && input->heard_time == SK_TIME_MAX)) return;
    input->owes_place = self->owes = true;
    if (self->moments)
        extend(input, (sk_late_place){.from = news.from, news.to, news.to, news.kind == SK_SAMPLES_LATE},
               look->wall_ms);
}

// Only the present may end a result then. Else these readings would end one only for it to begin again, and wait out its
// FOR: a cut-out that holds now, or what another input has begun since.
static bool is_superseded(const sk_rule_backlog *self, const sk_look *look, const sk_watched_input *input,
                          sk_series_news news)
{
    if (self->switches && news.from + SK_STALE_AGE_MS < look->wall_ms) return true;
    return news.from < self->changed_ms && sk_ordered_count(&look->inputs->by_group, input->group) > 1;
}

// Late moments put a rule that switches in doubt until the next survey. A clock that is merely behind must not keep it so.
static bool is_backlog(const sk_look *look, const sk_watched_input *before, sk_series_news news)
{
    uint64_t age_ms = sk_minus(look->wall_ms, news.from), last = before->verdict.reading.time;
    bool was_behind = last + SK_STALE_AGE_MS / 2 < before->memory.heard_ms;
    if (!was_behind || news.to - news.from > SK_STALE_AGE_MS) return age_ms > SK_STALE_AGE_MS;
    return sk_reading_is_stale(age_ms, news.to - last, sk_minus(look->wall_ms, before->memory.heard_ms));
}

// Readings up to `to` have come among those of a wrong date, which must not be judged again. Returns where they begin.
static uint64_t after_stranded(sk_series_reader *reader, const sk_series_future *before, uint64_t to)
{
    sk_sample first;
    if (!sk_series_first_from(reader, before->past + 1, &first)) return to;
    return sk_min(first.time + (first.time == before->next), to);
}

void sk_backlog_find(sk_rule_backlog *self, const sk_condition *condition, sk_watched_input *input,
                     const sk_series *series, const sk_watched_input *before, const sk_look *look)
{
    sk_series_reader reader;
    sk_sample first;
    // Moments go by the present reading, which a stray from the future does not hide.
    uint64_t seen = self->moments ? before->verdict.reading.time + 1 : before->memory.newest;
    uint64_t to = self->moments ? input->verdict.reading.time : series->newest.time;
    if (!is_followed(self, condition, look, input) || !series->filled || to < seen) return;
    sk_series_reader_init(&reader, series);
    uint64_t from = sk_rule_later(seen, sk_minus(look->wall_ms, SK_LATE_MAX_MS));
    // Samples that only a step of the site's clock has brought into the past have been seen before.
    if (before->memory.newest <= look->wall_ms) from = sk_rule_later(from, sk_min(before->memory.newest, to));
    if (self->moments && input->memory.future.present && before->memory.future.past)
        from = sk_rule_later(from, after_stranded(&reader, &before->memory.future, to));
    if (!sk_series_first_from(&reader, from, &first) || first.time > to) return;
    sk_series_news news = {.from = first.time, .to = to, .kind = SK_SAMPLES_ADDED};
    if (self->moments && is_superseded(self, look, input, news)) {
        if (!self->switches || is_backlog(look, before, news))
            sk_moments_add(self->moments, input, news.from, to, true);
        news.from = news.to = look->wall_ms;
    }
    hear_found(self, condition, look, input, news);
}

// ---- What is stored ----

// Unlike the input's identity, this name stays when its device gets another name or place.
static sk_slice name_of(const sk_watched_input *input, uint8_t room[8])
{
    uint8_t where[24];
    sk_put_u64(sk_put_u64(sk_put_u64(where, input->space), input->selector), input->word);
    sk_put_u64(room, sk_hash64(sk_hash64(0, where, sizeof where), input->key.data, input->key.size));
    return sk_slice_make(room, 8);
}

// For readings of which the journal will not tell. Those in order are followed by all newer ones, as when they came.
static void add_moments(sk_rule_backlog *self, const sk_look *look, sk_watched_input *input, sk_late_place more)
{
    uint64_t from = sk_rule_later(more.from, sk_minus(look->wall_ms, SK_LATE_MAX_MS));
    if (input->is_idle || sk_moments_are_spared(look->inputs, input)) return;
    // The runs of another space may be ahead of its snapshot. The next survey finds those readings in order.
    if (input->space != look->space->id) more.to = sk_min(more.to, input->verdict.reading.time);
    if (input->space != look->space->id && from > more.to) return;
    if (!more.is_behind) input->unjudged_to = 0;
    sk_moments_add(self->moments, input, from, more.is_behind ? more.to : input->memory.newest - 1, more.is_behind);
}

void sk_backlog_follow_guess(sk_rule_backlog *self, sk_watched_input *input, const sk_watched_input *before,
                             const sk_keyspace *keyspace, const sk_series *series, const sk_look *look)
{
    if (!self->moments || input->verdict.reason != SK_IS_AHEAD || !before->wall_ms || sk_site_time_is_sure(keyspace))
        return;
    sk_window deferred = sk_stamping_runs(look->space, input, keyspace).deferred;
    sk_series_reader reader;
    sk_sample first;
    sk_series_reader_init(&reader, series);
    if (!sk_series_first_from(&reader, sk_rule_later(before->wall_ms + 1, deferred.from), &first)) return;
    if (first.time < deferred.end && first.time <= look->wall_ms)
        add_moments(self, look, input, (sk_late_place){.from = first.time, .to = look->wall_ms, .is_behind = true});
}

static void resume(sk_rule_backlog *self, const sk_look *look, sk_watched_input *input, sk_late_place place)
{
    // A series that has only now come to match, by another label or place, does not bring its past along.
    uint64_t matched_ms = sk_minus(look->wall_ms, self->step_ms + SURVEY_DELAY_MS);
    bool has_joined = !self->takes_over && !place.to && place.run < matched_ms;
    input->heard_run = has_joined ? matched_ms : place.run;
    input->heard_time = has_joined ? SK_TIME_MAX : place.time;
    input->stored_place = 0;
    if (has_joined || place.to) input->owes_place = self->owes = self->is_urgent = true;
    if (!place.to || place.to + SK_LATE_MAX_MS < look->wall_ms) return;
    if (self->moments) {
        extend(input, place, look->wall_ms);
        add_moments(self, look, input, place);
        return;
    }
    await_steps(self, input, place, look->wall_ms);
    if (self->is_current) input->backlog_look = 0;
}

static void hear_run(sk_rule_backlog *self, const sk_condition *condition, const sk_look *look, sk_watched_input *input,
                     const sk_late_run *run, bool is_untold)
{
    uint64_t from = sk_rule_later(run->from, run->number <= input->heard_run ? input->heard_time + 1 : 0);
    input->heard_run = sk_rule_later(input->heard_run, run->number);
    input->heard_time = run->to;
    uint64_t seen_ms = sk_rule_later(window_of(&condition->selectors[input->selector]), self->step_ms);
    if (run->to + SK_LATE_MAX_MS < look->wall_ms || (!self->moments && run->late_ms <= seen_ms)) return;
    // A query that each reading wakes has judged those that seemed too old.
    if (self->moments && run->was_deferred && run->late_ms > SK_LATE_MAX_MS) return;
    input->owes_place = self->owes = true;
    // Between samples that came behind there may be others, which have been judged.
    self->is_urgent |= run->is_behind || self->switches;
    if (self->moments) {
        sk_late_place more = {.from = from, run->to, run->to, run->is_behind};
        extend(input, more, look->wall_ms);
        if (is_untold) add_moments(self, look, input, more);
    } else if (is_untold) {
        sk_series_news news = {.from = from, .to = run->to};
        news.kind = run->is_behind ? SK_SAMPLES_LATE : SK_SAMPLES_ADDED;
        sk_backlog_hear(self, condition, input, &news, look->wall_ms);
        if (self->is_current) input->backlog_look = 0;
    }
}

void sk_backlog_follow_runs(sk_rule_backlog *self, const sk_condition *condition, sk_watched_input *input,
                            const sk_keyspace *keyspace, sk_look *look)
{
    const sk_keyspace *own = sk_keyspace_of(look->space->machine);
    bool is_told = input->space == look->space->id && !sk_input_lacks_news(look->inputs, input);
    if (!is_followed(self, condition, look, input)) return;
    sk_late_runs runs = sk_stamping_runs(look->space, input, keyspace);
    bool is_first = !input->knows_place;
    input->knows_place = true;
    if (!runs.count) return;
    uint8_t room[8];
    sk_slice name = name_of(input, room);
    if (look->is_survey) (void)sk_findings_keep(look->findings, own, SK_FOUND_REPLAYED, name);
    if (is_first) resume(self, look, input, sk_late_place_of(own, look->findings->rule, name, look->wall_ms));
    for (const sk_late_run *run = runs.list; run < runs.list + runs.count; run++) {
        if (run + 1 < runs.list + runs.count && run[1].number <= input->heard_run) continue;
        // The rule has begun after this run. But an upload may still be adding to it.
        if (run->number <= input->heard_run && input->heard_time == SK_TIME_MAX) {
            input->heard_time = run->to;
            input->owes_place = self->owes = self->is_urgent = true;
        }
        if (run->number > input->heard_run || run->to > input->heard_time)
            hear_run(self, condition, look, input, run, is_first || run->was_deferred || (!is_told && run->is_behind));
    }
}

// What no leader can have seen lies in the stored holes, in the stored silence, or in an outage of the site, during which
// a mergeable space goes on taking readings.
static void resume_holes(sk_rule_backlog *self, sk_look *look, sk_watched_input *input, const sk_series *series,
                         sk_late_place place)
{
    const sk_tree *record = sk_time_record(sk_keyspace_of(look->space->machine));
    uint64_t now_ms = look->wall_ms + (uint64_t)input->lag_ms;
    if (!place.run || place.run > now_ms) { // the input has no place yet, or the clock has been set back
        place.time = place.run ? place.time : SK_TIME_MAX;
        place.run = now_ms;
        input->owes_place = self->owes = true;
    }
    resume(self, look, input, place);
    uint64_t from = input->heard_time, oldest = sk_minus(now_ms, SK_LATE_MAX_MS);
    for (sk_time_period dark;
         sk_time_period_after(record, SK_PERIOD_DARK, sk_rule_later(input->heard_run, oldest), &dark);) {
        from = sk_min(from, sk_rule_later(dark.from_ms, input->heard_run));
        input->heard_run = dark.to_ms;
        input->owes_place = self->owes = true;
    }
    input->heard_time = from;
    if (input->holes->count && !place.holes.size) input->owes_place = self->owes = true;
    sk_holes_resume(input->holes, series, place.holes, sk_rule_later(from, oldest), &look->work);
}

// A sensor that reports only changes may be cut off at any time without a sign.
static void follow_silence(sk_rule_backlog *self, sk_watched_input *input, uint64_t wall_ms)
{
    uint64_t next = input->holes->seen + SK_LATE_MAX_MS > wall_ms ? input->holes->seen : 0;
    bool is_overdue = input->is_missing && next + SK_SERIES_OLD_MS < wall_ms;
    bool goes_on = input->heard_time != SK_TIME_MAX && input->heard_time >= next;
    uint64_t since = input->is_idle || is_overdue || goes_on || input->verdict.holds_on ? next : SK_TIME_MAX;
    if (since == input->heard_time) return;
    input->heard_time = since;
    input->owes_place = self->owes = true;
}

void sk_backlog_follow_holes(sk_rule_backlog *self, const sk_condition *condition, sk_watched_input *input,
                             const sk_series *series, sk_look *look)
{
    const sk_keyspace *own = sk_keyspace_of(look->space->machine);
    sk_hole_span filled[SK_HOLES_MAX];
    uint8_t room[8];
    if (!is_followed(self, condition, look, input)) return;
    sk_slice name = name_of(input, room);
    (void)sk_findings_keep(look->findings, own, SK_FOUND_REPLAYED, name);
    if (!input->holes) input->holes = sk_alloc_zeroed(sizeof *input->holes);
    size_t count = sk_holes_follow(input->holes, series, look->wall_ms, filled, &look->work);
    if (!input->knows_place)
        resume_holes(self, look, input, series, sk_late_place_of(own, look->findings->rule, name, look->wall_ms));
    input->knows_place = true;
    for (size_t i = 0; i < count; i++) {
        sk_series_news news = {.from = filled[i].from, .to = filled[i].to, .kind = SK_SAMPLES_LATE};
        hear_found(self, condition, look, input, news);
    }
    follow_silence(self, input, look->wall_ms);
}

// A group's moments are taken in the order of their times. `time` is that of the first which is not over.
static void pass_moments(sk_watched_input *input, uint64_t time)
{
    input->backlog_from = sk_rule_later(input->backlog_from, time);
    if (time > input->backlog_to) input->backlog_to = 0;
}

// `step` is the time of the input's unfinished step, or 0 if there is none.
static void store_place(sk_look *look, sk_watched_input *input, uint64_t step)
{
    uint8_t name[8], holes[SK_HOLES_SIZE_MAX], room[SK_LATE_PLACE_SIZE + sizeof holes];
    sk_late_place place = {input->heard_run,  input->heard_time,   input->backlog_from,
                           input->backlog_to, input->backlog_last, .is_behind = input->backlog_is_behind};
    if (input->holes) place.holes = sk_holes_encode(input->holes, holes);
    if (step) place.from = sk_min(place.from, step);
    place.to = sk_rule_later(place.to, step);
    sk_slice bytes = sk_late_place_encode(place, room);
    uint64_t hash = sk_hash64(0, bytes.data, bytes.size);
    if (hash != input->stored_place)
        sk_findings_change(look->findings, &(sk_finding){true, name_of(input, name), bytes, .kind = SK_FOUND_REPLAYED});
    input->stored_place = hash;
    input->owes_place = place.to != 0;
}

bool sk_backlog_is_behind(const sk_condition *condition, const sk_watched_input *input, sk_slice set)
{
    const sk_condition_selector *selector = &condition->selectors[input->selector];
    return sk_condition_may_give(selector, set) &&
           sk_label_choice_hash(&selector->shared, set) == sk_label_choice_hash(&selector->shared, input->labels);
}

void sk_backlog_before_change(sk_rule_backlog *self, const sk_condition *condition, sk_look *look, sk_moment moment,
                              sk_slice set)
{
    sk_tree_cursor cursor;
    self->changed_ms = sk_min(sk_rule_later(self->changed_ms, moment.time), look->wall_ms);
    if (!self->owes) return;
    self->is_urgent = true;
    sk_ordered_seek(&look->inputs->by_group, SK_ORDERED_KEY(moment.group, 0, 0), &cursor);
    for (sk_watched_input *input;
         sk_ordered_step(&cursor, NULL, &input, sizeof(sk_watched_input *)) && input->group == moment.group;) {
        look->work++;
        if (!input->owes_place || (!self->moments && !sk_backlog_is_behind(condition, input, set))) continue;
        uint64_t time = moment.time == SK_MOMENT_PRESENT ? moment.time : sk_input_own_time(input, moment.time);
        if (self->moments) pass_moments(input, time);
        store_place(look, input, moment.is_late && input->is_replayed && input->backlog_ms ? time : 0);
    }
}

void sk_backlog_end_look(sk_rule_backlog *self, sk_look *look)
{
    const sk_keyspace *own = sk_keyspace_of(look->space->machine);
    sk_watched_input *input;
    sk_moment next;
    if (look->is_survey) {
        (void)sk_findings_keep(look->findings, own, SK_FOUND_REPLAYED, (sk_slice){0});
        sk_findings_end(look->findings, own, SK_FOUND_REPLAYED);
    }
    if (!self->owes || (!self->is_urgent && look->space->env->now < self->stored_at + store_pause)) return;
    self->owes = self->is_urgent = false;
    self->stored_at = look->space->env->now;
    for (sk_ordered_key at = {0}; (input = sk_inputs_next(&look->inputs->by_group, &at));) {
        if (!input->owes_place) continue;
        if (self->moments) {
            bool waits = sk_moments_peek(self->moments, input->group, &next) && next.group == input->group;
            pass_moments(input, waits ? next.time : SK_MOMENT_PRESENT);
        }
        store_place(look, input, 0);
        self->owes |= input->owes_place;
        self->is_urgent |= input->owes_place && input->backlog_is_behind;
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
        if (input->group == group && is_ready(self, input, sk_input_own_time(input, wall_ms)))
            from = sk_min(from, sk_input_site_time(input, input->backlog_from));
    }
    if (from == UINT64_MAX) return false;
    uint64_t step = from + (self->step_ms - from % self->step_ms) % self->step_ms;
    for (sk_ordered_key at = {0}; (input = sk_inputs_next(&inputs->by_group, &at));) {
        uint64_t own_step = sk_input_own_time(input, step);
        input->is_replayed = input->group == group && is_ready(self, input, sk_input_own_time(input, wall_ms)) &&
                             input->backlog_from <= own_step;
        if (input->is_replayed) input->backlog_from = own_step + 1;
        if (input->is_replayed && input->backlog_to <= own_step) input->backlog_to = 0;
    }
    *time = sk_min(step, wall_ms);
    return true;
}

void sk_backlog_prolong(sk_rule_backlog *self, const sk_condition *condition, sk_look *look, sk_moment step,
                        sk_slice set)
{
    sk_tree_cursor cursor;
    sk_ordered_seek(&look->inputs->by_group, SK_ORDERED_KEY(step.group, 0, 0), &cursor);
    for (sk_watched_input *input;
         sk_ordered_step(&cursor, NULL, &input, sizeof(sk_watched_input *)) && input->group == step.group;) {
        look->work++;
        if (!input->is_replayed || input->backlog_to || !input->backlog_is_behind) continue;
        uint64_t time = sk_input_own_time(input, step.time);
        if (time + 1 >= input->memory.newest || !sk_backlog_is_behind(condition, input, set)) continue;
        input->backlog_to = time + self->step_ms;
        self->waits = true;
    }
}

// Selectors and subqueries: the operator that turns the samples of a series into a value for each step's window.
//
// A window excludes its start and includes its end. Functions of its last samples seek them, and so cost the same for
// any range. The others read each sample once, however the windows overlap: the starts of the windows cut the samples
// into *panes*, and a window is the merged summaries of consecutive panes. Those wait in a queue made of two stacks,
// so that a step takes a constant number of merges on average.
//
// With strict arithmetic a pane sums up its samples (summary.h). With sensors' it sums up its time, by a walk (walk.h).
#include "base/assert.h"
#include "promql/instant.h"
#include "promql/operator.h"
#include "promql/quantile.h"
#include "promql/uneven.h"
#include "promql/walk.h"

enum { STEP_WORK = 3, QUANTILE_WORK = 3 };
// A list reads no samples, and so does not know a series' pace.
static const int64_t listed_ms = 24 * 60 * 60 * 1000;

typedef struct panes {
    sk_window_summary *items;
    size_t count;
} panes;

typedef struct selector_state {
    sk_promql_operator base; // a subquery is its input
    enum sk_function_code asked;
    uint32_t every_ms;        // of the row under way, if its sum is taken from its area; else 0
    sk_promql_stored *stored; // by a row's source
    sk_sorter found;
    bool counts_zero;        // see sk_promql_source
    bool is_counted;         // a subquery takes the steps between its values for use
    sk_promql_sample *inner; // the subquery's values
    size_t inner_count;

    // Of the row under way.
    bool open;
    enum sk_function_code function; // by which it is calculated
    sk_sample_cursor cursor;
    int64_t range_ms, lag_ms, skipped_ms, reached;
    // Whether values hold at the series' own pace, and whether the panes are a walk's. A strict row walks only the windows
    // that need it.
    bool holds, walks, has_presence, has_range;
    bool has_lost_start; // and no walk for its values would note that
    bool has_values;     // and at most a second pass is left, which is one of these
    bool seeks_gaps, checks_spacing, seeks_changes;
    size_t gap_step, second_step;
    sk_uneven_pass uneven;
    sk_sample_hold *hold;
    sk_sample_walk walk;
    sk_instant instant;
    // Each of `older` sums up its pane and the later ones of `older`. `newer` holds single panes, and their sum is kept.
    panes older, newer;
    sk_window_summary newer_sum, open_pane;
    size_t cut_step; // whose window's start ends the open pane
    bool is_filling; // it has paused within a window
    sk_quantile_search *search;
} selector_state;

int64_t sk_select_end(const sk_evaluation *evaluation, const sk_expr *expr, int64_t time)
{
    if (expr->at == SK_AT_STEP) return time - expr->offset_ms;
    return (expr->at == SK_AT_TIME    ? expr->at_ms
            : expr->at == SK_AT_START ? evaluation->start
                                      : evaluation->end) -
           expr->offset_ms;
}

// A period is named by its start, so that is when a price or a reading is meant.
static inline bool reads_starts(const selector_state *self)
{
    return self->base.steps.edges && !self->base.expr->range_ms;
}

static inline int64_t end_of(const selector_state *self, size_t step)
{
    const sk_expr *expr = self->base.expr;
    int64_t time = reads_starts(self) ? self->base.steps.edges[step] : sk_step_time(&self->base.steps, step);
    return expr->at == SK_AT_STEP ? time - expr->offset_ms - self->lag_ms
                                  : sk_select_end(self->base.evaluation, expr, time);
}

// Of a window with a range.
static inline int64_t start_of(const selector_state *self, size_t step)
{
    return end_of(self, step) - sk_step_range_ms(&self->base.steps, step, self->base.expr->range_ms) - self->skipped_ms;
}

static int64_t range_of(const sk_evaluation *evaluation, const sk_expr *expr, const sk_promql_stored *series)
{
    int64_t lookback_ms = evaluation->lookback_ms ? evaluation->lookback_ms : series->lookback_ms;
    return (expr->range_ms ? expr->range_ms : lookback_ms) + series->skipped_ms;
}

// ---- Finding series ----

static bool is_for_sensors(const sk_evaluation *evaluation, const sk_promql_stored *series)
{
    return series->for_sensors && !evaluation->is_strict;
}

// A sum of evenly spaced readings is their area, divided by their interval.
static enum sk_function_code function_for(const selector_state *self, const sk_promql_stored *series)
{
    return self->asked == SK_FN_SUM_OVER_TIME && series->every_ms ? SK_FN_INTEGRATE : self->asked;
}

// Whether the function depends on how long the series' values hold.
static bool needs_hold(const sk_evaluation *evaluation, const sk_expr *expr, enum sk_function_code function,
                       const sk_promql_stored *series)
{
    if (function == SK_FN_INTEGRATE) return true;
    return is_for_sensors(evaluation, series) &&
           (expr->range_ms ? sk_sample_walk_has(function) : !evaluation->lookback_ms && !series->skipped_ms);
}

// The values of a subquery are evenly spaced, so only meters and areas gain by a walk.
bool sk_select_walks_subquery(const sk_evaluation *evaluation, enum sk_function_code function)
{
    return function == SK_FN_INTEGRATE ||
           (sk_sample_walk_is_for_meters(function) && evaluation->source->for_sensors && !evaluation->is_strict);
}

static bool has_labels(sk_evaluation *evaluation, const sk_expr *selector, sk_slice labels)
{
    if (evaluation->failure.size) return false;
    sk_matching matching = {.memory = &evaluation->matcher, .stops_if_costly = true};
    bool has = sk_label_matchers_accept(selector->matchers, selector->matcher_count, labels, &matching);
    evaluation->work += matching.work;
    if (matching.was_too_costly)
        sk_evaluation_fail(evaluation, "a regular expression is too costly for a label of %zu bytes",
                           matching.costly_size);
    return has;
}

bool sk_select_lists(sk_evaluation *evaluation, const sk_expr *selector, const sk_promql_found *found, int64_t from)
{
    const sk_promql_stored *series = &found->stored;
    int64_t held_ms = range_of(evaluation, selector, series);
    if (needs_hold(evaluation, selector, SK_FN_LAST_OVER_TIME, series)) {
        int64_t own_ms = series->hold_ms == SK_HOLD_OBSERVED ? listed_ms : series->hold_ms;
        if (own_ms > held_ms) held_ms = own_ms;
    }
    if (!found->labels.size || found->newest == INT64_MIN) return false;
    return (found->newest >= from || from - found->newest < held_ms) && has_labels(evaluation, selector, found->labels);
}

static bool selects(selector_state *self, const sk_promql_found *found)
{
    sk_evaluation *evaluation = self->base.evaluation;
    const sk_expr *expr = self->base.expr;
    if (!found->labels.size) return false;
    int64_t start = expr->range_ms ? start_of(self, 0) - found->stored.skipped_ms
                                   : end_of(self, 0) - range_of(evaluation, expr, &found->stored);
    bool may_have_value =
        found->newest > start || needs_hold(evaluation, expr, function_for(self, &found->stored), &found->stored);
    if (!may_have_value || !has_labels(evaluation, expr, found->labels)) return false;
    return !found->original.size || !has_labels(evaluation, expr, found->original); // so that a reading counts once
}

static bool search(selector_state *self)
{
    sk_evaluation *evaluation = self->base.evaluation;
    for (sk_promql_found found; sk_evaluation_may_go_on(evaluation);) {
        if (!evaluation->source->next(evaluation->source, &found, &evaluation->work)) return true;
        if (!selects(self, &found)) continue;
        size_t count = self->found.count;
        self->stored = sk_evaluation_extend(evaluation, self->stored, count, sizeof *self->stored);
        self->stored[count] = found.stored;
        sk_sorter_add(evaluation, &self->found, sk_evaluation_keep(evaluation, found.labels), count);
    }
    return false;
}

// Keys that differ only in the order of their labels are one sensor, which a sum would count twice.
static void note_double(selector_state *self, size_t at)
{
    sk_evaluation *evaluation = self->base.evaluation;
    sk_slice labels = self->found.entries[at].key;
    if (!at || !sk_slice_equal(labels, self->found.entries[at - 1].key)) return;
    sk_evaluation_note(evaluation, SK_NOTE_DOUBLE, start_of(self, 0), end_of(self, self->base.steps.count - 1) + 1);
    sk_evaluation_file_notes(evaluation, labels, NULL);
}

static bool prepare(sk_promql_operator *base)
{
    selector_state *self = (selector_state *)base;
    sk_evaluation *evaluation = base->evaluation;
    if (base->expr->kind == SK_EXPR_SUBQUERY) return !base->inputs[0] || sk_operator_copy_rows(base);
    SK_RESUME(base->line)
    {
        if (evaluation->source->choose) evaluation->source->choose(evaluation->source, base->expr);
        evaluation->source->search(evaluation->source, base->expr->guides, base->expr->guide_count);
        SK_AWAIT(base->line, search(self));
        SK_AWAIT(base->line, sk_sorter_sort(evaluation, &self->found));
        for (base->at = 0; base->at < self->found.count; base->at++) {
            SK_AWAIT(base->line, sk_evaluation_may_go_on(evaluation));
            note_double(self, base->at);
            sk_operator_add_row(base, self->found.entries[base->at].key, self->found.entries[base->at].index);
        }
        self->found.entries = sk_evaluation_give(evaluation, self->found.entries);
    }
    return sk_finished(&base->line);
}

// ---- Opening a row ----

// For a row whose cursor and range are set.
static void open_hold(selector_state *self, int64_t declared_ms, int64_t least_ms)
{
    sk_evaluation *evaluation = self->base.evaluation;
    if (!self->hold) self->hold = sk_evaluation_take_zeroed(evaluation, sizeof *self->hold);
    sk_sample_hold_open(self->hold, evaluation, declared_ms, least_ms, self->has_presence);
    self->walk.setup = (sk_sample_walk_setup){.function = self->seeks_gaps ? SK_FN_MAX_OVER_TIME : self->function,
                                              .cursor = &self->cursor,
                                              .hold = self->hold,
                                              .range_ms = self->range_ms,
                                              .end = end_of(self, self->base.steps.count - 1),
                                              .is_quiet = self->base.inputs[0] != NULL,
                                              .is_strict = !self->holds,
                                              .seeks_gaps = self->seeks_gaps};
    sk_sample_walk_open(&self->walk);
}

// The subquery computes its column into the second half of the array, and the samples grow from the first.
static bool open_subquery(selector_state *self, size_t row)
{
    sk_promql_operator *inner = self->base.inputs[0];
    size_t count = inner->steps.count;
    if (!self->inner) self->inner = sk_evaluation_take(inner->evaluation, count * sizeof *self->inner);
    double *column = (double *)(void *)self->inner + count;
    if (!sk_operator_compute(inner, row, column)) return false;
    self->inner_count = 0;
    for (size_t i = 0; inner->filled && i < count; i++) {
        double value = column[i];
        if (sk_is_value(value))
            self->inner[self->inner_count++] = (sk_promql_sample){sk_step_time(&inner->steps, i), value};
    }
    inner->evaluation->work += count / 4;
    sk_sample_cursor_over(&self->cursor, inner->evaluation, self->inner, self->inner_count);
    self->range_ms = self->base.expr->range_ms;
    self->holds = sk_select_walks_subquery(inner->evaluation, self->function);
    if (self->holds) open_hold(self, self->base.expr->step_ms, 0);
    return true;
}

// Decoding is most of a query over buckets, so the source is told what it can leave out.
static unsigned fields_unused_by(enum sk_function_code function)
{
    enum { TOTALS = SK_ROLLUP_SUM | SK_ROLLUP_MEAN | SK_ROLLUP_AREA };
    enum { EXTREMES = SK_ROLLUP_MIN | SK_ROLLUP_MAX };
    if (function > SK_FN_QUANTILE_OVER_TIME) return EXTREMES | TOTALS | SK_ROLLUP_RISE;
    if (function == SK_FN_MIN_OVER_TIME) return SK_ROLLUP_MAX | TOTALS | SK_ROLLUP_RISE;
    if (function == SK_FN_MAX_OVER_TIME) return SK_ROLLUP_MIN | TOTALS | SK_ROLLUP_RISE;
    if (function == SK_FN_AVG_OVER_TIME || function == SK_FN_INTEGRATE) return EXTREMES | SK_ROLLUP_RISE;
    return sk_sample_walk_is_for_meters(function) ? TOTALS : SK_ROLLUP_AREA | SK_ROLLUP_RISE;
}

// Only a function that reads the series itself can leave such a jump out.
static void note_jumps(selector_state *self)
{
    sk_evaluation *evaluation = self->base.evaluation;
    sk_promql_source *source = evaluation->source;
    int64_t time = end_of(self, 0), end = end_of(self, self->base.steps.count - 1);
    while (source->next_jump && (time = source->next_jump(source, time)) <= end)
        sk_evaluation_note_guess(evaluation, SK_GUESS_JUMP, time - 1, time + self->base.steps.step_ms);
}

static void note_flaws(selector_state *self)
{
    sk_evaluation *evaluation = self->base.evaluation;
    const sk_promql_source *source = evaluation->source;
    if (!source->flaw_count) return;
    int64_t from = self->base.expr->range_ms ? start_of(self, 0) : end_of(self, 0) - self->range_ms;
    int64_t end = end_of(self, self->base.steps.count - 1) + 1;
    for (const sk_promql_flaw *one = source->flaws; one < source->flaws + source->flaw_count; one++) {
        if (one->from < end && one->end > from)
            sk_evaluation_note_guess(evaluation, one->why, one->from > from ? one->from : from,
                                     one->end < end ? one->end : end);
    }
}

static void open_series(selector_state *self, const sk_promql_stored *series)
{
    sk_evaluation *evaluation = self->base.evaluation;
    self->range_ms = range_of(evaluation, self->base.expr, series);
    self->lag_ms = series->lag_ms;
    self->skipped_ms = series->skipped_ms;
    self->function = function_for(self, series);
    self->every_ms = self->function == self->asked ? 0 : series->every_ms;
    self->holds = needs_hold(evaluation, self->base.expr, self->function, series);
    sk_promql_stored opened = *series;
    opened.unused = (uint16_t)fields_unused_by(self->function);
    opened.marks_invalid = self->holds;
    opened.counts_steps = self->holds && sk_sample_walk_is_for_meters(self->function) &&
                          (self->function != SK_FN_DELTA || series->is_counter);
    self->has_range = series->has_range;
    self->has_presence = evaluation->source->open(evaluation->source, &opened);
    if (self->is_counted && !opened.counts_steps && is_for_sensors(evaluation, series)) note_jumps(self);
    note_flaws(self);
    sk_sample_cursor_open(&self->cursor, evaluation, SK_TRACK_VALUES);
    self->cursor.shows_ends = self->holds;
    self->has_lost_start = evaluation->source->began && !self->holds && self->function <= SK_FN_QUANTILE_OVER_TIME;
    self->seeks_gaps =
        is_for_sensors(evaluation, series) &&
        (self->function == SK_FN_SUM_OVER_TIME || self->function == SK_FN_COUNT_OVER_TIME || self->has_lost_start);
    if (self->holds || self->seeks_gaps || sk_sample_walk_has(self->function)) {
        open_hold(self, series->hold_ms, series->lookback_ms);
        self->walk.setup.may_rest = self->holds && series->hold_ms == SK_HOLD_CHANGE && !series->is_carried;
        self->hold->pace.for_sensors = is_for_sensors(evaluation, series);
        self->hold->pace.holds_on = series->holds_on && is_for_sensors(evaluation, series);
    }
    self->checks_spacing = is_for_sensors(evaluation, series) && sk_uneven_matters(self->function);
    if (self->checks_spacing) sk_uneven_begin(&self->uneven);
    self->seeks_changes = reads_starts(self) && self->base.expr->at == SK_AT_STEP && !series->is_counter &&
                          self->function == SK_FN_LAST_OVER_TIME;
    self->gap_step = self->second_step = 0;
    if (self->seeks_gaps) sk_sample_walk_begin(&self->walk, start_of(self, 0));
}

static void open_instant(selector_state *self)
{
    self->instant.setup = (sk_instant_setup){.function = self->function,
                                             .cursor = &self->cursor,
                                             .hold = self->holds ? self->hold : NULL,
                                             .range_ms = self->range_ms,
                                             .end = end_of(self, self->base.steps.count - 1),
                                             .has_window = self->base.expr->range_ms != 0,
                                             .ends_at_nan = self->has_range};
    sk_instant_open(&self->instant);
}

static bool open_row(selector_state *self, size_t row)
{
    if (self->open) return true;
    if (!self->base.inputs[0]) open_series(self, &self->stored[self->base.rows[row].source]);
    else if (!open_subquery(self, row)) return false;
    self->walks = self->holds;
    self->reached = INT64_MIN;
    if (self->function > SK_FN_QUANTILE_OVER_TIME) open_instant(self);
    self->base.at = 0;
    self->base.filled = self->has_values = false;
    return self->open = true;
}

static void close_row(selector_state *self, size_t row)
{
    if (self->base.evaluation->open_notes.count)
        sk_evaluation_file_notes(self->base.evaluation, self->base.rows[row].labels,
                                 self->base.inputs[0] ? NULL : &self->stored[self->base.rows[row].source]);
    self->inner = sk_evaluation_give(self->base.evaluation, self->inner);
    self->search = sk_evaluation_give(self->base.evaluation, self->search);
    self->open = false;
    self->lag_ms = self->skipped_ms = 0;
}

static inline void put(selector_state *self, bool has_value, double value)
{
    self->base.out[self->base.at] = !has_value ? SK_NO_VALUE : isnan(value) ? NAN : value;
    self->base.filled |= has_value;
    self->base.evaluation->work += STEP_WORK;
}

// ---- The last samples ----

// A line whose beginning has expired shows that itself. The window of a subquery would hide it.
static void note_expired(selector_state *self, int64_t end)
{
    const sk_instant *instant = &self->instant;
    if (self->base.steps.start < self->base.evaluation->start && sk_sample_walk_has_expired(&self->walk, end) &&
        instant->last_until < instant->setup.end)
        sk_evaluation_note(self->base.evaluation, SK_NOTE_GAP, end, instant->last_until + 1);
}

// The series had a value before its first sample, if earlier ones are lost.
static void note_lost_start(selector_state *self, int64_t time)
{
    const sk_instant *instant = &self->instant;
    int64_t began = self->base.evaluation->source->began, from = time > began ? time : began;
    int64_t last = instant->last_until < instant->setup.end ? instant->last_until : instant->setup.end;
    if (began && instant->last.time == INT64_MIN && from <= last)
        sk_evaluation_note(self->base.evaluation, SK_NOTE_GAP, from, last + 1);
}

static inline void put_last(selector_state *self, int64_t end)
{
    const sk_instant *instant = &self->instant;
    sk_promql_sample last = instant->last, before = instant->before;
    bool counts = self->holds ? instant->state <= SK_VALUE_GUESSED : last.time > end - instant->held_ms;
    if (self->function == SK_FN_LAST_OVER_TIME) {
        put(self, counts, last.value);
    } else if (self->function == SK_FN_TIMESTAMP || self->function == SK_FN_PRESENT_OVER_TIME) {
        put(self, counts, self->function == SK_FN_TIMESTAMP ? (double)(last.time + self->lag_ms) / 1000 : 1);
    } else if (before.time <= end - instant->held_ms) {
        put(self, false, 0);
    } else if (self->function == SK_FN_IDELTA) {
        put(self, true, last.value - before.value);
    } else {
        double growth = last.value < before.value ? last.value : last.value - before.value;
        put(self, true, growth / ((double)(last.time - before.time) / 1000));
    }
}

static bool take_last_samples(selector_state *self)
{
    sk_instant *instant = &self->instant;
    for (sk_promql_operator *base = &self->base; base->at < base->steps.count; base->at++) {
        int64_t end = end_of(self, base->at);
        if (base->steps.edges && base->expr->range_ms && self->range_ms != end - start_of(self, base->at)) {
            self->range_ms = end - start_of(self, base->at);
            open_instant(self);
        }
        if (!sk_evaluation_may_go_on(base->evaluation) || (end > instant->last_until && !sk_instant_seek(instant, end)))
            return false;
        if (self->holds && end >= instant->until) {
            if (!sk_instant_judge(instant, end)) return false;
            if (instant->state == SK_VALUE_NONE) note_expired(self, end);
            note_lost_start(self, end);
        }
        put_last(self, end);
    }
    return true;
}

// ---- Summaries ----

static inline void merge(const selector_state *self, sk_window_summary *summary, const sk_window_summary *later)
{
    if (self->walks) sk_sample_walk_merge(summary, self->function, later);
    else sk_summary_merge(summary, self->function, later);
}

static void close_pane(selector_state *self)
{
    if (self->open_pane.count == 0) return;
    panes *newer = &self->newer;
    newer->items = sk_evaluation_extend(self->base.evaluation, newer->items, newer->count, sizeof(sk_window_summary));
    newer->items[newer->count++] = self->open_pane;
    merge(self, &self->newer_sum, &self->open_pane);
    self->open_pane.count = 0;
}

// False: the window needs a walk.
static bool add_points_of_buckets(selector_state *self, const sk_points *points)
{
    const sk_rollup *cut = sk_sample_cursor_cut(&self->cursor, self->reached);
    if (cut && sk_sample_walk_is_needed(self->function, cut)) return false;
    for (size_t i = 0; i < points->count; i++) {
        const sk_rollup *bucket = points->closes[i];
        if (!bucket) sk_summary_add(&self->open_pane, self->function, &points->samples[i], 1);
        else if (sk_sample_walk_is_needed(self->function, bucket)) return false;
        else sk_summary_add_bucket(&self->open_pane, self->function, bucket, self->base.evaluation);
    }
    return true;
}

// Starts afresh with the window of the step under way.
static void begin_panes(selector_state *self, int64_t start)
{
    self->reached = start;
    self->cut_step = self->base.at + 1;
    self->older.count = self->newer.count = 0;
    self->newer_sum.count = self->open_pane.count = 0;
}

static bool fill_pane(selector_state *self, int64_t end)
{
    sk_points points;
    if (self->walks) {
        if (!sk_sample_walk_to(&self->walk, end, &self->open_pane)) return false;
        self->reached = end;
    } else if (!sk_sample_cursor_take(&self->cursor, &self->reached, end, &points)) {
        return false;
    } else if (!points.closes) {
        if (points.count) sk_summary_add(&self->open_pane, self->function, points.samples, points.count);
    } else if (!add_points_of_buckets(self, &points)) {
        begin_panes(self, start_of(self, self->base.at));
        sk_sample_walk_begin(&self->walk, self->reached);
        self->walks = true;
    }
    return true;
}

// Reads up to `end`, and closes a pane at each start of a later window.
static bool fill_panes(selector_state *self, int64_t end)
{
    const sk_promql_operator *base = &self->base;
    while (self->reached < end) {
        bool cuts = self->cut_step < base->steps.count && base->expr->at == SK_AT_STEP;
        int64_t cut = cuts ? start_of(self, self->cut_step) : end;
        if (self->reached == cut) {
            close_pane(self);
            self->cut_step++;
        } else if (!fill_pane(self, cut < end ? cut : end)) {
            return false;
        }
    }
    return true;
}

// Moves the newer panes to the empty stack of older ones, whose top is the oldest.
static void turn_panes(selector_state *self)
{
    panes turned = self->newer;
    self->newer = self->older;
    self->older = turned;
    self->newer_sum.count = 0;
    for (size_t low = 0, high = turned.count - 1; low < high; low++, high--) {
        sk_window_summary swapped = turned.items[low];
        turned.items[low] = turned.items[high];
        turned.items[high] = swapped;
    }
    for (size_t i = 1; i < turned.count; i++) merge(self, &turned.items[i], &turned.items[i - 1]);
    self->base.evaluation->work += STEP_WORK * turned.count;
}

static const sk_window_summary *sum_up_window(selector_state *self, int64_t start, sk_window_summary *room)
{
    panes *older = &self->older;
    for (;; older->count--) {
        if (!older->count && self->newer.count && self->newer_sum.first.time <= start) turn_panes(self);
        if (!older->count || older->items[older->count - 1].first.time > start) break;
    }
    if (!older->count && !self->newer.count) return &self->open_pane;
    *room = older->count ? older->items[older->count - 1] : self->newer_sum;
    if (older->count) merge(self, room, &self->newer_sum);
    merge(self, room, &self->open_pane);
    return room;
}

// Before a window is filled. A walk goes on if the window begins where it is.
static void begin_window(selector_state *self, int64_t start)
{
    bool leaves_buckets = self->walks && !self->holds && start >= self->walk.bucket_end;
    if (self->reached > start && !leaves_buckets) return;
    self->walks &= !leaves_buckets;
    if (self->walks && self->reached != start) sk_sample_walk_begin(&self->walk, start);
    begin_panes(self, start);
}

static bool find_value(selector_state *self, const sk_step_window *window, double *out)
{
    sk_window_summary room;
    const sk_window_summary *summary = sum_up_window(self, window->start, &room);
    if (self->walks) return sk_sample_walk_value(&self->walk, summary, out);
    // A bucket's samples count when it closes, but its level holds in all windows that cut it.
    const sk_rollup *cut = self->cursor.block.closes ? sk_sample_cursor_cut(&self->cursor, window->end) : NULL;
    if (cut && sk_sample_walk_has(self->function)) {
        if (summary != &room) room = *summary;
        sk_summary_add_bucket(&room, self->function, cut, self->base.evaluation);
        summary = &room;
    }
    return sk_summary_value(summary, self->function, window, out);
}

static bool take_summaries(selector_state *self)
{
    for (sk_promql_operator *base = &self->base; base->at < base->steps.count; base->at++) {
        int64_t end = end_of(self, base->at);
        sk_step_window window = {start_of(self, base->at), end, sk_step_time(&base->steps, base->at),
                                 base->parameters[0] ? base->parameters[0][base->at] : 0};
        self->walk.setup.range_ms = end - window.start;
        if (!self->is_filling) begin_window(self, window.start);
        self->is_filling = !sk_evaluation_may_go_on(base->evaluation) || !fill_panes(self, end);
        if (self->is_filling) return false;
        double value = 0;
        bool has_value = find_value(self, &window, &value);
        if (self->skipped_ms && self->function == SK_FN_RATE)
            value *= (double)self->range_ms / (double)base->expr->range_ms;
        put(self, has_value, self->every_ms ? value * 1000 / self->every_ms : value);
        base->evaluation->work += STEP_WORK;
    }
    // An empty window that samples have followed was only a pause.
    for (size_t i = self->base.steps.count; self->counts_zero && i && !sk_is_value(self->base.out[i - 1]); i--) {
        self->base.out[i - 1] = 0;
        self->base.filled = true;
    }
    return true;
}

// A sum lacks the readings that never came. It does not walk, so its windows are walked afterwards for their gaps alone.
// So are those of a series whose first samples are lost, even if it has no value, since a sum over series then lacks it.
static bool note_gaps(selector_state *self)
{
    bool seeks = self->seeks_gaps && (self->base.filled || self->has_lost_start);
    for (; seeks && self->gap_step < self->base.steps.count; self->gap_step++) {
        int64_t start = start_of(self, self->gap_step), end = end_of(self, self->gap_step);
        if (self->walk.reached < start) sk_sample_walk_begin(&self->walk, start);
        if (!sk_sample_walk_to(&self->walk, end, &(sk_window_summary){0})) return false;
    }
    return true;
}

// ---- Quantiles ----

// A bucket counts as one sample, with its mean.
static void add_means(selector_state *self, const sk_points *points)
{
    for (size_t i = 0; i < points->count; i++) {
        const sk_rollup *bucket = points->closes[i], *next = i + 1 < points->count ? points->closes[i + 1] : NULL;
        sk_promql_sample sample = points->samples[i];
        if (!bucket && next && sk_bucket_opens(next)) continue;
        if (bucket) {
            sk_evaluation_note_samples(self->base.evaluation, bucket);
            if (!sk_evaluation_uses(self->base.evaluation, bucket, SK_ROLLUP_MEAN)) continue;
            sample.value = bucket->count ? bucket->sum / (double)bucket->count : NAN;
        }
        sk_quantile_add(self->search, &sample, 1);
    }
}

static bool pass_over_window(selector_state *self)
{
    for (int64_t end = end_of(self, self->base.at); self->reached < end;) {
        sk_points block;
        if (!sk_sample_cursor_take(&self->cursor, &self->reached, end, &block)) return false;
        if (block.closes) add_means(self, &block);
        else sk_quantile_add(self->search, block.samples, block.count);
        self->base.evaluation->work += QUANTILE_WORK * block.count;
    }
    return true;
}

static bool take_quantiles(selector_state *self)
{
    sk_promql_operator *base = &self->base;
    double value = 0;
    SK_RESUME(base->line)
    {
        self->search = sk_evaluation_take(base->evaluation, sizeof *self->search);
        for (; base->at < base->steps.count; base->at++) {
            sk_quantile_begin(self->search);
            do {
                self->reached = start_of(self, base->at);
                SK_AWAIT(base->line, pass_over_window(self));
            } while (!sk_quantile_end_pass(self->search, base->parameters[0][base->at], &value));
            put(self, self->search->count > 0, value);
        }
    }
    return sk_finished(&base->line);
}

// ---- The operator ----

static bool take_values(selector_state *self)
{
    if (self->function == SK_FN_QUANTILE_OVER_TIME) return take_quantiles(self);
    return self->function < SK_FN_QUANTILE_OVER_TIME ? take_summaries(self) : take_last_samples(self);
}

static bool check_spacing(selector_state *self)
{
    sk_promql_operator *base = &self->base;
    if (!self->checks_spacing) return true;
    for (; self->second_step < base->steps.count; self->second_step++, base->evaluation->work++) {
        int64_t end = end_of(self, self->second_step);
        sk_step_window window = {.start = start_of(self, self->second_step), .end = end};
        double *value = &base->out[self->second_step];
        if (!sk_evaluation_may_go_on(base->evaluation)) return false;
        if (sk_is_value(*value) && !sk_uneven_check(&self->uneven, &self->cursor, self->function, &window, value))
            return false;
    }
    sk_uneven_end(&self->uneven, base->evaluation);
    return true;
}

// One value stands for a whole period, which is true only if it lasts.
static bool note_changes(selector_state *self)
{
    for (; self->seeks_changes && self->second_step < self->base.steps.count; self->second_step++) {
        int64_t start = end_of(self, self->second_step), end = end_of(self, self->second_step + 1) - 1;
        double value = self->base.out[self->second_step];
        if (self->reached < start) self->reached = start;
        for (bool differs = false; !differs && self->reached < end;) {
            sk_points points;
            if (!sk_sample_cursor_take(&self->cursor, &self->reached, end, &points)) return false;
            for (size_t i = 0; i < points.count; i++) differs |= points.samples[i].value != value;
            if (differs) sk_evaluation_note_guess(self->base.evaluation, SK_GUESS_CHANGED, start, end + 1);
        }
    }
    return true;
}

static bool compute(sk_promql_operator *base, size_t row)
{
    selector_state *self = (selector_state *)base;
    if (!open_row(self, row)) return false;
    if (!self->has_values) self->has_values = take_values(self);
    if (!self->has_values || !note_gaps(self) || !check_spacing(self) || !note_changes(self)) return false;
    close_row(self, row);
    return true;
}

bool sk_select_samples(sk_promql_operator *base, size_t row, const sk_promql_sample **samples, size_t *count)
{
    selector_state *self = (selector_state *)base;
    int64_t end = end_of(self, 0);
    sk_points block = {0};
    if (!open_row(self, row)) return false;
    if (self->reached == INT64_MIN) self->reached = end - self->range_ms;
    if (self->reached < end && !sk_sample_cursor_take(&self->cursor, &self->reached, end, &block)) return false;
    for (size_t i = 0; block.closes && i < block.count; i++) {
        if (block.closes[i]) sk_evaluation_note_samples(base->evaluation, block.closes[i]);
    }
    *samples = block.samples;
    *count = block.count;
    if (!block.count) close_row(self, row);
    return true;
}

sk_row_origin sk_select_origin(const sk_promql_operator *any, size_t row)
{
    const selector_state *self = (const selector_state *)any;
    if (any->kind->compute != compute || any->expr->kind != SK_EXPR_SELECTOR) return (sk_row_origin){0};
    const sk_promql_stored *series = &self->stored[any->rows[row].source];
    bool gives_amounts = sk_sample_walk_has(self->function) || self->function == SK_FN_SUM_OVER_TIME ||
                         self->function == SK_FN_LAST_OVER_TIME;
    if (!gives_amounts || series->word || !is_for_sensors(any->evaluation, series)) return (sk_row_origin){0};
    return (sk_row_origin){series, any->expr, any->rows[row].labels, start_of(self, 0),
                           end_of(self, any->steps.count - 1) + 1};
}

static void mark_counted(sk_promql_operator *any)
{
    if (!any) return;
    if (any->kind->compute == compute) ((selector_state *)any)->is_counted = true;
    for (size_t i = 0; i < SK_OPERATOR_INPUTS; i++) mark_counted(any->inputs[i]);
}

sk_promql_operator *sk_operator_select(sk_evaluation *evaluation, const sk_expr *expr, sk_steps steps,
                                       enum sk_function_code function, sk_promql_operator *inner)
{
    static const sk_operator_kind kind = {prepare, compute};
    SK_ASSERT(function <= SK_FN_TIMESTAMP && (expr->kind == SK_EXPR_SUBQUERY || !inner));
    selector_state *self = (selector_state *)sk_operator_open(evaluation, &kind, sizeof *self, expr, steps);
    self->asked = self->function = function;
    self->base.inputs[0] = inner;
    self->counts_zero = evaluation->source->counts_zero && evaluation->source->counts_zero(evaluation->source, expr);
    if (sk_sample_walk_is_for_meters(function)) mark_counted(inner);
    return &self->base;
}

#include "promql/walk.h"

#include "base/assert.h"
#include "promql/rest.h"

enum { STEP_WORK = 4, HOUR_MS = 3600 * 1000, DAY_MS = 24 * HOUR_MS };
// An edge is far from its reading if that is older than a day and than the small part of the window. In a window of an hour
// or more, the large part is enough. Two days always are, so that a year is judged as its months are.
enum { SMALL_PART = 16, LARGE_PART = 4, FAR_MS = 2 * DAY_MS };
enum { ZEROS_SEARCHED_DAYS = 32 }; // for a reading that shows them to be false

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t later_of(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static void note(const sk_sample_walk *walk, enum sk_note_kind kind, int64_t from, int64_t end)
{
    if (walk->setup.is_quiet || (walk->setup.seeks_gaps && kind != SK_NOTE_GAP)) return;
    sk_evaluation_note(walk->setup.hold->evaluation, kind, from, end);
}

static void note_step(const sk_sample_walk *walk, const sk_doubt *doubt, int64_t from, int64_t end)
{
    if (!walk->setup.is_quiet && !walk->setup.seeks_gaps)
        sk_evaluation_note_step(walk->setup.hold->evaluation, doubt, from, end);
}

// ---- Summaries ----

static void merge_areas(sk_window_summary *summary, const sk_window_summary *later)
{
    if (summary->area.known_ms == 0) {
        summary->area = later->area;
    } else if (later->area.known_ms != 0) {
        summary->area.deviation +=
            later->area.deviation + (later->area.base - summary->area.base) * later->area.known_ms;
        summary->area.known_ms += later->area.known_ms;
    }
}

static inline void merge_fields(sk_window_summary *summary, enum sk_function_code function,
                                const sk_window_summary *later)
{
    if (sk_sample_walk_is_for_meters(function)) {
        summary->meter.used += later->meter.used;
        summary->meter.since = earlier(summary->meter.since, later->meter.since);
        summary->meter.until = later_of(summary->meter.until, later->meter.until);
    } else if (function == SK_FN_MIN_OVER_TIME) {
        if (later->extreme < summary->extreme) summary->extreme = later->extreme;
    } else if (function == SK_FN_MAX_OVER_TIME) {
        if (later->extreme > summary->extreme) summary->extreme = later->extreme;
    } else {
        merge_areas(summary, later);
    }
}

void sk_sample_walk_merge(sk_window_summary *summary, enum sk_function_code function, const sk_window_summary *later)
{
    if (later->count == 0) return;
    if (summary->count == 0) *summary = *later;
    else merge_fields(summary, function, later);
}

// The difference of two readings has their rounding errors, so it is cut to the 14 digits of a reading.
static double round_use(sk_sample_walk *walk, double used)
{
    double size = fabs(walk->counter.reading * walk->setup.hold->scale) + fabs(used);
    if (!(size > 1e-8 && size < 1e14)) return used;
    while (size * walk->grain >= 1e14) walk->grain /= 10;
    while (size * walk->grain < 1e13) walk->grain *= 10;
    return (double)(int64_t)(used * walk->grain + (used < 0 ? -0.5 : 0.5)) / walk->grain;
}

static void set_rate(sk_sample_walk *walk, double used, int64_t ms)
{
    walk->rate = ms > 0 ? used / ((double)ms / 1000) : NAN;
    walk->rate_ms = ms;
}

bool sk_sample_walk_value(sk_sample_walk *walk, const sk_window_summary *summary, double *out)
{
    if (summary->count == 0) return false;
    switch (walk->setup.function) {
    case SK_FN_MIN_OVER_TIME:
    case SK_FN_MAX_OVER_TIME: *out = summary->extreme; return true;
    case SK_FN_INCREASE:
        *out = walk->setup.is_strict ? summary->meter.used : round_use(walk, summary->meter.used);
        return true;
    case SK_FN_DELTA: *out = summary->meter.used; return true;
    case SK_FN_RATE:
        if (summary->meter.since >= summary->meter.until) {
            if (walk->setup.may_rest && !isnan(walk->rate) &&
                sk_meter_is_at_rest(walk->setup.cursor->evaluation, walk->last.time, walk->rate_ms,
                                    walk->setup.range_ms, walk->reached)) {
                *out = 0;
                return true;
            }
            if (walk->rate_is_coarse) note(walk, SK_NOTE_COARSE, walk->last.time, walk->reached + 1);
            if (walk->rate_doubt.reason) note_step(walk, &walk->rate_doubt, walk->last.time, walk->reached + 1);
            return !isnan(*out = walk->rate * walk->setup.hold->scale);
        }
        *out = summary->meter.used / ((double)(summary->meter.until - summary->meter.since) / 1000);
        return true;
    default: break;
    }
    double area = summary->area.base * summary->area.known_ms + summary->area.deviation;
    if (walk->setup.function == SK_FN_INTEGRATE) *out = summary->area.known_ms != 0 ? area / 1000 : 0;
    else if (summary->area.known_ms == 0) *out = summary->area.base + summary->area.deviation;
    else *out = summary->area.deviation != 0 ? area / summary->area.known_ms : summary->area.base;
    return true;
}

// `part` lies behind `reached`, and has only the fields of its function.
static inline void add(const sk_sample_walk *walk, sk_window_summary *pane, const sk_window_summary *part)
{
    enum sk_function_code function = walk->setup.function;
    if (pane->count != 0) {
        merge_fields(pane, function, part);
        return;
    }
    pane->count = 1;
    pane->first.time = walk->reached + 1;
    if (sk_sample_walk_is_for_meters(function)) pane->meter = part->meter;
    else if (function == SK_FN_MIN_OVER_TIME || function == SK_FN_MAX_OVER_TIME) pane->extreme = part->extreme;
    else pane->area = part->area;
}

static inline void add_use(const sk_sample_walk *walk, sk_window_summary *pane, double used, int64_t since,
                           int64_t until)
{
    sk_window_summary part = {0};
    part.meter = (sk_window_use){used * walk->setup.hold->scale, since, until};
    add(walk, pane, &part);
}

// The series had this value for so long, which may be no time at all.
static inline void add_level(const sk_sample_walk *walk, sk_window_summary *pane, double value, int64_t ms)
{
    enum sk_function_code function = walk->setup.function;
    double base = isfinite(value) ? value : 0;
    sk_window_summary part = {0};
    if (sk_sample_walk_is_for_meters(function)) part.meter = (sk_window_use){0, INT64_MAX, INT64_MIN};
    else if (function == SK_FN_MIN_OVER_TIME || function == SK_FN_MAX_OVER_TIME) part.extreme = value;
    else part.area = (sk_window_area){(double)ms, base, value - base};
    add(walk, pane, &part);
}

// Whether its area is that of its first value, but for the rounding of its sum. The mean of a constant must be exact.
static inline bool is_level(const sk_rollup *bucket)
{
    double area = bucket->first.value * (double)(bucket->last.time - bucket->first.time);
    return fabs(bucket->area - area) < fabs(area) * (double)(int64_t)bucket->count * 0x1p-52 &&
           bucket->first.value == bucket->last.value;
}

// ---- Meters ----

static unsigned fields_of_reading(const sk_sample_walk *walk)
{
    return walk->setup.function == SK_FN_DELTA ? SK_ROLLUP_LAST : SK_ROLLUP_RISE;
}

// The last reading of a piece that a later one is compared with. False: it has none.
static bool find_reading(const sk_sample_walk *walk, const sk_rollup *piece, sk_promql_sample *out)
{
    bool of_gauge = walk->setup.function == SK_FN_DELTA;
    *out = of_gauge ? piece->last : piece->tail;
    return piece->count && sk_rollup_has(piece, fields_of_reading(walk)) && (of_gauge || out->value != 0);
}

static bool is_judged(const sk_sample_walk *walk)
{
    return walk->setup.function == SK_FN_INCREASE || walk->setup.function == SK_FN_RATE;
}

// Whether these zeros are a reading, since a new meter was recorded to begin so. Before a recall: whether they may be.
static bool shows_new_meter(const sk_sample_walk *walk, const sk_rollup *piece)
{
    if (!is_judged(walk) || !piece->count || !sk_rollup_has(piece, SK_ROLLUP_RISE) || piece->tail.value != 0)
        return false;
    return (walk->must_recall || walk->counter.reading != 0) &&
           sk_meter_begins_at_zero(walk->judge.terms, walk->must_recall ? INT64_MIN : walk->reading_time,
                                   piece->last.time);
}

// From the last reading to the head of the piece. False: that is the very first, or has been entered already.
static bool find_entry(sk_sample_walk *walk)
{
    const sk_rollup *piece = &walk->piece;
    const sk_counter_state *counter = &walk->counter;
    bool begins_in_zero = piece->first.time < piece->head.time && !(piece->missing & SK_ROLLUP_TIMES);
    sk_counter_move *move = &walk->move;
    *move = (sk_counter_move){{counter->has_begun ? walk->reading_time : piece->first.time, counter->reading},
                              piece->head,
                              .over_zero = counter->is_zero || piece->first.value == 0,
                              .among_buckets = walk->setup.cursor->block.closes};
    if (move->over_zero && counter->has_begun) {
        move->after_zero_ms = begins_in_zero ? piece->pause_ms : piece->head.time - walk->last.time;
        move->zeros_last = sk_meter_zeros_last(piece->head.time - walk->reading_time, move->after_zero_ms);
    }
    return counter->has_begun ? walk->reading_time < piece->head.time : begins_in_zero;
}

// Finds the `use` of the walk's `piece`, which has a reading. May pause.
static bool judge_piece(sk_sample_walk *walk)
{
    const sk_rollup *piece = &walk->piece;
    SK_RESUME(walk->judging_line)
    {
        walk->use = (sk_meter_use){0};
        if (find_entry(walk))
            SK_AWAIT(walk->judging_line,
                     sk_meter_judge_step(&walk->judge, walk->setup.cursor, &walk->move, &walk->use));
        if (piece->head.time == piece->tail.time && piece->rise == 0) break;
        walk->move = (sk_counter_move){piece->head, piece->tail, .among_buckets = true, .bucket = piece};
        SK_AWAIT(walk->judging_line, sk_meter_judge_step(&walk->judge, walk->setup.cursor, &walk->move, &walk->use));
    }
    return sk_finished(&walk->judging_line);
}

// The same for the point at this index, if that is a sample and its step is a usual one, as nearly all are.
static inline bool judge_at_once(sk_sample_walk *walk, size_t at)
{
    const sk_points *block = &walk->setup.cursor->block;
    if (block->closes || walk->must_recall || walk->counter.is_zero || walk->judge.terms->exchange_count) return false;
    double before = walk->counter.reading, difference = block->samples[at].value - before;
    if (!(before > 0 && difference > -before / 16 && fabs(difference) <= walk->judge.usual[0])) return false;
    if (difference < 0 && sk_meter_doubts_falls(&walk->judge)) return false;
    if (block->samples[at].time - walk->reading_time > SK_METER_LONG_STEP_MS) return false;
    walk->piece.last = block->samples[at];
    walk->use.amount = difference;
    walk->use.doubt.reason = SK_DOUBT_NONE;
    walk->use.is_unsettled = false;
    return true;
}

// What was used from the last reading to the end of the piece.
static sk_meter_use use_of(const sk_sample_walk *walk, const sk_rollup *piece, sk_counter_state *counter)
{
    if (is_judged(walk)) {
        *counter = (sk_counter_state){piece->tail.value != 0 ? piece->tail.value : counter->reading, true,
                                      piece->last.value == 0};
        return walk->piece.last.time == piece->last.time ? walk->use : (sk_meter_use){0};
    }
    double before = counter->has_begun ? counter->reading : piece->first.value;
    *counter = (sk_counter_state){.reading = piece->last.value, .has_begun = true};
    return (sk_meter_use){.amount = piece->last.value - before};
}

// Adds the share of a piece's use that lies up to `end`. At the piece's end the meter moves on.
static void read_meter(sk_sample_walk *walk, const sk_rollup *piece, int64_t end, sk_window_summary *pane)
{
    if (!piece->count) return;
    sk_counter_state counter = walk->counter;
    sk_promql_sample reading;
    bool has_reading = find_reading(walk, piece, &reading);
    SK_ASSERT(!has_reading || !walk->must_recall);
    if (!walk->must_recall && shows_new_meter(walk, piece))
        has_reading = true, reading = piece->last, counter.reading = 0;
    int64_t start = later_of(walk->reached, piece->first.time), length = piece->last.time - piece->first.time;
    int64_t since = walk->counter.has_begun ? walk->reading_time : piece->first.time;
    sk_meter_use use = use_of(walk, piece, &counter);
    if ((use.doubt.reason || use.is_unsettled) && end > walk->began)
        note_step(walk, &use.doubt, since, piece->last.time);
    walk->read_until = end;
    if (use.scale != 0) use.amount *= use.scale / walk->setup.hold->scale;
    double used = use.amount, share = length ? (double)(end - start) / (double)length : 1;
    int64_t counts_from = walk->setup.cursor->evaluation->source->counts_from;
    if (counts_from && !length && since < counts_from && counts_from <= end) {
        used *= (double)(end - counts_from) / (double)(end - since);
        since = counts_from;
    }
    int64_t until = end == piece->last.time && has_reading && reading.time > start ? reading.time : end;
    bool is_entered = sk_bucket_opens(piece) && reading.time == piece->first.time;
    if (has_reading && !is_entered) add_use(walk, pane, used * share, start > piece->first.time ? start : since, until);
    else add_level(walk, pane, 0, 0);
    if (end < piece->last.time && has_reading) return;

    bool ends_in_zero = !has_reading || reading.time < piece->last.time;
    set_rate(walk, used, end - since);
    if (ends_in_zero) walk->rate = 0;
    walk->rate_is_coarse = !ends_in_zero && length;
    walk->rate_doubt = ends_in_zero ? (sk_doubt){0} : use.doubt;
    if (end < piece->last.time) return;
    if (has_reading || counter.reading == 0) walk->reading_time = has_reading ? reading.time : end;
    walk->counter = counter;
}

static sk_rollup piece_at(const sk_points *block, size_t at)
{
    return block->closes && block->closes[at] ? *block->closes[at] : sk_rollup_of(block->samples[at]);
}

// Looks for the last reading behind zeros and NaNs. That can be far, so it waits until a later reading needs it.
static bool recall(sk_sample_walk *walk, int64_t earliest)
{
    sk_sample_cursor *cursor = walk->setup.cursor;
    while (walk->must_recall && walk->recall_at >= earliest) {
        if (!sk_sample_cursor_seek_back(cursor, walk->recall_at)) return false;
        walk->must_recall = cursor->at != 0;
        for (size_t at = cursor->at; walk->must_recall && at--; cursor->evaluation->work++) {
            sk_rollup piece = piece_at(&cursor->block, at);
            sk_promql_sample reading;
            walk->recall_at = piece.first.time - 1;
            walk->counter.is_zero |= piece.count && piece.last.value == 0;
            if (find_reading(walk, &piece, &reading)) {
                walk->must_recall = false;
                if (walk->counter.has_begun && is_judged(walk) &&
                    sk_meter_begins_at_zero(walk->judge.terms, reading.time, walk->reading_time))
                    break;
                walk->counter = (sk_counter_state){reading.value, true, walk->counter.is_zero};
                walk->reading_time = reading.time;
            } else if (piece.count && sk_rollup_has(&piece, fields_of_reading(walk)) && !walk->counter.has_begun) {
                walk->counter.has_begun = true;
                walk->reading_time = piece.last.time;
            }
        }
    }
    return true;
}

// ---- Beginning ----

static void expect_any_interval(sk_sample_walk *walk)
{
    const sk_pace *pace = &walk->setup.hold->pace;
    walk->usual_ms_min = 0;
    walk->usual_ms_max = pace->declared_ms == SK_HOLD_OBSERVED ? pace->least_ms : pace->declared_ms;
}

void sk_sample_walk_open(sk_sample_walk *walk)
{
    const sk_sample_walk_setup *setup = &walk->setup;
    sk_meter_judge_open(&walk->judge, setup->is_quiet ? NULL : setup->cursor->evaluation->source->meter,
                        setup->is_quiet);
    walk->use.scale = 0;
    walk->grain = 1;
    walk->peeked_count = 0;
}

void sk_sample_walk_begin(sk_sample_walk *walk, int64_t time)
{
    SK_ASSERT(sk_sample_walk_has(walk->setup.function) && !walk->line);
    walk->began = walk->reached = walk->stretch_end = walk->recall_at = time;
    walk->bucket_end = walk->first_time = walk->held_until = walk->gap_end = INT64_MIN;
    walk->read_until = walk->piece.last.time = INT64_MIN;
    walk->held_from = INT64_MAX;
    walk->task = SK_WALK_BEGINS;
    walk->counter = (sk_counter_state){0};
    walk->has_rest = walk->must_recall = walk->rate_is_coarse = false;
    walk->rate_doubt.reason = SK_DOUBT_NONE;
    walk->rate = NAN;
    expect_any_interval(walk);
}

// Gives the meter the piece that the cursor is behind. The one before it has been recalled, if it is needed.
static void enter_last_piece(sk_sample_walk *walk)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    sk_rollup piece = piece_at(&cursor->block, cursor->at - 1);
    if (!sk_rollup_has(&piece, fields_of_reading(walk))) return;
    walk->reached = piece.first.time;
    read_meter(walk, &piece, piece.last.time, &(sk_window_summary){0});
    walk->reached = walk->began;
}

// Decides whether the piece before the last one is needed now, later or never.
static bool needs_piece_before(sk_sample_walk *walk)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    sk_rollup piece = piece_at(&cursor->block, cursor->at - 1);
    bool has_reading = find_reading(walk, &piece, &(sk_promql_sample){0});
    walk->recall_at = piece.first.time - 1;
    walk->must_recall = !has_reading || walk->setup.function == SK_FN_RATE;
    return has_reading && walk->must_recall;
}

// A panel of rates begins at each of its steps, mostly behind two ordinary samples.
static bool begin_at_once(sk_sample_walk *walk)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    if (cursor->at < 2 || !is_judged(walk)) return false;
    sk_promql_sample before = cursor->block.samples[cursor->at - 2], last = walk->last;
    walk->counter.reading = before.value;
    walk->reading_time = before.time;
    bool is_usual = judge_at_once(walk, cursor->at - 1);
    walk->counter = (sk_counter_state){is_usual ? last.value : 0, .has_begun = is_usual};
    if (!is_usual) return false;
    walk->reading_time = last.time;
    set_rate(walk, walk->use.amount, last.time - before.time);
    return true;
}

static bool find_start(sk_sample_walk *walk)
{
    sk_sample_cursor *cursor = walk->setup.cursor;
    SK_RESUME(walk->line)
    {
        SK_AWAIT(walk->line, sk_sample_cursor_seek_back(cursor, walk->began));
        const sk_rollup *cut = sk_sample_cursor_cut(cursor, walk->began);
        if (cut) walk->recall_at = cut->first.time;
        SK_AWAIT(walk->line, sk_sample_cursor_seek_back(cursor, walk->recall_at));
        walk->last = sk_sample_cursor_behind(cursor);
        walk->edge = walk->began;
        walk->edge_read = walk->last.time;
        if (!cursor->at || !sk_sample_walk_is_for_meters(walk->setup.function)) return sk_finished(&walk->line);
        if (begin_at_once(walk)) break;
        if (needs_piece_before(walk)) {
            SK_AWAIT(walk->line, recall(walk, INT64_MIN));
            SK_AWAIT(walk->line, sk_sample_cursor_seek_back(cursor, walk->last.time));
            walk->piece = piece_at(&cursor->block, cursor->at - 1);
            SK_AWAIT(walk->line, judge_piece(walk));
            SK_AWAIT(walk->line, sk_sample_cursor_seek_back(cursor, walk->last.time));
        }
        enter_last_piece(walk);
    }
    return sk_finished(&walk->line);
}

// May pause.
static bool peek(sk_sample_walk *walk)
{
    sk_sample_cursor *cursor = walk->setup.cursor;
    cursor->is_optional = true; // damage elsewhere must not fail the question
    for (; walk->peeked_count < SK_WALK_PEEKED; walk->peeked_count++) {
        int64_t time = walk->peeked[walk->peeked_count - 1];
        if (time != INT64_MAX && !sk_sample_cursor_seek(cursor, time + 1)) return false;
        walk->peeked[walk->peeked_count] = time != INT64_MAX ? sk_sample_cursor_ahead(cursor).time : time;
    }
    cursor->is_optional = false;
    return true;
}

static bool finish_task(sk_sample_walk *walk)
{
    if (walk->task == SK_WALK_PEEKS && !peek(walk)) return false;
    if (walk->task == SK_WALK_BEGINS && !find_start(walk)) return false;
    if (walk->task == SK_WALK_RECALLS && !recall(walk, INT64_MIN)) return false;
    if (walk->task == SK_WALK_JUDGES && !judge_piece(walk)) return false;
    if (walk->task == SK_WALK_LEARNS && !sk_sample_hold_learn(walk->setup.hold, walk->setup.cursor, walk->last.time))
        return false;
    walk->task = SK_WALK_GOES_ON;
    return true;
}

// ---- Runs of ordinary points, which need no note. They give the same as steps would, but faster ----

// A run's result so far: the deviation of its area from its first value, its extreme, or its use.
typedef struct run_result {
    size_t at; // of the first point that is not in it
    double value;
} run_result;

// Each function has a loop of its own. A comparison with NaN fails, and so ends it.
static inline __attribute__((always_inline)) run_result run_over(const sk_sample_walk *walk,
                                                                 enum sk_function_code function, bool of_buckets,
                                                                 size_t stop)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    const sk_promql_sample *first = cursor->block.samples + cursor->at, *next = first;
    const sk_rollup *const *closes = of_buckets ? cursor->block.closes + cursor->at : NULL;
    const uint64_t usual_ms = (uint64_t)walk->usual_ms_min, leeway_ms = (uint64_t)walk->usual_ms_max - usual_ms;
    const double base = walk->last.value, usual = base > 0 ? walk->judge.usual[of_buckets] : 0;
    int64_t time = walk->last.time;
    double value = base, result = function == SK_FN_MIN_OVER_TIME || function == SK_FN_MAX_OVER_TIME ? base : 0;
    for (const sk_promql_sample *end = cursor->block.samples + stop; next < end;
         time = next->time, value = next++->value) {
        const sk_rollup *bucket = of_buckets ? closes[next - first] : NULL;
        int64_t ms = next->time - time;
        if (bucket ? bucket->missing || bucket->nans || bucket->unknown_ms || bucket->pause_ms > walk->usual_ms_max
                   : (uint64_t)ms - usual_ms > leeway_ms)
            break;
        if (function == SK_FN_INCREASE) {
            if (!(next->value >= value && next->value - value <= usual)) break;
            if (bucket && (bucket->min < value || bucket->max > next->value || sk_bucket_surplus(bucket) != 0)) break;
            if (of_buckets) result += bucket ? bucket->rise : next->value - value;
        } else if (function == SK_FN_MIN_OVER_TIME) {
            double least = bucket ? bucket->min : next->value;
            if (least >= result) continue;
            if (isnan(least)) break;
            result = least;
        } else if (function == SK_FN_MAX_OVER_TIME) {
            double greatest = bucket ? bucket->max : next->value;
            if (greatest <= result) continue;
            if (isnan(greatest)) break;
            result = greatest;
        } else if (isnan(next->value)) {
            break;
        } else if (function == SK_FN_INTEGRATE) {
            // The first interval may have begun before `reached`, but it has the base and so adds nothing.
            result += bucket && !is_level(bucket) ? bucket->area - base * (double)ms : (value - base) * (double)ms;
        }
    }
    if (function == SK_FN_DELTA || (function == SK_FN_INCREASE && !of_buckets)) result = value - base;
    return (run_result){cursor->at + (size_t)(next - first), result};
}

static inline __attribute__((always_inline)) run_result run_of(const sk_sample_walk *walk, bool of_buckets, size_t stop)
{
    switch (walk->setup.function) {
    case SK_FN_MIN_OVER_TIME: return run_over(walk, SK_FN_MIN_OVER_TIME, of_buckets, stop);
    case SK_FN_MAX_OVER_TIME: return run_over(walk, SK_FN_MAX_OVER_TIME, of_buckets, stop);
    case SK_FN_DELTA: return run_over(walk, SK_FN_DELTA, of_buckets, stop);
    case SK_FN_RATE:
    case SK_FN_INCREASE: return run_over(walk, SK_FN_INCREASE, of_buckets, stop);
    default: return run_over(walk, SK_FN_INTEGRATE, of_buckets, stop);
    }
}

static void add_run_of_meter(sk_sample_walk *walk, run_result result, sk_window_summary *pane)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    sk_promql_sample last = cursor->block.samples[result.at - 1];
    sk_promql_sample before = result.at - 1 > cursor->at ? cursor->block.samples[result.at - 2] : walk->last;
    const sk_rollup *bucket = sk_sample_cursor_closes(cursor, result.at - 1);
    for (size_t at = result.at; cursor->block.closes && at > cursor->at; at--) {
        if (!cursor->block.closes[at - 1]) continue;
        walk->bucket_end = cursor->block.samples[at - 1].time;
        break;
    }
    set_rate(walk, bucket ? bucket->rise : last.value - before.value, last.time - before.time);
    walk->rate_is_coarse = bucket && last.value != 0;
    walk->rate_doubt.reason = SK_DOUBT_NONE;
    walk->read_until = last.time;
    if (last.value == 0 && walk->setup.function != SK_FN_DELTA) {
        add_level(walk, pane, 0, 0);
        if (walk->counter.reading == 0) walk->reading_time = last.time;
        return;
    }
    add_use(walk, pane, result.value, walk->reading_time, last.time);
    walk->counter.reading = last.value;
    walk->reading_time = last.time;
}

static bool can_run(const sk_sample_walk *walk)
{
    const sk_promql_sample *last = &walk->last;
    if (last->time == INT64_MIN || !isfinite(last->value) || walk->has_rest) return false;
    if (sk_sample_hold_is_lost(walk->setup.hold, last->time) || sk_sample_cursor_cut(walk->setup.cursor, walk->reached))
        return false;
    if (!sk_sample_walk_is_for_meters(walk->setup.function)) return true;
    bool is_long = sk_sample_cursor_ahead(walk->setup.cursor).time - last->time > SK_METER_LONG_STEP_MS;
    if (is_long && is_judged(walk) && !sk_sample_cursor_closes(walk->setup.cursor, walk->setup.cursor->at))
        return false;
    bool is_skipped = last->value == 0 && walk->setup.function != SK_FN_DELTA;
    if (is_skipped && walk->judge.terms->exchange_count) {
        sk_rollup zero = sk_rollup_of(*last);
        if (shows_new_meter(walk, &zero)) return false;
    }
    return walk->counter.has_begun && (is_skipped || (!walk->must_recall && walk->reading_time == last->time));
}

static void run(sk_sample_walk *walk, int64_t end, sk_window_summary *pane)
{
    sk_sample_cursor *cursor = walk->setup.cursor;
    end = earlier(end, sk_meter_next_exchange(walk->judge.terms, walk->last.time) - 1);
    int64_t counts_from = cursor->evaluation->source->counts_from;
    if (counts_from && walk->last.time < counts_from) end = earlier(end, counts_from - 1);
    size_t stop = sk_sample_cursor_find_after(cursor, end);
    if (stop == cursor->at || !can_run(walk)) return;
    run_result result = cursor->block.closes ? run_of(walk, true, stop) : run_of(walk, false, stop);
    if (result.at == cursor->at) return;
    sk_promql_sample last = cursor->block.samples[result.at - 1];
    sk_window_summary part = {0};
    if (sk_sample_walk_is_for_meters(walk->setup.function)) {
        add_run_of_meter(walk, result, pane);
    } else if (walk->setup.function == SK_FN_MIN_OVER_TIME || walk->setup.function == SK_FN_MAX_OVER_TIME) {
        part.extreme = result.value;
        add(walk, pane, &part);
    } else {
        part.area = (sk_window_area){(double)(last.time - walk->reached), walk->last.value, result.value};
        add(walk, pane, &part);
    }
    cursor->evaluation->work += 2 + (result.at - cursor->at) / 4;
    cursor->at = result.at;
    walk->last = last;
    walk->reached = last.time;
}

// ---- Steps: each goes to the next point, or part of the way ----

// A series' first silences come before its pace is known, but the next two intervals can show them to be usual.
// Sets a task if it must read them first.
static bool is_borne_out(sk_sample_walk *walk, int64_t silence_ms)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    const sk_pace *pace = &walk->setup.hold->pace;
    const int64_t *times = walk->peeked;
    if (!pace->for_sensors || pace->declared_ms != SK_HOLD_OBSERVED || pace->count >= 2) return false;
    if (walk->last.time == INT64_MIN) return false;
    if (walk->peeked_count < SK_WALK_PEEKED || times[0] != walk->last.time) {
        walk->peeked[0] = walk->last.time;
        walk->peeked_count = 1;
        walk->task = SK_WALK_PEEKS;
        return false;
    }
    // The whole silence counts, also where the question ends within it.
    if (!sk_sample_cursor_closes(cursor, cursor->at)) silence_ms = times[1] - times[0];
    return times[3] != INT64_MAX && silence_ms / 5 * 2 <= earlier(times[2] - times[1], times[3] - times[2]);
}

// False: there is a task.
static bool find_held(sk_sample_walk *walk, int64_t silence_ms, sk_held *out)
{
    *out = (sk_held){silence_ms, silence_ms};
    if (silence_ms <= walk->usual_ms_max) return true;
    if (sk_sample_hold_must_learn(walk->setup.hold, walk->last.time, silence_ms)) walk->task = SK_WALK_LEARNS;
    else *out = sk_sample_hold_of(walk->setup.hold, walk->last.time, silence_ms);
    if (out->sure_ms < silence_ms && is_borne_out(walk, silence_ms)) *out = (sk_held){silence_ms, silence_ms};
    return !walk->task;
}

// No value holds in the future, unless the series' own samples lie there.
static inline int64_t present_of(const sk_sample_walk *walk)
{
    int64_t now_ms = walk->setup.cursor->evaluation->source->now_ms;
    return now_ms && walk->last.time <= now_ms ? now_ms : INT64_MAX;
}

static inline void hold_last(sk_sample_walk *walk, sk_window_summary *pane, int64_t from, int64_t end)
{
    add_level(walk, pane, walk->last.value, end - from);
    walk->held_from = earlier(walk->held_from, from);
    walk->held_until = end;
}

// Up to `end`, of the silence between the last point and the piece that begins at `next`. False: there is a task.
static bool pass_silence(sk_sample_walk *walk, int64_t next, int64_t end, sk_window_summary *pane)
{
    const sk_promql_sample *last = &walk->last;
    int64_t from = walk->reached;
    if (last->time == INT64_MIN) {
        int64_t began = walk->setup.cursor->evaluation->source->began;
        if (began) note(walk, SK_NOTE_GAP, later_of(from, began), end);
        if (sk_sample_walk_has_expired(walk, from))
            note(walk, SK_NOTE_GAP, from, earlier(end, walk->setup.cursor->evaluation->source->kept_from));
        return true;
    }
    if (next == INT64_MAX) end = earlier(end, present_of(walk));
    sk_held held;
    if (!find_held(walk, earlier(next, walk->setup.end) - last->time, &held)) return false;
    if (walk->has_rest && !isnan(walk->rest)) add_level(walk, pane, walk->rest, 1);
    from += walk->has_rest;
    walk->has_rest = false;
    sk_value_span span = sk_sample_hold_span(walk->setup.hold, last->time, isnan(last->value) ? (sk_held){0} : held);
    if (from < earlier(end, span.held_end)) hold_last(walk, pane, from, earlier(end, span.held_end));
    if (span.held_end < end) walk->gap_end = end;
    // Nobody misses a removed series. But its meter may count on, so the total in which it ends is too low.
    bool is_total = walk->setup.function == SK_FN_INCREASE || walk->setup.function == SK_FN_INTEGRATE;
    if (is_total && span.absence == SK_ABSENCE_REMOVED && span.held_end > walk->stretch_from && span.held_end < end)
        note(walk, SK_NOTE_GAP, span.held_end, end);
    if (!walk->setup.is_quiet) sk_sample_hold_note(walk->setup.hold, &span, from, end, walk->setup.seeks_gaps);
    return true;
}

// What a bucket gives for any part of its time. NaN: nothing.
static double level_of(const sk_sample_walk *walk, const sk_rollup *bucket)
{
    sk_evaluation *evaluation = walk->setup.hold->evaluation;
    enum sk_function_code function = walk->setup.function;
    if (!bucket->count || walk->setup.seeks_gaps) return NAN;
    if (sk_sample_walk_is_for_meters(function))
        return sk_evaluation_uses(evaluation, bucket, fields_of_reading(walk)) ? 0 : NAN;
    if (function == SK_FN_MIN_OVER_TIME)
        return sk_evaluation_uses(evaluation, bucket, SK_ROLLUP_MIN) ? bucket->min : NAN;
    if (function == SK_FN_MAX_OVER_TIME)
        return sk_evaluation_uses(evaluation, bucket, SK_ROLLUP_MAX) ? bucket->max : NAN;
    if (walk->setup.is_strict && !(bucket->missing & SK_ROLLUP_MEAN)) return bucket->sum / (double)bucket->count;
    if (!sk_evaluation_uses(evaluation, bucket, SK_ROLLUP_AREA)) return NAN;
    int64_t length = bucket->last.time - bucket->first.time - bucket->unknown_ms;
    return !length || (!bucket->missing && !bucket->unknown_ms && is_level(bucket)) ? bucket->last.value
                                                                                    : bucket->area / (double)length;
}

// A bucket does not know where its unknown time lies, so that is spread evenly.
static int64_t known_ms_until(const sk_rollup *bucket, int64_t time)
{
    int64_t ms = time - bucket->first.time, length = bucket->last.time - bucket->first.time;
    return bucket->unknown_ms ? ms - (int64_t)((double)ms / (double)length * (double)bucket->unknown_ms) : ms;
}

// Up to `end`, of the bucket that the walk is in. False: there is a task.
static bool pass_bucket(sk_sample_walk *walk, const sk_rollup *bucket, int64_t end, sk_window_summary *pane)
{
    int64_t first = bucket->first.time, last = bucket->last.time;
    sk_held held = {bucket->pause_ms, bucket->pause_ms};
    if (sk_bucket_opens(bucket) && !find_held(walk, bucket->pause_ms, &held)) return false;
    bool is_lost = sk_sample_hold_ends_in(walk->setup.hold, bucket);
    // A rate counts from the last zero before a meter's very first reading, whose time a bucket does not keep.
    bool lacks_start = walk->setup.function == SK_FN_RATE && walk->counter.reading == 0 && bucket->head.time > first;
    if (walk->reached <= first) walk->bucket_scale = walk->setup.hold->scale;
    bool is_cut = walk->stretch_from > first || walk->stretch_end < last || lacks_start ||
                  walk->bucket_scale != walk->setup.hold->scale;
    if (is_lost || bucket->nans || bucket->unknown_ms || held.held_ms < bucket->pause_ms)
        note(walk, SK_NOTE_GAP, first, last + 1);
    else if (held.sure_ms < bucket->pause_ms) note(walk, SK_NOTE_GUESS, first, last + 1);
    if (is_cut) note(walk, SK_NOTE_COARSE, first, last + 1);
    if (sk_sample_walk_is_needed(walk->setup.function, bucket)) walk->bucket_end = last;

    // What a meter counted in its very first bucket needs that bucket's first reading.
    if (sk_sample_walk_is_for_meters(walk->setup.function) && !walk->counter.has_begun)
        (void)sk_evaluation_uses(walk->setup.hold->evaluation, bucket, SK_ROLLUP_FIRST);
    double level = level_of(walk, bucket);
    walk->rest = level;
    if (isnan(level)) return true;
    if (sk_sample_walk_is_for_meters(walk->setup.function)) read_meter(walk, bucket, end, pane);
    else
        add_level(walk, pane, level,
                  known_ms_until(bucket, end) - known_ms_until(bucket, later_of(walk->reached, first)));
    return true;
}

// The walk has come to the cursor's point. The pace stays up to date if it is so.
static void arrive(sk_sample_walk *walk, sk_promql_sample point, const sk_rollup *bucket)
{
    sk_sample_hold *hold = walk->setup.hold;
    bool is_paced = walk->last.time != INT64_MIN && hold->paced_until == walk->last.time;
    if (is_paced) sk_pace_pass(&hold->pace, walk->last, point, bucket);
    if (walk->last.time != INT64_MIN && !(bucket && sk_bucket_opens(bucket))) {
        int64_t interval_ms = point.time - walk->last.time;
        if (interval_ms < walk->usual_ms_min || interval_ms > walk->usual_ms_max) expect_any_interval(walk);
        if (is_paced) sk_pace_usual(&hold->pace, &walk->usual_ms_min, &walk->usual_ms_max);
    }
    if (is_paced) hold->paced_until = point.time;
    walk->has_rest = bucket && (bucket->missing & SK_ROLLUP_TIMES);
    if (walk->last.time == INT64_MIN && !bucket) walk->first_time = point.time;
    walk->last = point;
}

// How most windows end: in a silence that needs no note. False: this one may need one, or ends before `end`.
static inline bool pass_usual_silence(sk_sample_walk *walk, int64_t end, sk_window_summary *pane)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    const sk_promql_sample *last = &walk->last;
    if (last->time == INT64_MIN || isnan(last->value) || walk->has_rest || end - last->time > walk->usual_ms_max)
        return false;
    if (end > present_of(walk) || sk_sample_cursor_ahead(cursor).time <= end ||
        sk_sample_cursor_closes(cursor, cursor->at) || sk_sample_hold_is_lost(walk->setup.hold, last->time))
        return false;
    hold_last(walk, pane, walk->reached, end);
    walk->reached = end;
    return true;
}

static void step(sk_sample_walk *walk, int64_t end, sk_window_summary *pane)
{
    const sk_sample_cursor *cursor = walk->setup.cursor;
    const sk_rollup *bucket = sk_sample_cursor_closes(cursor, cursor->at);
    sk_promql_sample point = sk_sample_cursor_ahead(cursor);
    int64_t start = bucket ? bucket->first.time : point.time;
    bool is_inside = bucket && start <= walk->reached, of_meter = sk_sample_walk_is_for_meters(walk->setup.function);
    end = earlier(end, is_inside ? point.time : start);
    bool arrives = end == point.time;
    cursor->evaluation->work += STEP_WORK;

    if (of_meter && (is_inside || arrives) && walk->piece.last.time != point.time && !judge_at_once(walk, cursor->at)) {
        sk_rollup piece = piece_at(&cursor->block, cursor->at);
        bool is_new = shows_new_meter(walk, &piece);
        if (is_new) piece.head = piece.tail = piece.last;
        if ((is_new || find_reading(walk, &piece, &(sk_promql_sample){0})) && (walk->must_recall || is_judged(walk))) {
            walk->task = walk->must_recall ? SK_WALK_RECALLS : SK_WALK_JUDGES;
            if (!walk->must_recall) walk->piece = piece;
            return;
        }
    }
    if (!is_inside && !pass_silence(walk, start, end, pane)) return;
    if (bucket && (is_inside || arrives) && !pass_bucket(walk, bucket, end, pane)) return;
    if (arrives && !bucket && !isnan(point.value)) {
        if (!of_meter) {
            add_level(walk, pane, point.value, 0);
        } else {
            sk_rollup piece = sk_rollup_of(point);
            read_meter(walk, &piece, end, pane);
        }
    }
    if (arrives) arrive(walk, point, bucket);
    walk->reached = end;
}

// ---- Edges: what makes a meter's use count for a later window ----

static void note_if_far(const sk_sample_walk *walk, int64_t read, int64_t edge)
{
    int64_t range_ms = walk->setup.range_ms;
    int64_t near_ms =
        range_ms < HOUR_MS ? DAY_MS : later_of(range_ms / SMALL_PART, earlier(range_ms / LARGE_PART, DAY_MS));
    if (read == INT64_MIN || edge - read <= earlier(near_ms, FAR_MS)) return;
    if (walk->gap_end <= read && walk->setup.hold->pace.declared_ms != SK_HOLD_CHANGE && edge < present_of(walk))
        sk_evaluation_note_guess(walk->setup.hold->evaluation, SK_GUESS_FAR_EDGE, read, edge + 1);
}

// May pause.
static bool note_edges(sk_sample_walk *walk)
{
    const sk_meter_terms *terms = walk->judge.terms;
    if (walk->counter.is_zero && !terms->zeros_restart && walk->setup.range_ms >= HOUR_MS) {
        if (terms->is_counter && !recall(walk, walk->began - (int64_t)ZEROS_SEARCHED_DAYS * DAY_MS)) return false;
        if (walk->counter.reading != 0 && sk_meter_zeros_last(walk->last.time - walk->reading_time, HOUR_MS / 2))
            note_step(walk, &(sk_doubt){SK_DOUBT_ZEROS, .before = walk->counter.reading}, walk->reading_time,
                      walk->reached);
    }
    if (walk->edge == walk->began) note_if_far(walk, walk->edge_read, walk->edge);
    walk->edge = walk->reached;
    note_if_far(walk, walk->last.time, walk->edge);
    return true;
}

// Notes what is known of all the series' samples before `until`, unless that is 0.
static void note_before(const sk_sample_walk *walk, unsigned why, int64_t until, int64_t end)
{
    if (until && walk->reached < until && !walk->setup.is_quiet)
        sk_evaluation_note_guess(walk->setup.cursor->evaluation, why, walk->reached, earlier(end, until));
}

bool sk_sample_walk_to(sk_sample_walk *walk, int64_t end, sk_window_summary *pane)
{
    sk_sample_cursor *cursor = walk->setup.cursor;
    sk_sample_hold *hold = walk->setup.hold;
    SK_ASSERT(end <= walk->setup.end);
    if (walk->stretch_end != end) walk->stretch_from = walk->reached, walk->stretch_end = end;
    const sk_promql_source *source = cursor->evaluation->source;
    note_before(walk, SK_GUESS_RELABELLED, source->relabelled, end);
    note_before(walk, SK_GUESS_TWO_WAY, source->two_way_until, end);
    while (walk->reached < end) {
        if (!sk_evaluation_may_go_on(cursor->evaluation) || (walk->task && !finish_task(walk)) ||
            !sk_sample_hold_follow_presence(hold, walk->reached) || !sk_sample_cursor_seek(cursor, walk->reached + 1))
            return false;
        int64_t stop = earlier(end, hold->presence_end);
        if (hold->reception.is_time_guessed)
            sk_evaluation_note_guess(hold->evaluation, SK_GUESS_CLOCK, walk->reached, stop);
        size_t first = cursor->at;
        run(walk, stop, pane);
        bool ends_block = cursor->at != first && cursor->at == cursor->block.count;
        if (walk->reached < stop && !ends_block && !pass_usual_silence(walk, stop, pane)) step(walk, stop, pane);
    }
    return walk->setup.function != SK_FN_INCREASE || walk->setup.is_quiet || walk->setup.is_strict || note_edges(walk);
}

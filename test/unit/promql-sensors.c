// Sensors' arithmetic against a plain second version, on random series: raw and downsampled, in one piece and with a pause
// wherever there can be one. test/promql has the cases that explain the rules.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include <math.h>

#include "base/hash.h"
#include "promql/pace.h"
#include "promql/promql.h"

// All times are whole seconds, so the second version can look at each second.
enum { SECONDS = 6000, LOOKBACK_S = 5, BUCKET_S = 100, STEPS_MAX = 64, TRIES = 40 };

typedef struct plant {
    sk_promql_source base; // first
    uint64_t dice;
    int64_t hold_ms;
    size_t count, presence_count, block_size, bucket_count;
    sk_promql_sample samples[SECONDS], presence[3];
    sk_rollup buckets[SECONDS / BUCKET_S];
    size_t sealed; // the samples in those
    bool was_found, hesitates, was_asked;

    // For each second: the value that holds, or NaN; and whether that is a guess.
    double values[SECONDS];
    bool guesses[SECONDS];
    bool holds_on;
    double borne_out[SECONDS]; // the values of its first silences, which only windows know; else NaN
} plant;

static uint64_t roll(plant *self, uint64_t sides)
{
    return (self->dice = sk_hash_mix(self->dice, 1)) % sides;
}

// ---- The source ----

static void search(sk_promql_source *source, const sk_promql_guide *guides, size_t count)
{
    ((plant *)source)->was_found = false;
}

static bool next(sk_promql_source *source, sk_promql_found *out, uint64_t *work)
{
    static const char labels[] = "__name__\0x";
    plant *self = (plant *)source;
    *out = (sk_promql_found){.labels = sk_slice_make(labels, sizeof labels),
                             .newest = self->samples[self->count - 1].time};
    out->stored = (sk_promql_stored){
        .lookback_ms = LOOKBACK_S * 1000, .hold_ms = self->hold_ms, .for_sensors = true, .holds_on = self->holds_on};
    return (self->was_found = !self->was_found);
}

static bool open_series(sk_promql_source *source, const sk_promql_stored *series)
{
    return ((plant *)source)->presence_count;
}

static enum sk_promql_read read_block(sk_promql_source *source, enum sk_promql_track track, int64_t time, bool back,
                                      sk_promql_block *out, uint64_t *work, sk_buffer *why)
{
    plant *self = (plant *)source;
    if (self->hesitates && (self->was_asked = !self->was_asked)) return SK_PROMQL_READ_LATER;
    bool of_values = track == SK_TRACK_VALUES;
    const sk_promql_sample *samples = of_values ? self->samples + self->sealed : self->presence;
    size_t buckets = of_values ? self->bucket_count : 0, at = 0;
    size_t pieces = buckets + (of_values ? self->count - self->sealed : self->presence_count);
    for (size_t end = pieces; at < end;) {
        size_t middle = (at + end) / 2;
        sk_rollup piece = middle < buckets ? self->buckets[middle] : sk_rollup_of(samples[middle - buckets]);
        if (back ? piece.first.time <= time : piece.last.time < time) at = middle + 1;
        else end = middle;
    }
    *work += 1;
    if (back ? !at-- : at == pieces) return SK_PROMQL_READ;
    size_t first = at < buckets ? at : at - buckets, end = at < buckets ? buckets : pieces - buckets;
    first -= first % self->block_size;
    out->count = end - first < self->block_size ? end - first : self->block_size;
    if (at < buckets) *out = (sk_promql_block){.count = out->count, self->buckets + first, BUCKET_S * 1000};
    else out->samples = samples + first;
    return SK_PROMQL_READ;
}

static sk_reception find_reception(sk_promql_source *source, int64_t time, double *scale)
{
    return sk_reception_clear();
}

// ---- The plant ----

static int compare(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) - (*(const int64_t *)a < *(const int64_t *)b);
}

static int64_t stretch(int64_t interval_ms)
{
    return interval_ms * 5 / 2 > LOOKBACK_S * 1000 ? interval_ms * 5 / 2 : LOOKBACK_S * 1000;
}

// By the samples from `first` to `last`. No interval here is short enough for a burst.
static bool has_shown_pace(const sk_promql_sample *first, const sk_promql_sample *last)
{
    size_t repeats = 0, others = 0;
    for (const sk_promql_sample *one = first; one <= last; one++) {
        others += one->value != 0 && one->value != 1 && !isnan(one->value);
        repeats += one > first && one->value == one[-1].value;
    }
    return others ? last - first >= 2 : repeats >= 2;
}

// By the next two intervals.
static bool is_borne_out(const plant *self, size_t index)
{
    const sk_promql_sample *at = &self->samples[index];
    if (self->hold_ms || index >= 2 || index + 3 >= self->count) return false;
    int64_t silence_ms = at[1].time - at[0].time;
    return silence_ms <= stretch(at[2].time - at[1].time) && silence_ms <= stretch(at[3].time - at[2].time);
}

static void find_values(plant *self)
{
    for (size_t second = 0; second < SECONDS; second++)
        self->values[second] = self->borne_out[second] = NAN, self->guesses[second] = false;
    for (size_t i = 0; i < self->count; i++) {
        int64_t seen[SK_PACE_INTERVALS], time = self->samples[i].time;
        size_t count = i < SK_PACE_INTERVALS ? i : SK_PACE_INTERVALS;
        for (size_t j = 0; j < count; j++) seen[j] = self->samples[i - j].time - self->samples[i - j - 1].time;
        int64_t end = i + 1 < self->count ? self->samples[i + 1].time : SECONDS * 1000;
        if (end - time > LOOKBACK_S * 1000) qsort(seen, count, sizeof *seen, compare);
        int64_t held_ms = self->hold_ms ? self->hold_ms : stretch(count < 2 ? 0 : seen[count - 2]);
        if (self->holds_on && !self->hold_ms && !has_shown_pace(&self->samples[i - count], &self->samples[i]))
            held_ms = INT64_MAX;
        int64_t sure_ms = self->hold_ms ? self->hold_ms : stretch(count < 2 ? 0 : seen[(count - 1) / 2]);
        for (int64_t at = time; is_borne_out(self, i) && at < end; at += 1000)
            self->borne_out[at / 1000] = self->samples[i].value;
        for (int64_t at = time; at < end && at - time < held_ms; at += 1000) {
            bool is_lost = self->presence_count && at >= self->presence[1].time && at < self->presence[2].time;
            if (is_lost && time <= self->presence[1].time) continue;
            self->values[at / 1000] = self->samples[i].value;
            self->guesses[at / 1000] = at - time >= sure_ms;
        }
    }
}

// A meter with dips, zeros and restarts, which is steady, bursts and falls silent. Intervals are even, so holds end on a
// whole second.
static void grow(plant *self, uint64_t seed, bool with_nans)
{
    *self = (plant){.base = {.search = search,
                             .next = next,
                             .open = open_series,
                             .read = read_block,
                             .reception = find_reception,
                             .for_sensors = true},
                    .dice = seed,
                    .holds_on = seed % 3 == 0};
    int64_t pace_s = 2 * (1 + (int64_t)roll(self, 6)), kind = (int64_t)roll(self, 5);
    uint64_t calm = 4 + roll(self, 100);
    double reading = (double)roll(self, 2) * 1000;
    self->hold_ms = kind == 0 ? SK_HOLD_CHANGE : kind == 1 ? 1000 * (1 + (int64_t)roll(self, 30)) : SK_HOLD_OBSERVED;
    self->block_size = 1 + roll(self, 2) * roll(self, 256);
    for (int64_t at = 2 * (int64_t)roll(self, 100), zeros = 0; at < SECONDS - 400;) {
        uint64_t event = roll(self, calm);
        if (event == 0) zeros = (int64_t)roll(self, 8);
        reading = event == 1 ? reading * 0.96875 : event == 2 ? 1 : reading + (double)roll(self, 3);
        self->samples[self->count++] = (sk_promql_sample){at * 1000, zeros-- > 0               ? 0
                                                                     : event == 3 && with_nans ? NAN
                                                                                               : reading};
        at += roll(self, calm) ? pace_s : 2 * (1 + (int64_t)roll(self, 1 + roll(self, 90)));
    }
    if (kind == 0) {
        self->presence[0] = (sk_promql_sample){0, 1};
        self->presence[1] = (sk_promql_sample){1000 * (1 + (int64_t)roll(self, SECONDS)), 0};
        self->presence[2] = (sk_promql_sample){self->presence[1].time + 1000 * (1 + (int64_t)roll(self, 500)), 1};
        self->presence_count = 3;
    }
    find_values(self);
}

static void seal(plant *self, int64_t before_s)
{
    for (; self->sealed < self->count && self->samples[self->sealed].time < before_s * 1000; self->sealed++) {
        const sk_promql_sample *sample = &self->samples[self->sealed];
        self->bucket_count += !self->sealed || sample[-1].time / 1000 / BUCKET_S != sample->time / 1000 / BUCKET_S;
        sk_rollup_add(&self->buckets[self->bucket_count - 1], sample, 1);
    }
}

// ---- The second version. NaN: no value ----

enum function { VALUE, AVG, INTEGRATE, MIN, MAX, INCREASE, RATE, DELTA, SUM, COUNT, FUNCTIONS };

static double true_meter(const plant *self, enum function function, int64_t start, int64_t end)
{
    double used = 0, reading = 0, rate = NAN;
    int64_t reading_time = -1, since = -1, until = -1, step_ms = 0;
    for (const sk_promql_sample *one = self->samples; one < self->samples + self->count && one->time <= end; one++) {
        if (isnan(one->value)) continue;
        if (one->value == 0 && function != DELTA) {
            if (reading == 0) reading_time = one->time;
            rate = 0;
            continue;
        }
        double step = reading_time < 0 ? 0 : one->value - reading;
        if (function != DELTA && one->value < 0.9 * reading) step = one->value;
        step_ms = one->time - reading_time;
        if (reading_time >= 0) rate = step / (double)step_ms * 1000;
        if (one->time > start) {
            used += step;
            if (since < 0) since = reading_time < 0 ? one->time : reading_time;
            until = one->time;
        }
        reading = one->value;
        reading_time = one->time;
    }
    if (self->hold_ms == SK_HOLD_CHANGE && !isnan(rate) && end - reading_time >= step_ms * 5 / 2) rate = 0;
    return function != RATE ? used : until > since ? used / (double)(until - since) * 1000 : rate;
}

static double truth(const plant *self, enum function function, int64_t start_s, int64_t end_s)
{
    if (function == VALUE) return self->values[end_s];
    double area = 0, known = 0, least = NAN, most = NAN, sum = 0, count = 0, at_end = NAN;
    for (int64_t at = start_s < 0 ? 0 : start_s; at < end_s; at++) {
        double value = isnan(self->values[at]) ? self->borne_out[at] : self->values[at];
        if (isnan(value)) continue;
        area += value, known++;
        least = fmin(least, value), most = fmax(most, value);
    }
    for (const sk_promql_sample *one = self->samples; one < self->samples + self->count; one++) {
        if (one->time <= start_s * 1000 || one->time > end_s * 1000) continue;
        sum += one->value, count++;
        least = fmin(least, one->value), most = fmax(most, one->value);
        if (!isnan(one->value)) at_end = one->value;
    }
    if (function >= SUM) return count == 0 ? NAN : function == SUM ? sum : count;
    if (isnan(least)) return NAN;
    if (function >= INCREASE) return true_meter(self, function, start_s * 1000, end_s * 1000);
    return function == MIN         ? least
           : function == MAX       ? most
           : function == INTEGRATE ? area
           : known != 0            ? area / known
                                   : at_end;
}

// ---- Asking ----

typedef struct question {
    enum function function;
    int64_t range_s, start_s, step_s;
    size_t steps;
} question;

typedef struct answer {
    double values[STEPS_MAX];
    sk_notes notes;
} answer;

static answer ask(plant *self, const question *asked, uint64_t slice)
{
    static const char *const names[] = {"",         "avg_over_time", "integrate", "min_over_time", "max_over_time",
                                        "increase", "rate",          "delta",     "sum_over_time", "count_over_time"};
    char text[64] = "x";
    if (asked->function != VALUE)
        snprintf(text, sizeof text, "%s(x[%ds])", names[asked->function], (int)asked->range_s);
    sk_slice query_text = sk_slice_text(text);
    sk_promql_request request = {.texts = &query_text,
                                 .text_count = 1,
                                 .start = asked->start_s * 1000,
                                 .end = (asked->start_s + (int64_t)(asked->steps - 1) * asked->step_s) * 1000,
                                 .step_ms = asked->step_s * 1000,
                                 .memory_max = 1 << 20};
    answer out = {0};
    for (size_t i = 0; i < STEPS_MAX; i++) out.values[i] = NAN;
    self->hesitates = slice == 1;
    sk_promql_query *query = sk_promql_open(&request, &self->base, &(sk_buffer){0});
    sk_promql_piece piece;
    enum sk_promql_state state;
    for (uint64_t work = 0; (state = sk_promql_next(query, &work, work + slice, &piece)) != SK_PROMQL_ENDED;) {
        assert_true(state != SK_PROMQL_FAILED && work < 10 * 1000 * 1000);
        for (size_t i = 0; state == SK_PROMQL_PIECE && i < piece.count; i++)
            out.values[(piece.samples[i].time - request.start) / request.step_ms] = piece.samples[i].value;
    }
    sk_promql_note one;
    for (size_t i = 0; sk_promql_note_at(query, i, &one); i++) sk_notes_add(&out.notes, one.note);
    sk_promql_close(query);
    return out;
}

static question draw_question(plant *self, enum function function, int64_t unit_s)
{
    question asked = {function, unit_s * (1 + (int64_t)roll(self, 1 + roll(self, 600 / (uint64_t)unit_s))),
                      unit_s * (int64_t)roll(self, SECONDS / (uint64_t)unit_s), 0, 1 + roll(self, STEPS_MAX)};
    asked.step_s = roll(self, 2) ? asked.range_s : unit_s * (1 + (int64_t)roll(self, 200 / (uint64_t)unit_s));
    while (asked.start_s + (int64_t)(asked.steps - 1) * asked.step_s >= SECONDS) asked.steps--;
    return asked;
}

static bool is_near(double a, double b)
{
    return (isnan(a) && isnan(b)) || fabs(a - b) <= 1e-9 * (1 + fabs(b));
}

static bool is_noted(const answer *got, unsigned kinds, int64_t from_s, int64_t to_s)
{
    for (const sk_note *note = got->notes.items; note < got->notes.items + got->notes.count; note++) {
        if ((kinds >> note->kind & 1) && note->from <= to_s * 1000 && note->end > from_s * 1000) return true;
    }
    return false;
}

// Whether the meter ever falls to 1 from so little that it may have run backwards.
static bool has_doubtful_fall(const plant *self)
{
    double before = 0;
    for (const sk_promql_sample *one = self->samples; one < self->samples + self->count; one++) {
        if (isnan(one->value)) continue;
        if (one->value != 0 && one->value < 0.9 * before && one->value >= before / 64) return true;
        before = one->value;
    }
    return false;
}

// Each second without a value is noted as a gap, and each guess as such. If there are few notes, no other second is.
static void check_notes(const plant *self, const question *asked, const answer *got, int64_t end_s)
{
    bool is_value = asked->function == VALUE, is_exact = got->notes.count < SK_NOTES_MAX;
    bool may_doubt = (asked->function == INCREASE || asked->function == RATE) && has_doubtful_fall(self);
    for (int64_t at = is_value ? end_s : end_s - asked->range_s; at < end_s + is_value; at++) {
        if (at * 1000 < self->samples[0].time) continue;
        bool is_gap = isnan(self->values[at]), is_guess = !is_gap && self->guesses[at];
        bool has_gap = is_noted(got, 1 << SK_NOTE_GAP, at, at), has_guess = is_noted(got, 1 << SK_NOTE_GUESS, at, at);
        if (!is_value && !isnan(self->borne_out[at])) is_gap = is_guess = false;
        if ((is_gap && !has_gap) || (is_guess && !has_guess) ||
            (is_exact && (has_gap != is_gap || (has_guess != is_guess && !may_doubt))))
            fail_msg("function %d, second %d: gap %d, noted %d; guess %d, noted %d", asked->function, (int)at, is_gap,
                     has_gap, is_guess, has_guess);
    }
}

static void expect_same_when_pausing(plant *self, const question *asked, const answer *got)
{
    answer paused = ask(self, asked, 1);
    assert_memory_equal(paused.values, got->values, sizeof got->values);
    assert_int_equal(paused.notes.count, got->notes.count);
}

static plant grown;

static void Y15_raw_samples_give_the_truth(void **state)
{
    for (uint64_t seed = 0; seed < TRIES; seed++) {
        bool with_nans = seed % 4 == 0;
        grow(&grown, seed, with_nans);
        for (size_t turn = 0; turn < 3 * FUNCTIONS; turn++) {
            question asked = draw_question(&grown, turn % FUNCTIONS, 1);
            answer got = ask(&grown, &asked, 1 << 20);
            for (size_t i = 0; i < asked.steps; i++) {
                int64_t end_s = asked.start_s + (int64_t)i * asked.step_s;
                double wanted = truth(&grown, asked.function, end_s - asked.range_s, end_s);
                if (!is_near(got.values[i], wanted))
                    fail_msg("seed %d, function %d over %d s at %d: %g, not %g", (int)seed, asked.function,
                             (int)asked.range_s, (int)end_s, got.values[i], wanted);
                if (asked.function < SUM && i % 8 == 0 && !(with_nans && asked.function == VALUE))
                    check_notes(&grown, &asked, &got, end_s);
            }
            expect_same_when_pausing(&grown, &asked, &got);
        }
    }
}

// A bucket keeps too few intervals to give the same pace, so here the holds are declared.
static void buckets_give_the_truth_or_a_note(void **state)
{
    size_t exact = 0, noted = 0;
    for (uint64_t seed = 0; seed < TRIES; seed++) {
        grow(&grown, seed, false);
        if (grown.hold_ms == SK_HOLD_OBSERVED) grown.hold_ms = 200 * 1000;
        find_values(&grown);
        seal(&grown, BUCKET_S * (int64_t)roll(&grown, 2 * SECONDS / BUCKET_S));
        for (size_t turn = 0; turn < 4 * FUNCTIONS; turn++) {
            question asked = draw_question(&grown, turn % FUNCTIONS, turn < FUNCTIONS ? 1 : BUCKET_S);
            answer got = ask(&grown, &asked, 1 << 20);
            for (size_t i = 0; i < asked.steps; i++) {
                int64_t end_s = asked.start_s + (int64_t)i * asked.step_s, start_s = end_s - asked.range_s;
                double wanted = truth(&grown, asked.function, start_s, end_s);
                bool has_note = is_noted(&got, ~0U, start_s, end_s);
                *(has_note ? &noted : &exact) += 1;
                if (!has_note && !is_near(got.values[i], wanted))
                    fail_msg("seed %d, function %d over %d s at %d: %g, not %g", (int)seed, asked.function,
                             (int)asked.range_s, (int)end_s, got.values[i], wanted);
                if (turn >= FUNCTIONS && !grown.presence_count && asked.function != RATE)
                    assert_false(is_noted(&got, 1 << SK_NOTE_COARSE, 0, SECONDS));
            }
            expect_same_when_pausing(&grown, &asked, &got);
        }
    }
    assert_true(exact > 2 * noted && noted > 0);
}

static void Y16_adjacent_windows_add_up_wherever_they_cut(void **state)
{
    for (uint64_t seed = 0; seed < TRIES; seed++) {
        grow(&grown, seed, false);
        seal(&grown, BUCKET_S * (int64_t)roll(&grown, SECONDS / BUCKET_S));
        for (const enum function *function = (const enum function[]){INCREASE, DELTA, INTEGRATE, SUM, VALUE}; *function;
             function++) {
            int64_t step_s = 1 + (int64_t)roll(&grown, 70), start_s = (int64_t)roll(&grown, 1500);
            double sum = 0;
            for (int64_t i = 1; i <= STEPS_MAX; i++) {
                double part =
                    ask(&grown, &(question){*function, step_s, start_s + i * step_s, 1, 1}, 1 << 20).values[0];
                sum += isnan(part) ? 0 : part;
            }
            question whole = {*function, STEPS_MAX * step_s, start_s + STEPS_MAX * step_s, 1, 1};
            double total = ask(&grown, &whole, 1 << 20).values[0];
            if (!is_near(sum, isnan(total) ? 0 : total))
                fail_msg("seed %d, function %d: %g, not %g", (int)seed, *function, sum, total);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(Y15_raw_samples_give_the_truth),
        cmocka_unit_test(buckets_give_the_truth_or_a_note),
        cmocka_unit_test(Y16_adjacent_windows_add_up_wherever_they_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

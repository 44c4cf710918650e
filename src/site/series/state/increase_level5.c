#include "site/series/state/increase_level5.h"

#include <math.h>

enum { PIECES_PASSED_MAX = 1024 * 1024 };   // This limits the search for a meter's reading before a window.
enum { LEVEL_4_READINGS_PASSED_MAX = 256 }; // This is the same limit at level 4. It decides outcomes.

// ---- Leaps: steps that are out of all proportion to those around them ----

// Without this least size, the first uses of every new plug would be leaps.
enum { LEAP_MIN = 10 };

typedef struct meter_step {
    sk_promql_sample before, after; // the readings
    double amount;                  // This much was booked between the readings.
} meter_step;

// Rules out nearly all steps, which are small beside the lower of their readings.
static inline bool may_leap(double amount, double reading)
{
    return fabs(amount) > LEAP_MIN && fabs(amount) * SK_COUNTER_GROWTH_MAX > fabs(reading);
}

// A leap is greater than all its neighbours together. It is also so many times as fast, or each outage would end in one.
enum { NEIGHBOURS = 64, TIMES_AS_FAST = 32 };

static bool is_leap(meter_step step, const sk_promql_sample *samples, size_t count, size_t at, uint64_t *work)
{
    double size = fabs(step.amount), lower = fmin(step.before.value, step.after.value), used = 0, used_ms = 0;
    if (step.before.value == 0 || !may_leap(size, lower)) return false;
    const sk_promql_sample *last = NULL;
    for (size_t i = at > NEIGHBOURS ? at - NEIGHBOURS : 0; i < count && i <= at + NEIGHBOURS; i++, ++*work) {
        const sk_promql_sample *next = &samples[i];
        if (next->value == 0 || !isfinite(next->value)) continue;
        if (last && (next->time <= step.before.time || last->time >= step.after.time)) {
            used += fabs(sk_counter_step(last->value, next->value, false).amount);
            used_ms += (double)(next->time - last->time);
        }
        if (used >= size) return false;
        last = next;
    }
    if (used_ms == 0) return size > fabs(step.before.value); // with nothing to compare it with, only if it has doubled
    return size * used_ms > TIMES_AS_FAST * used * (double)(step.after.time - step.before.time);
}

// Takes the next rollup. Returns what was used up to its head; its `rise` comes on top of that. A counter's very first
// reading is no use, but one that follows only zeros is.
static sk_counter_use enter(sk_counter_state *counter, const sk_rollup *next)
{
    sk_counter_use use = {0};
    if (!next->count) return use;
    bool from_zero = counter->has_begun || (next->first.time < next->head.time && !(next->missing & SK_ROLLUP_TIMES));
    bool over_zero = counter->is_zero || next->first.value == 0;
    counter->has_begun = true;
    counter->is_zero = next->last.value == 0;
    if (next->head.value == 0) return use;
    if (counter->reading != 0) use = sk_counter_step(counter->reading, next->head.value, over_zero);
    else if (from_zero) use.amount = next->head.value;
    counter->reading = next->tail.value;
    return use;
}

static bool is_reading(const sk_series_query *query, const sk_pieces *pieces, size_t at)
{
    if (!pieces->samples)
        return sk_query_judge_bucket(query, &pieces->buckets[at]) == SK_BUCKET_PASSES &&
               sk_rollup_has(&pieces->buckets[at], SK_ROLLUP_RISE);
    return sk_query_passes(query, (sk_sample){(uint64_t)pieces->samples[at].time, pieces->samples[at].value});
}

// ---- `increase`: what a meter has counted since its last reading before the window, so that windows add up ----

// In an entry below level 5, zeros count as restarts: every replica must give the reply of release 0.4.0.
static void read_meter_as_level_4(sk_totals *totals, double value)
{
    double before = totals->meter.reading;
    if (isnan(value)) return;
    if (!totals->meter.has_begun) totals->base = value;
    else if (before > 0 && value < 0.9 * before) totals->base -= before;
    totals->meter = (sk_counter_state){.reading = value, .has_begun = true};
    totals->increase = value - totals->base;
}

static void find_meter(sk_totals *totals, uint64_t end)
{
    const sk_series_query *query = totals->query;
    size_t left = query->is_level_4 ? LEVEL_4_READINGS_PASSED_MAX : PIECES_PASSED_MAX, at;
    sk_pieces pieces;
    totals->meter = (sk_counter_state){0};
    totals->knows_meter = true;
    while (left && end && sk_totals_read(totals, end - 1, true, &pieces, &at)) {
        for (at++; at && left; at--, left--, totals->timeline->work++) {
            sk_rollup piece = sk_pieces_at(&pieces, at - 1);
            end = (uint64_t)piece.first.time;
            if (!piece.count || !is_reading(query, &pieces, at - 1)) continue;
            bool is_zero = totals->meter.is_zero || piece.last.value == 0;
            if (query->is_level_4) read_meter_as_level_4(totals, piece.last.value);
            else totals->meter = (sk_counter_state){piece.tail.value, true, is_zero};
            totals->reading_time = piece.tail.time;
            if (query->is_level_4 || piece.tail.value != 0) return;
        }
    }
}

// Looks at each step of `next`, which sums up pieces of one block and has not been entered yet.
static void note_leaps(sk_totals *totals, const sk_rollup *next)
{
    sk_counter_state meter = totals->meter;
    meter_step step = {.after = {totals->reading_time, meter.reading}};
    double low = meter.reading != 0 ? fmin(next->min, meter.reading) : next->min;
    bool is_calm = !next->missing && !may_leap(fmax(next->max, meter.reading) - low, low);
    if (is_calm || !sk_totals_read(totals, (uint64_t)next->head.time, false, &(sk_pieces){0}, &(size_t){0})) return;

    const sk_pieces *block = &totals->timeline->block; // with the neighbours outside the query's range
    sk_promql_sample tails[SK_TIMELINE_BUCKETS_MAX];
    for (size_t i = 0; !block->samples && i < block->count; i++) tails[i] = block->buckets[i].tail;
    for (size_t at = sk_pieces_find(block, (uint64_t)next->head.time); at < block->count; at++) {
        sk_rollup piece = sk_pieces_at(block, at);
        if (piece.first.time > next->tail.time) break;
        if (piece.head.value == 0 || !is_reading(totals->query, block, at)) continue;
        step = (meter_step){step.after, piece.tail, enter(&meter, &piece).amount + piece.rise};
        if (is_leap(step, block->samples ? block->samples : tails, block->count, at, &totals->timeline->work))
            sk_notes_add(totals->notes, (sk_note){.kind = SK_NOTE_GUESS,
                                                  SK_ROLLUP_RISE,
                                                  piece.head.time,
                                                  piece.tail.time + (piece.tail.time < INT64_MAX)});
    }
}

// It may read the timeline. Zeros need no earlier reading, so a search passes over each of them only once.
static void read_meter(sk_totals *totals, const sk_rollup *next)
{
    if (!totals->knows_meter && next->head.value == 0) return;
    if (!totals->knows_meter) find_meter(totals, (uint64_t)next->first.time);
    if (next->head.value != 0) {
        if (totals->notes) note_leaps(totals, next);
        totals->reading_time = next->tail.time;
    }
    sk_counter_use use = enter(&totals->meter, next);
    totals->increase += use.amount;
    totals->increase += next->rise;
    if (!totals->notes || !(use.is_guess || next->rise_is_guess)) return;
    int64_t last = next->rise_is_guess ? next->tail.time : next->head.time;
    sk_notes_add(totals->notes,
                 (sk_note){.kind = SK_NOTE_GUESS, SK_ROLLUP_RISE, next->head.time, last + (last < INT64_MAX)});
}

static void read_samples(sk_totals *totals, const sk_promql_sample *samples, size_t count)
{
    sk_rollup readings = {0};
    for (size_t at = 0; at < count; at++) {
        if (!sk_query_passes(totals->query, *(const sk_sample *)&samples[at])) continue;
        if (totals->query->is_level_4) read_meter_as_level_4(totals, samples[at].value);
        else sk_rollup_add(&readings, &samples[at], 1);
    }
    if (readings.count) read_meter(totals, &readings);
}

void sk_level5_meter_begin(sk_totals *totals)
{
    totals->meter_samples = read_samples;
    totals->meter_bucket = read_meter;
    totals->increase = 0;
    totals->knows_meter &= !totals->query->back;
    if (totals->query->is_level_4) find_meter(totals, totals->window.from);
}

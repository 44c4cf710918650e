#include "promql/rollup.h"

#include "base/assert.h"

// The size of the register in whose top hundredth this reading lies, or 0. Dials have four to twelve digits.
static double register_of(double reading)
{
    static const double sizes[] = {1e4, 0x1p16, 1e5, 1e6, 1e7, 0x1p24, 1e8, 1e9, 0x1p31, 0x1p32, 1e10, 1e11, 1e12};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        if (reading < sizes[i]) return reading > 0.99 * sizes[i] ? sizes[i] : 0;
    }
    return 0;
}

static inline bool counts_on(double before, double after)
{
    return after >= 0.9 * before && after <= SK_COUNTER_GROWTH_MAX * before;
}

sk_counter_use sk_counter_step(double before, double after, bool over_zero)
{
    if (counts_on(before, after)) return (sk_counter_use){after - before, false};
    // A meter below zero that comes close to it in one step may have restarted.
    if (before < 0) return (sk_counter_use){after - before, after > before / 10 && after < -before / 10};
    bool falls = after < before;
    double high = falls ? before : after, low = falls ? after : before;
    double size = low > 0 ? register_of(high) : 0, around = size - high + low;
    if (size != 0 && around < size / 1000) return (sk_counter_use){falls ? around : -around, true};
    if (!falls) return (sk_counter_use){after - before, true};
    bool may_roll_over = size != 0 && around < size / 100;
    return (sk_counter_use){after,
                            may_roll_over || after < 0 || (!over_zero && SK_COUNTER_GROWTH_MAX * after >= before)};
}

static inline void add_step(sk_rollup *rollup, double reading, bool over_zero)
{
    double before = rollup->tail.value;
    if (counts_on(before, reading)) {
        rollup->rise += reading - before;
        return;
    }
    sk_counter_use use = sk_counter_step(before, reading, over_zero);
    rollup->rise += use.amount;
    rollup->rise_is_guess |= use.is_guess;
}

sk_rollup sk_rollup_of(sk_promql_sample sample)
{
    double value = sample.value;
    sk_rollup rollup = {.first = sample, .last = sample};
    if (value != value) {
        rollup.nans = 1;
        return rollup;
    }
    rollup.count = 1;
    rollup.sum = rollup.min = rollup.max = value;
    if (value != 0) rollup.head = rollup.tail = sample;
    return rollup;
}

static void merge_numbers(sk_rollup *rollup, const sk_rollup *later)
{
    int64_t between_ms = later->first.time - rollup->last.time;
    SK_ASSERT(between_ms > 0);
    rollup->count += later->count;
    rollup->sum += later->sum;
    if (later->min < rollup->min) rollup->min = later->min;
    if (later->max > rollup->max) rollup->max = later->max;
    int64_t held_ms = rollup->ends_ms && rollup->ends_ms < between_ms ? rollup->ends_ms : between_ms;
    rollup->unknown_ms += between_ms - held_ms + later->unknown_ms;
    rollup->ends_ms = later->ends_ms;
    rollup->area += rollup->last.value * (double)held_ms;
    rollup->area += later->area;
    if (between_ms > rollup->pause_ms) rollup->pause_ms = between_ms;
    if (later->pause_ms > rollup->pause_ms) rollup->pause_ms = later->pause_ms;
    bool over_zero = rollup->last.value == 0 || later->first.value == 0;
    rollup->last = later->last;
    if (later->head.value == 0) return;
    if (rollup->head.value == 0) rollup->head = later->head;
    else add_step(rollup, later->head.value, over_zero);
    rollup->rise += later->rise;
    rollup->rise_is_guess |= later->rise_is_guess;
    rollup->tail = later->tail;
}

void sk_rollup_merge(sk_rollup *rollup, const sk_rollup *later)
{
    if (sk_rollup_is_empty(later)) return;
    uint64_t nans = rollup->nans + later->nans;
    unsigned missing = rollup->missing | later->missing;
    unsigned unknown = (rollup->missing & ~rollup->estimated) | (later->missing & ~later->estimated);
    if (rollup->count && later->count) merge_numbers(rollup, later);
    else if (later->count || sk_rollup_is_empty(rollup)) *rollup = *later;
    else if (!rollup->count) rollup->last = later->last;
    rollup->nans = nans;
    rollup->missing = (uint16_t)missing;
    rollup->estimated = (uint16_t)(missing & ~unknown);
}

void sk_rollup_end_value(sk_rollup *rollup, int64_t time)
{
    int64_t held_ms = time - rollup->last.time;
    if (rollup->count && held_ms > 0 && (!rollup->ends_ms || held_ms < rollup->ends_ms)) rollup->ends_ms = held_ms;
}

void sk_rollup_add(sk_rollup *rollup, const sk_promql_sample *samples, size_t count)
{
    for (const sk_promql_sample *sample = samples; sample < samples + count; sample++) {
        double value = sample->value;
        if (!rollup->count || value != value || rollup->head.value == 0 || rollup->ends_ms) {
            sk_rollup one = sk_rollup_of(*sample);
            sk_rollup_merge(rollup, &one);
            continue;
        }
        int64_t between_ms = sample->time - rollup->last.time;
        rollup->count++;
        rollup->sum += value;
        if (value < rollup->min) rollup->min = value;
        if (value > rollup->max) rollup->max = value;
        rollup->area += rollup->last.value * (double)between_ms;
        if (between_ms > rollup->pause_ms) rollup->pause_ms = between_ms;
        bool over_zero = rollup->last.value == 0;
        rollup->last = *sample;
        if (value == 0) continue;
        add_step(rollup, value, over_zero);
        rollup->tail = *sample;
    }
}

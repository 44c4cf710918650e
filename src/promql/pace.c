#include "promql/pace.h"

#include <string.h>

#include "base/assert.h"

// A burst has at most so many intervals. Each is shorter than this part of the lookback: two seconds of five minutes.
enum { BURST_INTERVALS_MAX = 8, BURST_PART = 150 };

void sk_pace_init(sk_pace *pace, int64_t declared_ms, int64_t least_ms)
{
    SK_ASSERT(declared_ms >= 0 && least_ms >= 0);
    memset(pace, 0, offsetof(sk_pace, intervals_ms));
    pace->declared_ms = declared_ms;
    pace->least_ms = least_ms;
}

static void add(sk_pace *pace, int64_t interval_ms, enum sk_pace_step step)
{
    SK_ASSERT(interval_ms >= 0);
    if (pace->count < SK_PACE_INTERVALS) pace->count++;
    else pace->above -= pace->intervals_ms[pace->next] >= pace->bar_ms;
    pace->above += interval_ms >= pace->bar_ms;
    pace->intervals_ms[pace->next] = interval_ms;
    pace->steps[pace->next] = (uint8_t)step;
    pace->next = (pace->next + 1) % SK_PACE_INTERVALS;
}

void sk_pace_add(sk_pace *pace, int64_t interval_ms)
{
    add(pace, interval_ms, SK_STEP_MEASURES);
}

// NaN is no value, so a contact that has once sent an error code stays a contact.
static bool is_of_contact(double value)
{
    return value == 0 || value == 1 || value != value;
}

static enum sk_pace_step step_between(double before, double after)
{
    if (!is_of_contact(before) || !is_of_contact(after)) return SK_STEP_MEASURES;
    return before == after ? SK_STEP_REPEATS : SK_STEP_TOGGLES;
}

static bool measures(const sk_rollup *bucket)
{
    return bucket && ((bucket->missing & SK_ROLLUP_TIMES) ||
                      step_between(bucket->first.value, bucket->last.value) == SK_STEP_MEASURES);
}

// Within a bucket there are no intervals, and one that knows no times counts as a sample at its end.
void sk_pace_pass(sk_pace *pace, sk_promql_sample from, sk_promql_sample to, const sk_rollup *bucket)
{
    pace->has_measured |= measures(bucket);
    if (!bucket || !sk_bucket_opens(bucket)) add(pace, to.time - from.time, step_between(from.value, to.value));
}

void sk_pace_lesson_begin(sk_pace_lesson *lesson)
{
    lesson->later.time = INT64_MIN;
    lesson->has_measured = false;
    lesson->count = 0;
}

void sk_pace_lesson_add(sk_pace_lesson *lesson, sk_promql_sample point, const sk_rollup *bucket)
{
    SK_ASSERT(lesson->count < SK_PACE_INTERVALS);
    if (lesson->later.time != INT64_MIN) {
        lesson->steps[lesson->count] = (uint8_t)step_between(point.value, lesson->later.value);
        lesson->intervals_ms[lesson->count++] = lesson->later.time - point.time;
    }
    lesson->has_measured |= measures(bucket);
    lesson->later = point;
    if (bucket && sk_bucket_opens(bucket)) lesson->later.time = INT64_MIN;
}

void sk_pace_learn(sk_pace *pace, const sk_pace_lesson *lesson, bool joins)
{
    bool for_sensors = pace->for_sensors, holds_on = pace->holds_on;
    if (!joins) sk_pace_init(pace, pace->declared_ms, pace->least_ms);
    pace->for_sensors = for_sensors;
    pace->holds_on = holds_on;
    pace->has_measured |= lesson->has_measured;
    for (size_t i = lesson->count; i--;) add(pace, lesson->intervals_ms[i], lesson->steps[i]);
}

static bool holds_on(const sk_pace *pace)
{
    if (!pace->holds_on || (pace->has_measured && pace->count < SK_PACE_INTERVALS)) return false;
    size_t reports = 0, repeats = 0, in_burst = 0, oldest = pace->count < SK_PACE_INTERVALS ? 0 : pace->next;
    bool is_contact = true;
    for (size_t i = 0; i < pace->count; i++) {
        size_t at = (oldest + i) % SK_PACE_INTERVALS;
        is_contact &= pace->steps[at] != SK_STEP_MEASURES;
        in_burst = pace->intervals_ms[at] < pace->least_ms / BURST_PART ? in_burst + 1 : 0;
        if (in_burst && in_burst <= BURST_INTERVALS_MAX) continue;
        reports++;
        repeats += pace->steps[at] == SK_STEP_REPEATS;
        if ((is_contact ? repeats : reports) >= 2) return false;
    }
    return true;
}

// Copies the intervals between reports, or all if the series is simply fast. Returns their number.
static size_t copy_intervals(const sk_pace *pace, int64_t *out)
{
    size_t count = 0;
    for (size_t i = 0; pace->for_sensors && i < pace->count; i++) {
        if (pace->intervals_ms[i] >= pace->least_ms / BURST_PART) out[count++] = pace->intervals_ms[i];
    }
    if (count >= 2 && pace->count - count <= (count + 1) * BURST_INTERVALS_MAX) return count;
    memcpy(out, pace->intervals_ms, pace->count * sizeof *out);
    return pace->count;
}

// The time that an interval vouches for, as far as it lies within the silence.
static int64_t stretched(const sk_pace *pace, int64_t interval_ms, int64_t silence_ms)
{
    int64_t ms = interval_ms > INT64_MAX / 3 ? INT64_MAX : 2 * interval_ms + interval_ms / 2;
    if (ms < pace->least_ms) ms = pace->least_ms;
    return ms < silence_ms ? ms : silence_ms;
}

static int64_t second_longest(const sk_pace *pace)
{
    int64_t longest = 0, second = 0;
    for (size_t i = 0; i < pace->count; i++) {
        int64_t interval = pace->intervals_ms[i];
        if (interval <= second) continue;
        second = interval < longest ? interval : longest;
        if (interval > longest) longest = interval;
    }
    return second;
}

// Hoare's selection, which equal intervals do not slow down. Of two in the middle it gives the shorter.
static int64_t median(const sk_pace *pace)
{
    int64_t all[SK_PACE_INTERVALS];
    int low = 0, high = (int)copy_intervals(pace, all) - 1, middle = high / 2;
    while (low < high) {
        int64_t pivot = all[middle];
        int left = low, right = high;
        while (left <= right) {
            while (all[left] < pivot) left++;
            while (all[right] > pivot) right--;
            if (left > right) break;
            int64_t moved = all[left];
            all[left++] = all[right];
            all[right--] = moved;
        }
        if (right < middle) low = left;
        if (left > middle) high = right;
    }
    return all[middle];
}

static void set_bar(sk_pace *pace, int64_t median_ms)
{
    pace->bar_ms = median_ms - median_ms / 8;
    pace->above = 0;
    for (size_t i = 0; i < pace->count; i++) pace->above += pace->intervals_ms[i] >= pace->bar_ms;
}

sk_held sk_pace_held(sk_pace *pace, int64_t silence_ms)
{
    SK_ASSERT(silence_ms >= 0 && pace->above <= pace->count);
    if (!sk_pace_needs_intervals(pace, silence_ms) || pace->count < 2) {
        int64_t ms = pace->declared_ms == SK_HOLD_OBSERVED ? pace->least_ms : pace->declared_ms;
        if (sk_pace_needs_intervals(pace, silence_ms) && holds_on(pace)) return (sk_held){ms, silence_ms};
        return ms < silence_ms ? (sk_held){ms, ms} : (sk_held){silence_ms, silence_ms};
    }
    bool median_reaches_bar = pace->above > pace->count / 2;
    if (median_reaches_bar && stretched(pace, pace->bar_ms, silence_ms) == silence_ms)
        return (sk_held){silence_ms, silence_ms};
    int64_t median_ms = median(pace);
    set_bar(pace, median_ms);
    return (sk_held){stretched(pace, median_ms, silence_ms),
                     holds_on(pace) ? silence_ms : stretched(pace, second_longest(pace), silence_ms)};
}

void sk_pace_usual(const sk_pace *pace, int64_t *interval_ms_min, int64_t *interval_ms_max)
{
    // An interval that reaches the bar cannot bring the median below it.
    if (pace->declared_ms != SK_HOLD_OBSERVED || pace->count < 2 || pace->above <= pace->count / 2) return;
    int64_t sure_ms = stretched(pace, pace->bar_ms, INT64_MAX);
    if (sure_ms <= pace->least_ms) return;
    *interval_ms_min = pace->bar_ms;
    *interval_ms_max = sure_ms;
}

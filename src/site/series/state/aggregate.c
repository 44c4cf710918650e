#include "site/series/state/aggregate.h"

#include <math.h>

enum { NANS_PASSED_MAX = 16 }; // in search of the number before a window

static const char names[SK_AGGREGATORS][9] = {"avg",   "sum",   "min",  "max",      "range",
                                              "count", "first", "last", "std.p",    "std.s",
                                              "var.p", "var.s", "twa",  "countnan", "countall"};

bool sk_aggregator_parse(sk_slice name, enum sk_aggregator *out)
{
    for (*out = 0; *out < SK_AGGREGATORS; ++*out) {
        if (sk_slice_equal_nocase(name, names[*out])) return true;
    }
    return false;
}

const char *sk_aggregator_name(enum sk_aggregator aggregator)
{
    static const char of_queries[][9] = {"increase", "mean", "integral", "lowest", "highest"};
    return aggregator < SK_AGGREGATORS ? names[aggregator] : of_queries[aggregator - SK_AGGREGATORS];
}

void sk_aggregate_add(sk_aggregate *all, const sk_sample *samples, size_t count)
{
    const sk_sample *at = samples, *end = samples + count;
    while (!all->count && at < end && isnan(at->value)) at++;
    uint64_t nans = (uint64_t)(at - samples);
    if (!all->count && at < end) {
        all->first = all->last = *at++;
        all->sum = all->min = all->max = all->first.value;
    }
    // In variables of their own, so that they stay in registers.
    double sum = all->sum, min = all->min, max = all->max, shifted = all->shifted, squares = all->squares;
    double area = all->area, origin = all->first.value, before = all->last.value;
    uint64_t time = all->last.time;
    for (; at < end; at++) {
        double value = at->value, distance = value - origin;
        if (isnan(value)) {
            nans++;
            continue;
        }
        area += (before + value) * (double)(int64_t)(at->time - time);
        sum += value;
        shifted += distance;
        squares += distance * distance;
        min = min < value ? min : value;
        max = max > value ? max : value;
        before = value;
        time = at->time;
    }
    *all = (sk_aggregate){
        all->count + count - nans, all->nans + nans, all->first, {time, before}, sum, min, max, shifted, squares, area};
}

void sk_aggregate_join(sk_aggregate *all, const sk_rollup *bucket)
{
    sk_sample first = {(uint64_t)bucket->first.time, bucket->first.value};
    sk_sample last = {(uint64_t)bucket->last.time, bucket->last.value};
    all->nans += bucket->nans;
    if (!bucket->count) return;
    if (!all->count || first.time < all->first.time) all->first = first;
    if (!all->count || last.time > all->last.time) all->last = last;
    if (!all->count || bucket->min < all->min) all->min = bucket->min;
    if (!all->count || bucket->max > all->max) all->max = bucket->max;
    all->sum = all->count ? all->sum + bucket->sum : bucket->sum;
    all->count += bucket->count;
}

bool sk_aggregate_is_filled(const sk_aggregate *aggregate, enum sk_aggregator aggregator)
{
    return aggregate->count || (aggregate->nans && aggregator >= SK_AGGREGATE_COUNT_NAN);
}

static double variance(const sk_aggregate *aggregate, uint64_t divisor)
{
    double deviations = aggregate->squares - aggregate->shifted * aggregate->shifted / (double)aggregate->count;
    return !divisor || deviations < 0 ? 0 : deviations / (double)divisor;
}

static double value_of_filled(const sk_aggregate *all, enum sk_aggregator aggregator)
{
    switch (aggregator) {
    case SK_AGGREGATE_AVG: return all->sum / (double)all->count;
    case SK_AGGREGATE_MIN: return all->min;
    case SK_AGGREGATE_MAX: return all->max;
    case SK_AGGREGATE_RANGE: return all->max - all->min;
    case SK_AGGREGATE_FIRST: return all->first.value;
    case SK_AGGREGATE_LAST: return all->last.value;
    case SK_AGGREGATE_STD_P: return sqrt(variance(all, all->count));
    case SK_AGGREGATE_STD_S: return sqrt(variance(all, all->count - 1));
    case SK_AGGREGATE_VAR_P: return variance(all, all->count);
    case SK_AGGREGATE_VAR_S: return variance(all, all->count - 1);
    default: return sk_aggregate_weighted(all, 0, 0, NULL, NULL);
    }
}

double sk_aggregate_value(const sk_aggregate *aggregate, enum sk_aggregator aggregator)
{
    switch (aggregator) {
    case SK_AGGREGATE_SUM: return sk_settled(aggregate->sum);
    case SK_AGGREGATE_COUNT: return (double)aggregate->count;
    case SK_AGGREGATE_COUNT_NAN: return (double)aggregate->nans;
    case SK_AGGREGATE_COUNT_ALL: return (double)(aggregate->count + aggregate->nans);
    default: return sk_settled(aggregate->count ? value_of_filled(aggregate, aggregator) : NAN);
    }
}

static sk_sample between(const sk_sample *a, const sk_sample *b, uint64_t time)
{
    return (sk_sample){time, a->value + (b->value - a->value) * (double)(time - a->time) / (double)(b->time - a->time)};
}

double sk_aggregate_weighted(const sk_aggregate *aggregate, uint64_t from, uint64_t end, const sk_sample *before,
                             const sk_sample *after)
{
    if (!aggregate->count) {
        if (!before || !after) return sk_settled(NAN);
        return sk_settled((between(before, after, from).value + between(before, after, end).value) / 2);
    }
    sk_sample first = aggregate->first, last = aggregate->last;
    sk_sample left = before ? between(before, &first, from) : first, right = after ? between(&last, after, end) : last;
    if (left.time == right.time) return first.value;
    double area = aggregate->area + (left.value + first.value) * (double)(first.time - left.time) +
                  (last.value + right.value) * (double)(right.time - last.time);
    return sk_settled(area / 2 / (double)(right.time - left.time));
}

sk_window sk_bucket_of(uint64_t time, uint64_t duration, uint64_t alignment)
{
    uint64_t into = (time + duration - alignment % duration) % duration;
    return (sk_window){time > into ? time - into : 0, time + (duration - into)};
}

bool sk_series_aggregate(sk_series_reader *reader, sk_window *rest, uint64_t work_max, sk_aggregate *aggregate)
{
    while (rest->from < rest->end) {
        const sk_sample *run;
        if (reader->work >= work_max) return false;
        size_t count = sk_series_read(reader, rest->from, rest->end - 1, &run);
        if (count) sk_aggregate_add(aggregate, run, count);
        rest->from = count && reader->at == reader->count ? run[count - 1].time + 1 : rest->end;
    }
    return true;
}

double sk_series_window_value(sk_series_reader *reader, sk_window window, const sk_aggregate *aggregate,
                              enum sk_aggregator aggregator)
{
    bool looks_back = aggregator == SK_AGGREGATE_TWA || (aggregator == SK_AGGREGATE_LAST && !aggregate->count);
    if (!looks_back) return sk_aggregate_value(aggregate, aggregator);
    sk_sample before, after;
    bool has_before = window.from && sk_series_last_until(reader, window.from - 1, &before);
    for (int i = 0; has_before && isnan(before.value); i++)
        has_before = i < NANS_PASSED_MAX && before.time && sk_series_last_until(reader, before.time - 1, &before);
    if (aggregator == SK_AGGREGATE_LAST) return has_before ? before.value : sk_settled(NAN);
    uint64_t end = aggregate->count && aggregate->last.time == window.end ? window.end + 1 : window.end;
    bool has_after = sk_series_first_from(reader, end, &after) && !isnan(after.value);
    return sk_aggregate_weighted(aggregate, window.from, window.end, has_before ? &before : NULL,
                                 has_after ? &after : NULL);
}

#include "site/series/state/query.h"

#include <stdlib.h>

#include "site/series/format/text.h"
#include "base/level.h"
#include "resp/number.h"

#define WRONG_ARGUMENTS "ERR TSDB: wrong arguments"

bool sk_time_parse(sk_slice text, uint64_t *out)
{
    int64_t number;
    if (!sk_number_parse(text, &number) || number < 0) return false;
    *out = (uint64_t)number;
    return true;
}

static bool is(sk_slice text, const char *word)
{
    return sk_slice_equal_nocase(text, word);
}

bool sk_bound_parse(sk_slice text, uint64_t *out)
{
    *out = is(text, "+") ? SK_TIME_MAX : 0;
    return is(text, "+") || is(text, "-") || sk_time_parse(text, out);
}

typedef struct parser {
    sk_series_query *query;
    const sk_slice *at, *end;
    const sk_slice *bounds; // from and to, as given
    const sk_slice *align;
    unsigned level;
} parser;

// The next argument; an empty one at the end.
static sk_slice take(parser *in)
{
    return in->at < in->end ? *in->at++ : sk_slice_text("");
}

static bool is_keyword(sk_slice text)
{
    static const char words[][16] = {"filter",     "latest",          "filter_by_ts",   "filter_by_value", "count",
                                     "align",      "aggregation",     "groupby",        "excludeempty",    "empty",
                                     "withlabels", "selected_labels", "buckettimestamp"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (is(text, words[i])) return true;
    }
    return false;
}

static size_t take_list(parser *in)
{
    const sk_slice *first = in->at;
    while (in->at < in->end && !is_keyword(*in->at)) in->at++;
    return (size_t)(in->at - first);
}

static int compare_times(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

static const char *parse_times(parser *in)
{
    sk_series_query *query = in->query;
    query->time_count = 0;
    for (uint64_t time; in->at < in->end && sk_time_parse(*in->at, &time); in->at++) {
        if (query->time_count == SK_QUERY_TIMES_MAX) return "ERR TSDB: FILTER_BY_TS takes at most 128 timestamps";
        query->times[query->time_count++] = time;
    }
    qsort(query->times, query->time_count, sizeof query->times[0], compare_times);
    return query->time_count ? NULL : "ERR TSDB: FILTER_BY_TS one or more arguments are missing";
}

// A zone's name is refused: nodes have different databases of them, or none.
static const char *parse_zone(parser *in)
{
    in->query->zone = (sk_tz){0};
    if (in->at == in->end || !is(*in->at, "zone")) return NULL;
    in->at++;
    if (sk_tz_read(take(in), &in->query->zone)) return NULL;
    return "ERR TSDB: ZONE takes UTC, an offset such as +05:30, or a rule such as CET-1CEST,M3.5.0,M10.5.0/3, which is "
           "the last line of /usr/share/zoneinfo/Europe/Berlin; skein series export --tz takes names";
}

static bool parse_own_aggregator(sk_slice name, unsigned level, enum sk_aggregator *out)
{
    static const uint8_t since[] = {SK_LEVEL_4, SK_LEVEL_5, SK_LEVEL_5, SK_LEVEL_6, SK_LEVEL_6};
    for (*out = SK_AGGREGATE_INCREASE; *out <= SK_AGGREGATE_HIGHEST; ++*out) {
        if (is(name, sk_aggregator_name(*out))) return level >= since[*out - SK_AGGREGATE_INCREASE];
    }
    return false;
}

static const char *parse_edges(parser *in)
{
    sk_series_query *query = in->query;
    query->edges = in->at;
    for (uint64_t last = query->from, edge; in->at < in->end && sk_time_parse(*in->at, &edge); last = edge, in->at++) {
        if (edge <= last || edge > query->to) return "ERR TSDB: EDGES must ascend, and lie within the range";
    }
    query->edge_count = (size_t)(in->at - query->edges);
    return NULL;
}

static const char *parse_aggregation(parser *in)
{
    sk_series_query *query = in->query;
    sk_matcher list = {.is_list = true};
    query->aggregator_count = 0;
    query->has_plain = query->has_walked = query->has_held = query->has_level5_increase = false;
    query->edges = NULL;
    for (sk_slice rest = take(in), name; sk_matcher_next(&list, &rest, &name);) {
        if (query->aggregator_count == SK_QUERY_AGGREGATORS_MAX) return "ERR TSDB: at most 16 aggregators";
        enum sk_aggregator *aggregator = &query->aggregators[query->aggregator_count++];
        if (!sk_aggregator_parse(name, aggregator) && !parse_own_aggregator(name, in->level, aggregator))
            return "ERR TSDB: Unknown aggregation type";
        *(*aggregator < SK_AGGREGATORS || query->is_level_5 ? &query->has_plain : &query->has_walked) = true;
        query->has_held |= *aggregator > SK_AGGREGATE_INCREASE;
        query->has_level5_increase |= *aggregator == SK_AGGREGATE_INCREASE && query->is_level_5;
    }
    sk_slice bucket = take(in);
    query->calendar = in->level >= SK_LEVEL_4 ? sk_calendar_unit_of(bucket) : SK_CALENDAR_NONE;
    if (query->aggregator_count && !query->is_level_5 && is(bucket, "edges")) return parse_edges(in);
    if (query->aggregator_count && query->calendar) return parse_zone(in);
    if (!query->aggregator_count || !sk_time_parse(bucket, &query->duration))
        return "ERR TSDB: Couldn't parse AGGREGATION";
    return query->duration ? NULL : "ERR TSDB: bucketDuration must be greater than zero";
}

static const char *parse_bucket_time(parser *in)
{
    sk_slice word = take(in);
    if (is(word, "-") || is(word, "start") || is(word, "low")) in->query->bucket_time = SK_BUCKET_START;
    else if (is(word, "~") || is(word, "mid")) in->query->bucket_time = SK_BUCKET_MIDDLE;
    else if (is(word, "+") || is(word, "end") || is(word, "high")) in->query->bucket_time = SK_BUCKET_END;
    else return "ERR TSDB: unknown BUCKETTIMESTAMP parameter";
    return NULL;
}

static const char *parse_group(parser *in)
{
    sk_series_query *query = in->query;
    query->group = take(in);
    if (!query->group.size || !is(take(in), "reduce")) return "ERR TSDB: GROUPBY needs a label, REDUCE and a reducer";
    bool known = sk_aggregator_parse(take(in), &query->reducer) && query->reducer != SK_AGGREGATE_FIRST &&
                 query->reducer != SK_AGGREGATE_LAST && query->reducer != SK_AGGREGATE_TWA;
    return known ? NULL : "ERR TSDB: Invalid reducer type";
}

static const char *parse_range_option(parser *in, sk_slice word)
{
    sk_series_query *query = in->query;
    if (is(word, "filter_by_ts")) return parse_times(in);
    if (is(word, "aggregation")) return parse_aggregation(in);
    if (is(word, "buckettimestamp")) return parse_bucket_time(in);
    if (is(word, "groupby") && query->many) return parse_group(in);
    if (is(word, "count"))
        return sk_time_parse(take(in), &query->rows_max) && query->rows_max ? NULL : "ERR TSDB: Invalid COUNT value";
    if (is(word, "filter_by_value")) {
        query->by_value = sk_sample_parse(take(in), &query->value_min) && sk_sample_parse(take(in), &query->value_max);
        return query->by_value ? NULL : "ERR TSDB: FILTER_BY_VALUE needs a minimum and a maximum";
    }
    if (is(word, "align") && in->at < in->end) in->align = in->at++;
    else if (is(word, "empty")) query->empty_buckets = true;
    else if (is(word, "notes") && in->level >= SK_LEVEL_5) query->has_notes = true;
    else if (is(word, "calibrated") && !query->is_level_5) query->is_calibrated = true;
    else if (is(word, "excludeempty") && query->many) query->only_filled = true;
    else return WRONG_ARGUMENTS;
    return NULL;
}

static const char *parse_option(parser *in)
{
    sk_series_query *query = in->query;
    sk_slice word = take(in);
    const sk_slice *list = in->at;
    if (is(word, "latest")) {
        query->latest = true;
    } else if (query->many && is(word, "withlabels")) {
        query->all_labels = true;
    } else if (query->many && is(word, "selected_labels")) {
        if (in->at < in->end && !is(*in->at, "filter")) in->at++; // a label may be called "count"
        take_list(in);
        query->selected = list;
        query->selected_count = (size_t)(in->at - list);
        if (!query->selected_count || query->selected_count > SK_LABELS_MAX)
            return "ERR TSDB: SELECTED_LABELS takes 1 to 64 labels";
    } else if (query->many && is(word, "filter")) {
        return sk_filter_parse(&query->filter, take_list(in), list);
    } else {
        return query->kind == SK_QUERY_RANGE ? parse_range_option(in, word) : WRONG_ARGUMENTS;
    }
    return NULL;
}

static const char *parse_alignment(const parser *in)
{
    sk_series_query *query = in->query;
    if (!query->aggregator_count) return "ERR TSDB: ALIGN parameter can only be used with AGGREGATION";
    if (query->calendar || query->edges)
        return "ERR TSDB: ALIGN needs a bucket in milliseconds; ZONE aligns days and months";
    if (is(*in->align, "start") || is(*in->align, "-")) {
        query->alignment = query->from;
        return is(in->bounds[0], "-") ? "ERR TSDB: start alignment can only be used with explicit start timestamp"
                                      : NULL;
    }
    if (is(*in->align, "end") || is(*in->align, "+")) {
        query->alignment = query->to;
        return is(in->bounds[1], "+") ? "ERR TSDB: end alignment can only be used with explicit end timestamp" : NULL;
    }
    return sk_time_parse(*in->align, &query->alignment) ? NULL : "ERR TSDB: unknown ALIGN parameter";
}

static const char *parse_bounds(parser *in)
{
    in->bounds = in->at;
    if (!sk_bound_parse(take(in), &in->query->from)) return "ERR TSDB: wrong fromTimestamp";
    if (!sk_bound_parse(take(in), &in->query->to)) return "ERR TSDB: wrong toTimestamp";
    // Grafana's data source sends the bucket's duration even without an aggregation.
    if (in->at < in->end && sk_time_parse(*in->at, &(uint64_t){0})) in->at++;
    return NULL;
}

// twa and EMPTY look at stored readings beyond a window.
static bool can_be_calibrated(const sk_series_query *query)
{
    for (size_t i = 0; i < query->aggregator_count; i++) {
        if (query->aggregators[i] == SK_AGGREGATE_TWA) return false;
    }
    return query->aggregator_count && !query->empty_buckets;
}

static const char *check(const sk_series_query *query)
{
    if (query->is_calibrated && !can_be_calibrated(query))
        return "ERR TSDB: CALIBRATED needs AGGREGATION, and takes neither twa nor EMPTY";
    if (query->many && !query->filter.count) return "ERR TSDB: missing FILTER argument";
    if (query->all_labels && query->selected_count)
        return "ERR TSDB: cannot accept WITHLABELS and SELECT_LABELS together";
    if (query->group.size && (query->aggregator_count > 1 || query->only_filled))
        return "ERR TSDB: GROUPBY takes neither several aggregators nor EXCLUDEEMPTY";
    if (query->has_held && (query->by_value || query->time_count))
        return "ERR TSDB: mean and integral take neither FILTER_BY_TS nor FILTER_BY_VALUE";
    if (!query->aggregator_count && (query->empty_buckets || query->bucket_time))
        return "ERR TSDB: EMPTY and BUCKETTIMESTAMP can only be used with AGGREGATION";
    return NULL;
}

const char *sk_series_query_parse(sk_series_query *query, size_t argc, const sk_slice *argv, unsigned level)
{
    bool gets = is(argv[0], "ts.get") || is(argv[0], "ts.mget");
    *query =
        (sk_series_query){.kind = gets ? SK_QUERY_GET : SK_QUERY_RANGE,
                          .many = !is(argv[0], "ts.get") && !is(argv[0], "ts.range") && !is(argv[0], "ts.revrange"),
                          .is_level_4 = level < SK_LEVEL_5,
                          .is_level_5 = level < SK_LEVEL_6,
                          .to = SK_TIME_MAX,
                          .rows_max = gets ? 1 : UINT64_MAX,
                          .back = gets || is(argv[0], "ts.revrange") || is(argv[0], "ts.mrevrange")};
    if (is(argv[0], "ts.queryindex")) {
        query->kind = SK_QUERY_KEYS;
        if (argc == 3 && level >= SK_LEVEL_6 && is(argv[1], "match")) query->selector = &argv[2];
        return query->selector ? NULL : sk_filter_parse(&query->filter, argc - 1, argv + 1);
    }
    parser in = {.query = query, .at = argv + (query->many ? 1 : 2), .end = argv + argc, .level = level};
    const char *error = gets ? NULL : parse_bounds(&in);
    if (argc == 5 && level >= SK_LEVEL_4 && is(argv[0], "ts.mrange") && is(argv[3], "prometheus")) {
        query->prometheus = &argv[4];
        return error;
    }
    while (!error && in.at < in.end) error = parse_option(&in);
    if (!error && in.align && in.bounds) error = parse_alignment(&in);
    return error ? error : check(query);
}

sk_window sk_query_window(const sk_series_query *query, uint64_t time)
{
    if (query->calendar) return sk_calendar_bucket(query->calendar, &query->zone, time);
    if (!query->edges) return sk_bucket_of(time, query->duration, query->alignment);
    sk_window window = {query->from, query->to + 1};
    for (size_t low = 0, end = query->edge_count; low < end;) {
        size_t middle = (low + end) / 2;
        uint64_t edge = 0;
        (void)sk_time_parse(query->edges[middle], &edge);
        if (edge <= time) window.from = edge, low = middle + 1;
        else window.end = edge, end = middle;
    }
    return window;
}

bool sk_query_passes(const sk_series_query *query, sk_sample sample)
{
    if (query->by_value && !(sample.value >= query->value_min && sample.value <= query->value_max)) return false;
    size_t low = 0, end = query->time_count;
    while (low < end) {
        size_t middle = (low + end) / 2;
        if (query->times[middle] == sample.time) return true;
        if (query->times[middle] < sample.time) low = middle + 1;
        else end = middle;
    }
    return !query->time_count;
}

enum sk_bucket_verdict sk_query_judge_bucket(const sk_series_query *query, const sk_rollup *bucket)
{
    if (query->time_count || (query->by_value && (bucket->missing & (SK_ROLLUP_MIN | SK_ROLLUP_MAX))))
        return SK_BUCKET_UNKNOWN;
    if (!query->by_value || (bucket->min >= query->value_min && bucket->max <= query->value_max && !bucket->nans))
        return SK_BUCKET_PASSES;
    return !bucket->count || bucket->max < query->value_min || bucket->min > query->value_max ? SK_BUCKET_FAILS
                                                                                              : SK_BUCKET_UNKNOWN;
}

// What a query (promql.h) is asked, and its limits.
#ifndef SK_PROMQL_REQUEST_H
#define SK_PROMQL_REQUEST_H

#include "promql/notes.h"
#include "promql/source.h"

enum {
    SK_PROMQL_TEXT_MAX = 16 * 1024,            // without the lists of values in matchers, such as "a|b|c"
    SK_PROMQL_TEXT_AND_LISTS_MAX = 512 * 1024, // Grafana names every device when "All" is chosen
    SK_PROMQL_NESTING_MAX = 64,                // of parentheses, calls and signs
    SK_PROMQL_HEIGHT_MAX = 256,                // of operators that take each other's results, as in a + b + c
    SK_PROMQL_STEPS_MAX = 11000,
    SK_PROMQL_SUBQUERY_STEPS_MAX = 1000 * 1000,
    SK_PROMQL_NOTES_MAX = 512, // that name their series
    SK_PROMQL_LOOKBACK_MS = 5 * 60 * 1000,
};

enum sk_promql_type { SK_PROMQL_SCALAR, SK_PROMQL_STRING, SK_PROMQL_VECTOR, SK_PROMQL_MATRIX };

enum sk_promql_kind {
    SK_PROMQL_EVALUATE,
    // These list what the selectors find, in order and each once. Without selectors they cover all series.
    SK_PROMQL_LIST_SERIES,
    SK_PROMQL_LIST_NAMES,
    SK_PROMQL_LIST_VALUES,
    SK_PROMQL_LIST_METADATA, // of those with a __type__: that, __name__, __unit__ and __title__
};

// Times are within SK_PROMQL_TIME_MAX of 1970, and durations at most SK_PROMQL_DURATION_MAX (number.h).
typedef struct sk_promql_request {
    enum sk_promql_kind kind;
    const sk_slice *texts; // one expression, or the selectors of a list
    size_t text_count;
    sk_slice label; // whose values are listed
    int64_t start, end;
    int64_t step_ms; // 0: an instant query, at `end`
    // In place of those three: a step at each of these times but the first. They ascend. Every range that is not within a
    // subquery then reaches back to the edge before, and a selector without a range is read at that edge.
    const int64_t *edges;
    size_t edge_count;
    int64_t lookback_ms; // 0: as the source says for each series
    size_t memory_max;   // of the query, without its result
    bool is_strict;      // Prometheus's arithmetic, whatever the source says
    // Not NULL: series whose labels clash do not fail the query. Their group's labels are appended here (clashes.h),
    // and the result for that group means nothing. It is borrowed until the query is closed.
    sk_buffer *clashes;
} sk_promql_request;

typedef struct sk_promql_note {
    sk_note note;
    sk_slice labels; // of the stored series that it is about; empty: of any
    sk_slice key;    // likewise, within its store
    size_t store;
} sk_promql_note;

#endif

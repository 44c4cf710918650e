// A parsed query: a tree of expressions whose types have been checked.
#ifndef SK_PROMQL_SYNTAX_H
#define SK_PROMQL_SYNTAX_H

#include "promql/matcher.h"
#include "promql/request.h"

// In groups that plan.c tells apart by their order.
enum sk_function_code {
    // Of a window of samples.
    SK_FN_AVG_OVER_TIME,
    SK_FN_SUM_OVER_TIME,
    SK_FN_MIN_OVER_TIME,
    SK_FN_MAX_OVER_TIME,
    SK_FN_COUNT_OVER_TIME,
    SK_FN_STDDEV_OVER_TIME,
    SK_FN_STDVAR_OVER_TIME,
    SK_FN_INTEGRATE, // Skein's own
    SK_FN_RATE,
    SK_FN_INCREASE,
    SK_FN_DELTA,
    SK_FN_CHANGES,
    SK_FN_RESETS,
    SK_FN_DERIV,
    SK_FN_PREDICT_LINEAR,
    SK_FN_QUANTILE_OVER_TIME,
    // Of its last samples.
    SK_FN_LAST_OVER_TIME,
    SK_FN_PRESENT_OVER_TIME,
    SK_FN_IRATE,
    SK_FN_IDELTA,
    // Of each value.
    SK_FN_TIMESTAMP,
    SK_FN_MATH,
    SK_FN_ROUND,
    SK_FN_CLAMP,
    SK_FN_CLAMP_MIN,
    SK_FN_CLAMP_MAX,
    // Of a group of series.
    SK_FN_SUM,
    SK_FN_AVG,
    SK_FN_MIN,
    SK_FN_MAX,
    SK_FN_COUNT,
    SK_FN_GROUP,
    SK_FN_STDDEV,
    SK_FN_STDVAR,
    SK_FN_QUANTILE,
    SK_FN_TOPK,
    SK_FN_BOTTOMK,
    SK_FN_COUNT_VALUES,
    // The others.
    SK_FN_HISTOGRAM_QUANTILE,
    SK_FN_HISTOGRAM_FRACTION,
    SK_FN_ABSENT,
    SK_FN_ABSENT_OVER_TIME,
    SK_FN_SCALAR,
    SK_FN_VECTOR,
    SK_FN_TIME,
    SK_FN_PI,
    SK_FN_SORT,
    SK_FN_SORT_DESC,
    SK_FN_LABEL_REPLACE,
    SK_FN_LABEL_JOIN,
    SK_FN_EXPERIMENTAL,
    SK_FN_OF_NATIVE_HISTOGRAMS,
};

typedef struct sk_promql_function {
    char name[30];
    // A letter for each: v(ector), m(atrix), s(calar), t(ext). The last may be followed by ? or *.
    char parameters[6];
    enum sk_function_code code;
    double (*math)(double);
} sk_promql_function;

const sk_promql_function *sk_promql_function_find(sk_slice name); // or an aggregation; NULL: there is none

static inline bool sk_function_aggregates(enum sk_function_code code)
{
    return code >= SK_FN_SUM && code <= SK_FN_COUNT_VALUES;
}

enum sk_binary {
    SK_BINARY_ADD,
    SK_BINARY_SUBTRACT,
    SK_BINARY_MULTIPLY,
    SK_BINARY_DIVIDE,
    SK_BINARY_MODULO,
    SK_BINARY_POWER,
    SK_BINARY_ATAN2,
    SK_BINARY_EQUAL,
    SK_BINARY_UNEQUAL,
    SK_BINARY_LESS,
    SK_BINARY_AT_MOST,
    SK_BINARY_GREATER,
    SK_BINARY_AT_LEAST,
    SK_BINARY_AND,
    SK_BINARY_OR,
    SK_BINARY_UNLESS,
};

static inline bool sk_binary_compares(enum sk_binary binary)
{
    return binary >= SK_BINARY_EQUAL && binary <= SK_BINARY_AT_LEAST;
}

typedef struct sk_expr sk_expr;
struct sk_expr {
    enum { SK_EXPR_NUMBER, SK_EXPR_STRING, SK_EXPR_SELECTOR, SK_EXPR_SUBQUERY, SK_EXPR_CALL, SK_EXPR_BINARY } kind;
    enum sk_promql_type type;
    unsigned height;
    bool enclosed; // in parentheses
    const sk_expr *const *arguments;
    size_t argument_count;
    double number;
    sk_slice string;

    // Selectors and subqueries.
    const sk_label_matcher *matchers;
    size_t matcher_count;
    const sk_promql_guide *guides;
    size_t guide_count;
    int64_t range_ms, step_ms, offset_ms, at_ms;
    enum { SK_AT_STEP, SK_AT_TIME, SK_AT_START, SK_AT_END } at;
    bool has_offset;

    // Calls, aggregations and binary operators.
    const sk_promql_function *function;
    const sk_regex *regex; // of label_replace
    enum sk_binary binary;
    bool gives_bool;
    enum { SK_ONE_TO_ONE, SK_GROUP_LEFT, SK_GROUP_RIGHT } cardinality;
    bool keeps;              // "by" or "on", and not "without" or "ignoring"
    sk_label_names grouping; // their labels
    sk_label_names included; // those of group_left or group_right
};

static inline bool sk_expr_is_join(const sk_expr *expr)
{
    return expr->kind == SK_EXPR_BINARY && expr->arguments[0]->type == SK_PROMQL_VECTOR &&
           expr->arguments[1]->type == SK_PROMQL_VECTOR;
}

// What all texts of one request share.
typedef struct sk_syntax {
    sk_arena arena;
    size_t size;         // about what that holds
    size_t instructions; // of patterns
    size_t text_size;    // read so far, without lists of values
} sk_syntax;

// The tree does not borrow the text. NULL: `why` has gained the line, the column and what is wrong there.
const sk_expr *sk_promql_parse(sk_syntax *syntax, sk_slice text, sk_buffer *why);
// Whether it calls a function that a member at cluster level 4 would not know.
bool sk_expr_needs_level_5(const sk_expr *expr);

void sk_promql_append_date(sk_buffer *out, int64_t ms); // as 2025-01-31T12:00:00Z

#endif

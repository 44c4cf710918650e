// The operator that gives one row for each set of its input's rows that have the same key. The key becomes its labels.
// Rows are in the order of their first members, which a row's `source` names.
#ifndef SK_PROMQL_GROUP_H
#define SK_PROMQL_GROUP_H

#include "promql/addends.h"

// How the members' values at one step become one.
enum sk_fold {
    SK_FOLD_ONLY,      // more than one is a failure
    SK_FOLD_ANY,       // more than one give SK_SEVERAL_BITS
    SK_FOLD_SCALAR,    // NaN unless there is exactly one. There is one row, even without members
    SK_FOLD_ABSENT,    // 1 if there is none. There is one row, even without members
    SK_FOLD_AGGREGATE, // as `expr` says
    SK_FOLD_GATHER,    // `finish` does it, from all columns at once
};

typedef struct sk_grouping sk_grouping;

// Appends the key for a row with these labels to the empty `key`. False: the row is left out.
typedef bool sk_grouping_key(sk_grouping *self, sk_slice labels, sk_buffer *key);

typedef struct sk_gathered {
    double *column;
    size_t row;   // of the input
    double bound; // for histogram.c
} sk_gathered;

struct sk_grouping {
    sk_promql_operator base;
    enum sk_fold fold;
    sk_grouping_key *key;
    const char *clash; // what the failure of SK_FOLD_ONLY says
    void (*finish)(sk_promql_operator *self, size_t from, size_t end);

    sk_sorter keys;
    size_t *next;   // for each row of the input: the next member of its group, or SK_NO_ROW
    size_t *groups; // and its group

    // Of the row under way.
    size_t row, member;
    sk_addends addends;
    double *column;
    struct sk_accumulator *accumulators;
    sk_gathered *gathered;
    size_t gathered_count;
    void *scratch; // for `finish`: 16 bytes for each gathered column
};

sk_grouping *sk_operator_group(sk_promql_operator *input, const sk_expr *expr, sk_grouping_key *key, enum sk_fold fold);
sk_promql_operator *sk_operator_aggregation(sk_promql_operator *input,
                                            const sk_expr *call); // from sum to quantile; also scalar and absent
const sk_grouping *sk_grouping_of(const sk_promql_operator *any); // NULL: it is of another kind
size_t sk_grouping_find(const sk_grouping *self, sk_slice key);   // once it is prepared; a row, or SK_NO_ROW

// The key that the expression's by, without, on or ignoring describes.
bool sk_key_by_grouping(sk_grouping *self, sk_slice labels, sk_buffer *key);

#endif

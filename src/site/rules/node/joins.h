// Whether the two sides of each join in a query have labels in common. A join is an operator between two vectors.
//
//     temperature > 8 and avg(door) == 0      the right side has no labels, so it needs on()
//
// A side gets its labels from *sources*: selectors, less the labels that the operators on the way drop. A survey shows the
// check each selector's series, from left to right. A side whose labels are made up, as by label_replace, always matches.
#ifndef SK_SITE_RULES_NODE_JOINS_H
#define SK_SITE_RULES_NODE_JOINS_H

#include "site/rules/node/ordered.h"
#include "site/rules/state/condition.h"

typedef struct sk_join_side {
    const sk_expr
        *shown;   // its first selector that has a series, or the call that makes it bare. NULL: it has no result
    bool is_bare; // it may give a result without labels, as hour() does
    bool has_bare_series; // one of its series has none of the labels that the join compares
} sk_join_side;

typedef struct sk_join {
    const sk_expr *expr;
    sk_join_side sides[2];
    size_t empty_count; // of its sources without a series
    bool is_matched;
    bool is_of_inputs;   // all its selectors are inputs
    bool is_required;    // one of its selectors is
    bool may_be_missing; // all its selectors may
} sk_join;

typedef struct sk_join_check {
    sk_join *joins;
    size_t count;
    struct sk_join_source *sources;
    size_t source_count;
    sk_ordered keys; // join, hash of the labels that it compares: of the left side's series
    sk_arena arena;
} sk_join_check;

void sk_join_check_init(sk_join_check *check, const sk_condition *condition); // it borrows the condition
void sk_join_check_deinit(sk_join_check *check);
// Whether more series of the selector with this index could change a verdict.
bool sk_join_check_needs(const sk_join_check *check, size_t selector);
void sk_join_check_note(sk_join_check *check, size_t selector, sk_slice set); // the labels of a selected series

// After the last selector. A source without any series may be a flag that will match, so it leaves the join open.
bool sk_join_never_matches(const sk_join *join);
bool sk_join_is_vital(const sk_join *join);    // the rule cannot hold without a match
bool sk_join_is_harmless(const sk_join *join); // the query provides for having no match, as with `unless`
void sk_join_append_remark(const sk_join *join, sk_buffer *out); // it never matches

#endif

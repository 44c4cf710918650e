// What a survey gathers from a rule's series for its remarks (state/remarks.h), and the words for them.
#ifndef SK_SITE_RULES_NODE_REMARK_CHECK_H
#define SK_SITE_RULES_NODE_REMARK_CHECK_H

#include "promql/syntax.h"
#include "site/rules/state/definition.h"
#include "site/series/state/series.h"

// As people write it, and so short that two fit into a finding's name.
void sk_remark_append_selector(sk_buffer *out, const sk_expr *selector);

// Which alternatives of a selector's lists, as in name=~"Cellar|Bath", its series have. It begins zeroed.
// The empty alternative need not match, and neither need the words of a state, which may never have come.
typedef struct sk_alternatives {
    sk_buffer matched; // a byte for each, from the first series on
    size_t missing;    // 0 before the first series
} sk_alternatives;

void sk_alternatives_note(sk_alternatives *self, const sk_expr *selector,
                          sk_slice set); // the labels of a selected series
void sk_alternatives_append_remark(const sk_alternatives *self, const sk_expr *selector,
                                   sk_buffer *out); // some are missing
void sk_alternatives_deinit(sk_alternatives *self);

// Of a plain rule's series. It begins zeroed.
typedef struct sk_remark_check {
    bool has_parsed;
    sk_syntax syntax;
    const sk_expr *selector; // NULL: the rule has none
    sk_alternatives alternatives;
    sk_buffer retention; // the remark on the first series that is kept for less than a window; empty: there is none
} sk_remark_check;

void sk_remark_check_add(sk_remark_check *self, const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key,
                         const sk_series *series);
void sk_remark_check_deinit(sk_remark_check *self);

#endif

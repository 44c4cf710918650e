// One limit cannot be right for a meter in L and another in m³. A survey compares the units of the series that share a
// limit, and the rule tells of two that differ in its alarm SK_SUBJECT_UNITS. It judges and switches all the same.
// The same alarm tells of a series whose writer has changed its unit since the rule was given its limit.
#ifndef SK_SITE_RULES_NODE_UNITS_H
#define SK_SITE_RULES_NODE_UNITS_H

#include "promql/syntax.h"
#include "site/rules/state/definition.h"
#include "site/series/state/series.h"

// What values are compared with. Zero is the same in all units but those of temperature.
enum sk_limit_kind { SK_LIMIT_NONE, SK_LIMIT_ZERO, SK_LIMIT_OTHER };

enum sk_limit_kind sk_limit_of_plain_rule(const sk_rule *rule);
enum sk_limit_kind sk_limit_of_selector(const sk_expr *query, const sk_expr *selector);

// It begins zeroed.
typedef struct sk_unit_check {
    uint64_t limited_ms; // when the rule was given its limit; 0: not known
    size_t selector;
    uint32_t code;       // the unit code of the selector's first series with a unit; 0: none yet
    sk_buffer unit, key; // that series' unit and key
    sk_buffer complaint; // a sentence without its subject; empty: no units differ
} sk_unit_check;

void sk_unit_check_begin(sk_unit_check *check, const sk_keyspace *keyspace, const sk_rule *rule, uint64_t wall_ms);
// The series of one selector must follow each other.
void sk_unit_check_add(sk_unit_check *check, size_t selector, enum sk_limit_kind limit, sk_slice key,
                       const sk_series *series);
void sk_unit_check_deinit(sk_unit_check *check);

#endif

// Which selectors of a query can make it give a result by a *lack* of samples, as an outage leaves one.
//
//     absent_over_time(t[1m])             a lack of any sample
//     time() - timestamp(t) > 90          a lack of a recent one
//     count_over_time(t[1m]) < 6          a lack in an amount
//     y unless rate(water[5m]) > 0        likewise
//     rate(a[5m]) / rate(b[5m]) > 2       a lack on one side
//
// Each comparison is worked out with zero for its counts, amounts and timestamps. It asks for a lack if it then holds.
// So increase(water[5m]) > 900 and delta(t[5m]) < -3 do not. Nor does one whose outcome a level decides.
// Any other comparison may hold by a lack on one side if it divides, subtracts or compares the use of two meters.
#ifndef SK_SITE_RULES_STATE_LACKS_H
#define SK_SITE_RULES_STATE_LACKS_H

#include "promql/syntax.h"

// A selector has the last that applies.
enum sk_lack { SK_NO_LACK, SK_LACK_ON_ONE_SIDE, SK_LACK_OF_ANY, SK_LACK_OF_RECENT, SK_LACK_IN_AMOUNT };

typedef void sk_lack_visitor(void *context, const sk_expr *selector, enum sk_lack lack);
void sk_lacks_visit(const sk_expr *query, sk_lack_visitor *visit, void *context);
// Whether `selector` stands bare behind the `unless` of a condition, unlike the x of `y unless x`. `join` may be NULL.
bool sk_lacks_may_be_flag(const sk_expr *join, const sk_expr *selector);

// What the query divides a meter's use by. Further use can water down a rate or a ratio, but no amount.
enum sk_divisor { SK_UNDIVIDED, SK_DIVIDED_BY_TIME, SK_DIVIDED_BY_METER };

enum sk_divisor sk_divisor_of(const sk_expr *query, const sk_expr *selector);

#endif

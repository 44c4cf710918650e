// Which selectors of a query can make it give a result by a *lack* of samples, as an outage leaves one.
//
//     absent_over_time(t[1m])             a lack of any sample
//     count_over_time(t[1m]) < 6          a lack in a total, which is then nearer to zero
//     y unless rate(water[5m]) > 0        likewise
//
// There is none in increase(water[5m]) > 900 or delta(t[5m]) < -3, which zero does not meet, nor in a level or in the ratio
// of two amounts.
#ifndef SK_SITE_RULES_STATE_LACKS_H
#define SK_SITE_RULES_STATE_LACKS_H

#include "promql/syntax.h"

// A total is an amount over a window that ends at the present, so not behind an offset or in a subquery.
enum sk_lack { SK_NO_LACK, SK_LACK_OF_ANY, SK_LACK_IN_TOTAL, SK_LACK_IN_AMOUNT };

typedef void sk_lack_visitor(void *context, const sk_expr *selector, enum sk_lack lack);
void sk_lacks_visit(const sk_expr *query, sk_lack_visitor *visit, void *context);

#endif

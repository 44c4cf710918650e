// Whether a stored series goes into results of a query that have other labels, as into a sum by which a cost is shared out.
#ifndef SK_SITE_SERIES_FORMAT_SHARED_SERIES_H
#define SK_SITE_SERIES_FORMAT_SHARED_SERIES_H

#include "promql/syntax.h"

typedef struct sk_shared_series {
    sk_syntax syntax;
    const sk_expr *query; // NULL: it is not understood, so any series may be shared
} sk_shared_series;

void sk_shared_series_init(sk_shared_series *shared, sk_slice expression);
void sk_shared_series_deinit(sk_shared_series *shared);
// Whether the series with this label set may be in a scalar, or on the side of a join that has one series for many.
bool sk_shared_series_has(const sk_shared_series *shared, sk_slice labels);

#endif

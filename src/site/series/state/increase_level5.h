// Frozen: the `increase` of TS.RANGE within entries of levels 4 and 5. All others come from walker.h.
#ifndef SK_SITE_SERIES_STATE_INCREASE_LEVEL5_H
#define SK_SITE_SERIES_STATE_INCREASE_LEVEL5_H

#include "site/series/state/totals.h"

void sk_level5_meter_begin(sk_totals *totals); // after sk_totals_begin

#endif

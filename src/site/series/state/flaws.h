// The periods in which a copy (site/series/format/origin.h) is known to differ from its original, or has the
// original's guessed times. Each answer that reaches into such a period gets a note.
#ifndef SK_SITE_SERIES_STATE_FLAWS_H
#define SK_SITE_SERIES_STATE_FLAWS_H

#include "promql/source.h"
#include "site/series/format/deleted_periods.h"
#include "site/series/state/absences.h"

enum { SK_FLAWS_MAX = 2 * SK_DELETED_PERIODS_MAX + 2 }; // deletions, guessed times, a rename and a restore

// Returns the number of flaws.
size_t sk_series_flaws(const sk_absence_records *records, const sk_series *series, sk_promql_flaw out[SK_FLAWS_MAX]);

#endif

// What a copy knows of the readings that its original has lost to TS.DEL (site/series/format/deleted_periods.h). It keeps
// them, since a site also deletes to make room, and a sender has no right to delete. So its answers get a note (flaws.h),
// and the site's status names it, until the owner has deleted them too, or has chosen to keep them.
//
// Invariant: a series whose field has periods has a DELETED row (describe.h), by which the status finds it.
#ifndef SK_SITE_SERIES_STATE_DELETED_H
#define SK_SITE_SERIES_STATE_DELETED_H

#include "site/series/format/deleted_periods.h"
#include "site/series/state/write.h"

void sk_deleted_of(sk_slice description, sk_deleted_periods *out);
// Narrows a period to the readings that the series may have in it. False: it has none.
bool sk_deleted_narrow(const sk_series *series, sk_deleted_period *period);

// These are for the open series.
void sk_deleted_hear(sk_series_writes *writes, sk_slice text);              // its original has told of these periods
void sk_deleted_follow(sk_series_writes *writes, sk_deleted_period period); // the copy has lost this period too
void sk_deleted_replace(sk_series_writes *writes, uint64_t time);           // its sample of that time is written anew

#endif

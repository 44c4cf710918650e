// Ends the series that nobody writes any more. Retention moves only when a series is written, so the series of a device
// that has gone would otherwise stay for ever.
//
// Only a series that TS.INGEST has made, from level 5 on, can end. Its head says when it was last written, by the space's
// clock, so a device's wrong clock ends nothing early. It ends once its longest retention has passed since, unless an
// alarm or an uplink still needs it. A *sweep* over all series finds these, and notes when the next one is due.
#ifndef SK_SITE_SERIES_STATE_ENDING_H
#define SK_SITE_SERIES_STATE_ENDING_H

#include "site/series/state/series.h"

void sk_ending_renew(const sk_keyspace *keyspace, sk_series *series,
                     uint64_t wall_ms);                              // it may end, and is written now
void sk_ending_plan(sk_keyspace *keyspace, const sk_branch *series); // it is new, or its retention may be shorter

void sk_ending_advance(sk_keyspace *keyspace, uint64_t budget); // in samples, as sk_series_advance
uint64_t sk_ending_deadline(const sk_keyspace *keyspace);       // by the space's clock; UINT64_MAX: none
// It has been silent for as long as it keeps anything.
bool sk_ending_is_due(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);

#endif

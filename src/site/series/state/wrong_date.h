// A step back of the site's date may leave readings ahead. Their times then no longer show which one has come last, so
// such a series has a row from its next reading on, until it is in order again. The row decides outcomes,
// from level 6 on.
//
//     ----1----4-----5--------2----3----->    readings, numbered by arrival
//            first  last          newest
#ifndef SK_SITE_SERIES_STATE_WRONG_DATE_H
#define SK_SITE_SERIES_STATE_WRONG_DATE_H

#include "site/series/state/events.h"

void sk_wrong_date_hear(sk_keyspace *keyspace, const sk_series_event *event);
void sk_wrong_date_copy(sk_keyspace *keyspace, sk_slice from, sk_slice to); // the row, for a series that is renamed
// The reading that has arrived last. False: the newest sample has no wrong date, and `out` is that one.
bool sk_wrong_date_last(const sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms,
                        sk_sample *out);
// The time of the first reading that has arrived after the newest sample. 0: none has.
uint64_t sk_wrong_date_first(const sk_keyspace *keyspace, sk_slice key);

#endif

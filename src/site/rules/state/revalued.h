// A series' present value can change without a reading: by a correction, or by the deletion of its last reading. A sensor
// that reports only changes may send nothing for months, so a plain rule goes back to the present sample, and judges it again.
//
// A value that no longer holds is not judged. Neither is one of a rule that switches, which goes by T2 of truth.h.
#ifndef SK_SITE_RULES_STATE_REVALUED_H
#define SK_SITE_RULES_STATE_REVALUED_H

#include "site/series/state/events.h"

// Both are for entries of level 6 and later. `series` is as the change has left it.
void sk_revalued_by_correction(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
void sk_revalued_by_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period,
                             uint64_t wall_ms);

#endif

// A series' present value can change without a reading: by a correction, or by the deletion of its last reading. A sensor
// that reports only changes may send nothing for months, so a plain rule goes back to the present sample, and judges it again.
//
// A value that no longer holds is not judged. A rule that switches follows a correction by T2 of truth.h. What a deletion
// or an undo *uncovers* may stop its device, or put it back as the last reading had left it. Otherwise that counts as a late
// sample, so it starts and releases nothing. Nor do older readings that are written then (site/series/state/last_deleted.h).
//
// A rule with a window goes back only for an alarm that silence can prove (last_window.h).
#ifndef SK_SITE_RULES_STATE_REVALUED_H
#define SK_SITE_RULES_STATE_REVALUED_H

#include "site/rules/state/view.h"
#include "site/series/state/events.h"

// Both are for entries of level 6 and later. `series` is as the change has left it.
void sk_revalued_by_correction(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms);
void sk_revalued_by_deletion(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_deleted_period period,
                             uint64_t wall_ms);

// Whether the series still lacks a new reading, and this value of an older one would start a device or release a cut-out.
// It then counts as a late sample.
bool sk_revalued_would_start(const sk_rule_view *view, double value);
// For a cut-out with a window that has been changed, and cannot judge a deleted last reading again. Returns that reading's
// time, if it or the one that is left proves the alarm by the new definition too. Otherwise 0.
uint64_t sk_revalued_proven_until(const sk_rule_view *view);

// Rules make no events of what an undo or an import writes. But that may bring back the reading whose deletion has
// ended an alarm, so a rule that a deletion has rewound judges the present value that they leave.
void sk_revalued_by_write(const sk_keyspace *keyspace, const sk_rule *rule, const sk_series_event *event,
                          sk_rule_track *track);                                 // the caller stores the track
void sk_revalued_by_return(sk_keyspace *keyspace, const sk_series_event *event); // for SK_SERIES_RETURNED

#endif

// Where a meter has fallen, by its stored readings. A rule must not take a meter that fails for a closed tap, nor a daily
// counter at night for one that fails. The search takes strides, so it may pass over a count that was brief and is long past.
#ifndef SK_SITE_RULES_STATE_FALLS_H
#define SK_SITE_RULES_STATE_FALLS_H

#include "site/series/state/series.h"

// The time of the last reading before the meter fell in the middle of its count, if it has shown only zeros since. 0: it has
// not, or its owner has declared what they mean. Without `is_meter`, the series' type or its readings must show that it is one.
uint64_t sk_meter_stopped_at_zero(const sk_series *stored, uint64_t until, bool is_meter);
// The time of the first reading after a restart between the two times, which left it far lower. 0: there is none.
uint64_t sk_meter_restarted_at(const sk_series *stored, uint64_t from, uint64_t until);
// It shows zero, and what it showed before was the count of one day.
bool sk_meter_rests_for_night(const sk_series *stored, uint64_t until);

#endif

// A wrong clock leaves windows that the rule would never judge: those that were open at its date, and those of a delayed
// reading behind it. They are searched for an alarm by what they hold. This decides outcomes, from level 6 on.
//
// The rule has a window and a threshold, and is not firing. `work` begins at 0, and gets the cost in samples.
#ifndef SK_SITE_RULES_STATE_MISSED_WINDOW_H
#define SK_SITE_RULES_STATE_MISSED_WINDOW_H

#include "site/rules/state/view.h"

// Finds the first that begins an alarm, of those that were open under the site's wrong date. `out` gets its end and value.
bool sk_missed_window_at_wrong_date(const sk_rule_view *view, sk_sample *out, uint64_t *work);
// Whether the readings from `from` to `to` may begin an alarm, if they are the series' last.
bool sk_missed_window_may_alarm(const sk_rule_view *view, uint64_t from, uint64_t to, uint64_t *work);
// Finds the first that begins an alarm, of those that hold these readings. If too little fires, of those that they close.
bool sk_missed_window_of_delayed(const sk_rule_view *view, uint64_t from, uint64_t to, sk_sample *out, uint64_t *work);

#endif

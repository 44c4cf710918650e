// Which sample of a series counts as its last while some lie in the future. They may be a forecast, a stray, or readings
// by a clock that is or was ahead. Times do not show which. So unless the series is declared a forecast, the leader watches
// how they come (sk_series_future), and the rule says what it takes them for (node/samples_ahead_warning.h).
#ifndef SK_SITE_RULES_STATE_SAMPLES_AHEAD_H
#define SK_SITE_RULES_STATE_SAMPLES_AHEAD_H

#include "site/rules/state/hearing.h"
#include "site/rules/state/input.h"

#define SK_FOR_EVER ((uint64_t)1 << 60) // sums of it do not overflow

enum { SK_WINDOW_AHEAD_MS = 60 * 1000 }; // a query that reads by times puts up with such a lead

typedef struct sk_newest_standing {
    bool is_ahead;      // a query cannot see the present readings
    bool is_by_arrival; // the sample is the present value, though it or others lie in the future
} sk_newest_standing;

uint64_t sk_declared_hold_ms(const sk_series *series); // 0: none; SK_FOR_EVER: until it changes
// Whether it ends on a whole minute, as prices and schedules do. Readings seldom do, unless they are much closer together.
bool sk_has_slots(const sk_series *series);
// Returns that sample's time, and updates the input's memory. `standing` begins zeroed.
uint64_t sk_newest_that_counts(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader,
                               sk_newest_standing *standing);

#endif

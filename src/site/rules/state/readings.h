// A series as a plain rule reads it: calibrated, and with NaN in place of each reading that is not valid. All windows and
// thresholds then work on it as on any series.
#ifndef SK_SITE_RULES_STATE_READINGS_H
#define SK_SITE_RULES_STATE_READINGS_H

#include "site/rules/state/definition.h"
#include "site/series/format/calibration.h"

typedef struct sk_rule_readings {
    sk_series series; // must be the first member
    const sk_series *stored;
    const sk_rule *rule;
    sk_calibration calibration;
} sk_rule_readings;

// The result is `stored` itself if nothing is to be changed, and else lies in `room`. It borrows all three.
const sk_series *sk_rule_readings_of(sk_rule_readings *room, const sk_rule *rule, const sk_series *stored);
const sk_series *sk_rule_readings_source(const sk_series *readings); // gives `stored` back
// A sample that has come another way, as such a series would give it.
sk_sample sk_rule_reading(const sk_series *readings, sk_sample stored);
// The newest valid sample up to `until`, among a bounded number. False: there is none.
bool sk_rule_last_valid(sk_series_reader *reader, const sk_rule *rule, uint64_t until, sk_sample *out);
bool sk_rule_first_valid(sk_series_reader *reader, const sk_rule *rule, uint64_t from, sk_sample *out); // likewise

#endif

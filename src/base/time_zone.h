// A time zone as a POSIX TZ rule, such as CET-1CEST,M3.5.0,M10.5.0/3. Unlike a zone's name, a rule means the same on
// every machine, so it can travel in an entry. It knows nothing of the zone's past.
#ifndef SK_BASE_TIME_ZONE_H
#define SK_BASE_TIME_ZONE_H

#include "base/bytes.h"

typedef struct sk_tz_change {
    int month, week, weekday; // week 5 is the last; weekday 0 is Sunday
    int seconds;              // after that day's midnight, by the clock before the change
} sk_tz_change;

typedef struct sk_tz {
    int standard_s, summer_s; // east of UTC; equal if there is no summer time
    sk_tz_change begins, ends;
} sk_tz;

// Takes UTC, an offset such as +05:30, a rule with summer time, or NAME=RULE. A rule without summer time is not taken
// alone: UTC+2 lies west of Greenwich, which nobody means.
bool sk_tz_read(sk_slice text, sk_tz *out);
bool sk_tz_is_name(sk_slice text); // of the form Europe/Berlin, and so safe as a part of a path
// The rule at the end of a TZif file (RFC 8536). False: there is none, or the file has changes after `now_ms` that the
// rule does not give.
bool sk_tz_rule_of_file(sk_slice file, int64_t now_ms, sk_slice *rule);

// When the zone's clocks show `local_ms`. The two differ only in the hour that is repeated. A time that is skipped is
// read as if the clock had not been changed yet.
typedef struct sk_tz_times {
    int64_t early_ms, late_ms;
} sk_tz_times;
sk_tz_times sk_tz_to_utc(const sk_tz *zone, int64_t local_ms);

#endif

// What a series' value is at one moment, or why it is unknown.
//
// It asks promql/instant.h, as a query with sensors' arithmetic does at each of its steps, and only brings the readings
// and the absences. Like a rule's windows, it lets a series that has shown no pace hold on (promql/pace.h).
//
// It may wait for a series' files, so ask rarely at apply. The answer does not depend on where samples lie, and
// node/engine/mend.h deals with a failed read. The present value of a series that is not overdue takes only its head.
#ifndef SK_SITE_SERIES_STATE_VALUE_H
#define SK_SITE_SERIES_STATE_VALUE_H

#include "promql/value_state.h"
#include "site/series/state/series.h"

typedef struct sk_value_setup {
    const sk_keyspace *site; // the default space; NULL: devices and darkness are not known here
    const sk_keyspace *own;  // the series' space, and its key there; NULL: it is taken not to be retired
    sk_slice key;            // Without `own`, it still finds the senders of a copy (senders.h).
    uint64_t now_ms;         // needed only for a moment in the past
    uint64_t lookback_ms;    // the least hold that is observed; 0: five minutes
    uint64_t hold_ms;        // Unless it is 0, this replaces the series' own hold.
    uint64_t
        heard_ms; // when its newest sample arrived. That one then counts from there, whatever its time; 0: from its time
    uint64_t heard_time; // the time of the sample that arrived then, if that is not the newest; else 0
    bool has_range;      // calibrated values must also lie from `low` to `high`
    double low, high;
} sk_value_setup;

typedef struct sk_series_value {
    enum sk_value_state state;
    double value;      // the last reading, calibrated, even if it has ended. NaN for NONE and INVALID
    uint64_t time;     // the time of that reading
    uint64_t since_ms; // when it became unknown, if it is
    uint64_t until_ms; // time alone does not make it known or unknown before then; UINT64_MAX: never
} sk_series_value;

sk_series_value sk_series_value_at(const sk_value_setup *setup, const sk_series *series, uint64_t at_ms);

static inline bool sk_series_value_holds(const sk_series_value *value)
{
    return value->state <= SK_VALUE_GUESSED;
}

// For how long to wait for the reading behind the one at `time`, by the series' declared hold or else its pace, and at
// least `lookback_ms`. UINT64_MAX: it reports only changes, or has shown no pace. This looks past a device that has
// emptied its buffer, which leaves a value only the lookback, and past the outages that `site` has recorded, if not NULL.
uint64_t sk_series_pace_ms(const sk_keyspace *site, const sk_series *series, uint64_t time, uint64_t lookback_ms);
uint64_t sk_series_usual_pace_ms(const sk_series *series,
                                 uint64_t time); // the same by its usual interval, not its longest

// Whether a rule keeps its newest value until that changes, by a declared hold or for want of a pace.
static inline bool sk_series_holds_on(const sk_series *series)
{
    return sk_series_pace_ms(NULL, series, series->newest.time, 0) == UINT64_MAX;
}

#endif

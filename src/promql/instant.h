// What a series' value is at a moment, or why it is unknown. A query asks this at each of its steps (select.c), and a
// rule for one moment (site/series/state/value.h).
//
//     sk_instant_open(&instant);
//     for each time, ascending: { sk_instant_seek(&instant, time); sk_instant_judge(&instant, time); }
//
// The first finds the last samples, which is all that Prometheus's functions need. The second applies the series' hold
// (pace.h) and its absences (reception.h), and notes the guesses and gaps.
#ifndef SK_PROMQL_INSTANT_H
#define SK_PROMQL_INSTANT_H

#include "promql/hold.h"
#include "promql/value_state.h"

// What stays the same for a series.
typedef struct sk_instant_setup {
    enum sk_function_code function; // one of those that take the last samples
    sk_sample_cursor *cursor;
    sk_sample_hold *hold; // NULL: a sample counts for `range_ms`, and nothing is judged
    int64_t range_ms;     // the lookback, unless it `has_window`
    int64_t end;          // nothing later is asked or noted
    bool has_window;
    bool ends_at_nan; // otherwise NaN holds like a value, as in Prometheus
} sk_instant_setup;

// Zeroed before its first use.
typedef struct sk_instant {
    sk_instant_setup setup;

    // The last two samples, with the time INT64_MIN if there are none. They stay so up to `last_until`.
    sk_promql_sample last, before;
    int64_t last_until;
    // The hold begins then. That is the last sample's time, unless the caller moves it before judging.
    int64_t heard;
    // The length of the hold. While `may_grow` is set, this is only the lookback.
    int64_t held_ms, sure_ms;
    bool may_grow, is_in_bucket;
    int64_t untimed_ms; // the length of the last sample's bucket, if that does not know its samples' times. Else 0

    // The answer. Time alone does not make the value known or unknown before `until`.
    enum sk_value_state state;
    int64_t until;
    int64_t since; // when it became unknown, if it is

    int line;
    int64_t found_until;
} sk_instant;

// For each series, once its cursor and hold are open and `setup` is set; and again when `range_ms` has changed.
static inline void sk_instant_open(sk_instant *instant)
{
    instant->last_until = INT64_MIN;
}

// Both may pause.
bool sk_instant_seek(sk_instant *instant, int64_t time);  // needless up to `last_until`
bool sk_instant_judge(sk_instant *instant, int64_t time); // needless before `until`, unless it has sought since

#endif

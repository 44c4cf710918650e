// One series as a rule is about to judge it (unknown.h), with what the leader remembers of it.
#ifndef SK_SITE_RULES_STATE_INPUT_H
#define SK_SITE_RULES_STATE_INPUT_H

#include "site/rules/state/table.h"
#include "site/series/state/series.h"

enum { SK_PRESENT_SLACK_MS = 1000 }; // a query takes a reading from so far ahead for the present

// Of a series whose newest sample lies in the future. The order of their times does not tell which sample came last.
typedef struct sk_series_future {
    uint64_t newest;      // as in sk_series_memory, at the last look
    uint64_t lead_ms;     // how far ahead that was at its arrival
    uint64_t from, count; // so many samples were still to come then, from that time on
    uint64_t past, next;  // with a wrong date, the times of the samples on both sides of the last look; 0: none
    uint64_t arrived;     // the last reading that has appeared between those two, and so is surely new
    uint64_t late_time;   // of the last sample that the journal has called late
    uint64_t present;     // the time of a present reading that has come after the newest sample; 0: none has
    uint32_t late_lead_s; // how far ahead the last late sample since the newest was at its arrival; 0: none was
    bool is_clocks;       // the samples ahead are readings, by a clock that is or was ahead of the site's
    bool has_lost_track;  // of such a clock: its last reading lies somewhere before the newest sample
    bool is_inherited;    // an earlier leader has found a clock, and the newest may not have been the last to come
} sk_series_future;

// Whether a sample at a once wrong date is left over from then. Its time alone does not tell.
typedef struct sk_series_stranding {
    uint64_t outage;     // the number of the site's latest outage
    uint64_t renewed_ms; // the series has been written since, which counts from this time. 0: not seen
    bool is_stranded;    // at the last look
} sk_series_stranding;

// What the leader remembers of a series from one look to the next. Zeroed: it has not seen it.
typedef struct sk_series_memory {
    uint64_t newest;    // the time of its newest sample, plus 1
    uint64_t heard_ms;  // when that arrived; 0: not known
    uint64_t lag_ms;    // it was at least so old then
    uint64_t astray_ms; // since when its clock has kept it out of the query
    uint64_t pace_ms;   // its observed hold without any floor; 0: not yet calculated
    uint64_t waited_ms; // for how long its route has been whole since the first return after that sample
    bool is_awaited;    // that time was running at the look
    bool saw_newest;    // it has arrived between two looks of this leader
    sk_series_future future;
    sk_series_stranding stranding;
} sk_series_memory;

typedef struct sk_rule_input {
    const sk_series *series;
    const sk_keyspace *keyspace; // of the series; NULL: it is in a mergeable space
    sk_slice key;                // of the series there
    uint64_t unread_ms;          // see retired.h
    uint64_t present_time;       // of the reading that outranks the newest sample (outranked.h); 0: none is known to
    uint64_t lookback_ms;        // the least hold that is observed
    uint64_t reach_ms;           // of a query: it reads no older sample. 0: the rule follows the series' clock
    bool holds_values;           // the query also reads an older one, for as long as its value holds
    bool reads_present;          // the query gets its value from the verdict, and not from the samples
    bool has_wrong_date;         // the newest sample lies where the site's date was ahead, and is not outranked
    bool had_run_out;            // the rule has seen these samples end or lapse, so they are no forecast
    bool was_unknown;            // its value was not known before this judgement
    bool holds_cut_out;          // a plain rule that is a cut-out holds by this series
    sk_series_memory *memory;

    // Of a query, for node/passed_over.h.
    const struct sk_expr *query, *selector;
    bool hears_each;    // it is evaluated for each reading that comes in order, however old
    bool skips_backlog; // it is not evaluated for late readings, even within a day
} sk_rule_input;

#endif

// An outage of the site leaves a lack of samples (state/lacks.h) that is no sensor's fault. So from level 6 on a query is
// also tried with the downtime left out: each such window is made longer by the downtime in it.
//
//     x  x  x  x  x  x ....outage....     x  x  x
//                       |------- window -------|
//              |---------------- trial --------|
//
// After an outage each series has a *chance* to report: as much uptime as it needs to connect, and one of its usual
// intervals. A pause that stays within it is *excused*, and left out like the downtime. While an excused pause lasts, the
// trial reads the series as it was at its last reading.
//
// Invariants
//   H1  A result begins only if it is given both ways. The other selectors are the same in both, so a value that meets
//       the condition by itself does not wait. Nor does a series that was absent before the outage.
//   H2  The trial ends no result, and so releases no cut-out.
//   H3  Further outages only pause a wait. Restarts that leave no time to connect hide a dead sensor for half an hour.
//   H4  For the few seconds in which the outage's beginning is not on record, no trial is possible and nothing begins.
//   H5  An empty window has no amount, so the query itself cannot tell of a series that has *died*: one that has let its
//       chance go by, or has ceased again before it gave an amount of its own. In spite of H1, the trial alone gives its
//       results.
//   H6  An excused pause says nothing against its series. Only is_excused decides which pause is, whatever the outage's
//       length, and whether that is known or not.
//   H7  Each series has a window of its own, so that one's pause does not hide another's lack.
//   H8  For a time of the past, a series that has gone on recording through the outage is read as it is. Its lack is its own.
//   H9  Of a meter's pause only the total is known, so meters that are weighed against each other must have the same one.
//       The trial gives them their *common gap*, from the first to fall silent until the last is back, and leaves a meter
//       out until it is back. A cut-out or a critical rule would rather be false than late, and waits for that no longer
//       than a meter takes to connect.
//
// The use of a long outage would water down a rate or a ratio for a whole window. So for these even an alarm takes only the
// window's *share* of it (G8 of gaps.h). An amount keeps all, since a leak may lie in the outage.
#ifndef SK_SITE_RULES_NODE_DOWNTIME_H
#define SK_SITE_RULES_NODE_DOWNTIME_H

#include "promql/source.h"
#include "site/rules/node/survey.h"

// One selector in one evaluation. Zeroed: the trial leaves it as it is.
typedef struct sk_downtime {
    const sk_look *look;
    const sk_condition_selector *selector;
    uint64_t end_ms, span_ms; // of its window, with the subqueries around it
    uint64_t back_ms;         // when the last outage in that has ended
    bool is_of_past;          // the caller sets this for a step of a backlog or an upload
} sk_downtime;

sk_downtime sk_downtime_of(const sk_look *look, const sk_condition_selector *selector, uint64_t time);
bool sk_downtime_is_unmeasured(const sk_look *look);                                   // H4
bool sk_downtime_has_died(const sk_downtime *downtime, const sk_watched_input *input); // H5

static inline bool sk_downtime_is_weighed(const sk_downtime *downtime)
{
    return downtime->back_ms && downtime->selector->lack == SK_LACK_ON_ONE_SIDE;
}

// H9, for a selector with SK_LACK_ON_ONE_SIDE and an outage. Returns whether the meter is awaited, and adds its pause to
// `gap`, which begins zeroed. Ask about all meters with `first` zeroed, and then again with the gap that they have given.
bool sk_downtime_weigh_meter(const sk_downtime *downtime, const sk_watched_input *input, sk_time_period first,
                             sk_time_period *gap);
// Whether the few readings since the gap could differ by chance, as whole pulses do. A cut-out never waits for more, and
// a critical alarm only for a ratio of shares. A start waits longer, until the time by which the meters came back apart
// hardly counts.
bool sk_downtime_is_too_soon(const sk_downtime *downtime, const sk_watched_input *input, sk_time_period gap,
                             bool switches);
// Lets a meter be read as if it had paused for the whole gap. `takes_share`: G8 of gaps.h applies.
void sk_downtime_share_gap(const sk_downtime *downtime, const sk_input_survey *survey, sk_time_period gap,
                           bool takes_share, sk_promql_stored *stored);

// Returns where a meter's share begins by its own clock. 0: the present window begins in no pause around an outage.
uint64_t sk_downtime_share_from(const sk_look *look, uint64_t span_ms, const sk_watched_input *input);

// B6 of bridges.h: by how much a meter's window ends earlier, and is longer.
typedef struct sk_meter_bridge {
    uint64_t lag_ms, skipped_ms;
} sk_meter_bridge;

// For the present, and that selector's window of the input's series. False: it takes no amount, or its window lacks nothing.
bool sk_downtime_bridge_meter(const sk_look *look, const sk_condition_selector *selector, const sk_watched_input *input,
                              sk_meter_bridge *out);

// Sets how the trial reads any other series. `newest` is its last sample's own time.
void sk_downtime_adjust(const sk_downtime *downtime, const sk_input_survey *survey, int64_t newest,
                        sk_promql_stored *stored);
// Call this while a result waits. An outage counts from the last entry, so on an idle site the next would undo the wait.
void sk_downtime_heartbeat(const sk_look *look);

#endif

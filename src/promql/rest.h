// When the flow through a meter that reports only changes has stopped.
//
// It is *at rest* once it has been silent for the window, and for 2.5 times its last interval. A steady flow, however slow,
// would have brought a reading by then, even if one was lost. Absences (reception.h) count for neither time. As silence, an
// outage would release a cut-out on too much flow. In the interval, it would hide a dry pump for 2.5 times its length.
//
// A rate is taken between two readings. Where such a silence spans an edge of its window, it is taken from that edge instead.
// A silence may also be lost readings. So the step that ends it keeps the time that it would take at the flow that follows.
#ifndef SK_PROMQL_REST_H
#define SK_PROMQL_REST_H

#include "promql/evaluation.h"
#include "promql/summary.h"

// For the open series, and a window of `range_ms` up to `end`. Its last reading has ended an interval of `interval_ms`.
bool sk_meter_is_at_rest(sk_evaluation *evaluation, int64_t reading_time, int64_t interval_ms, int64_t range_ms,
                         int64_t end);
// Likewise. The time over which to spread the use. Of a rest at either edge, it has only what lies in the window.
double sk_meter_flow_ms(sk_evaluation *evaluation, const sk_window_use *use, int64_t interval_ms, int64_t range_ms,
                        int64_t end);

#endif

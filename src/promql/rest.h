// When the flow through a meter that reports only changes has stopped.
//
// It is *at rest* once it has been silent for the window, and for 2.5 times its last interval. A steady flow, however slow,
// would have brought a reading by then, even if one was lost. Absences (reception.h) count for neither time. As silence, an
// outage would release a cut-out on too much flow. In the interval, it would hide a dry pump for 2.5 times its length.
#ifndef SK_PROMQL_REST_H
#define SK_PROMQL_REST_H

#include "promql/evaluation.h"

// For the open series, and a window of `range_ms` up to `end`. Its last reading has ended an interval of `interval_ms`.
bool sk_meter_is_at_rest(sk_evaluation *evaluation, int64_t reading_time, int64_t interval_ms, int64_t range_ms,
                         int64_t end);

#endif

#include "promql/rest.h"

enum { RECEPTION_WORK = 8 };

// Whether an absence that lasts at `time` concerns the reading. A rule's trial may hide it from `since`, but not from
// `affected`.
static bool is_unheard(const sk_reception *reception, int64_t reading_time, int64_t time)
{
    if (reading_time <= reception->affected && reception->doubted < reception->affected) return true;
    return sk_reception_cut(reception, SK_HOLD_CHANGE, reading_time, (sk_held){INT64_MAX, INT64_MAX}).held_end <= time;
}

bool sk_meter_is_at_rest(sk_evaluation *evaluation, int64_t reading_time, int64_t interval_ms, int64_t range_ms,
                         int64_t end)
{
    int64_t time = reading_time, left_ms = interval_ms / 2 * 5;
    if (left_ms < range_ms) left_ms = range_ms;
    while (left_ms > 0 && left_ms <= end - time) {
        sk_reception reception = evaluation->source->reception(evaluation->source, time, &(double){1});
        int64_t until = reception.end < end ? reception.end : end;
        if (!is_unheard(&reception, reading_time, time)) left_ms -= until - time;
        time = until;
        evaluation->work += RECEPTION_WORK;
    }
    return left_ms <= 0;
}

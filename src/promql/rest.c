#include "promql/rest.h"

enum { RECEPTION_WORK = 8 };

// Whether an absence that lasts at `time` concerns the reading. A rule's trial may hide it from `since`, but not from
// `affected`.
static bool is_unheard(const sk_reception *reception, int64_t reading_time, int64_t time)
{
    if (reading_time <= reception->affected && reception->doubted < reception->affected) return true;
    return sk_reception_cut(reception, SK_HOLD_CHANGE, reading_time, (sk_held){INT64_MAX, INT64_MAX}).held_end <= time;
}

// For how long the series could be heard from its reading until `end`. The count may stop at `enough_ms`.
static int64_t heard_ms(sk_evaluation *evaluation, int64_t reading_time, int64_t end, int64_t enough_ms)
{
    int64_t sum_ms = 0;
    for (int64_t time = reading_time, until; time < end && sum_ms < enough_ms; time = until) {
        sk_reception reception = evaluation->source->reception(evaluation->source, time, &(double){1});
        until = reception.end < end ? reception.end : end;
        if (!is_unheard(&reception, reading_time, time)) sum_ms += until - time;
        evaluation->work += RECEPTION_WORK;
    }
    return sum_ms;
}

bool sk_meter_is_at_rest(sk_evaluation *evaluation, int64_t reading_time, int64_t interval_ms, int64_t range_ms,
                         int64_t end)
{
    if (end - reading_time < range_ms) return false;
    int64_t rest_ms = heard_ms(evaluation, reading_time - interval_ms, reading_time, INT64_MAX) / 2 * 5;
    if (rest_ms < range_ms) rest_ms = range_ms;
    return heard_ms(evaluation, reading_time, end, rest_ms) >= rest_ms;
}

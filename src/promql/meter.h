// What a meter's step counts, and whether that is in doubt. A *step* leads from one reading to the next that is not zero,
// or to the zero at which a recorded new meter begins, or through a downsampled bucket. The first of these rules that applies decides:
//
//   1. A recorded exchange counts only what its readings show.
//   2. A step beyond a declared limit counts nothing. A single wrong reading is passed over. But a rise that
//      goes on in the next or the previous step is use, as from a burst pipe.
//   3. Any other counts as the meter's falls are declared, or else as sk_counter_step takes them. A register wraps only
//      from near its top.
//
// Without a limit, a step that is far faster than its neighbours is doubted. It still counts, since a wallbox that starts
// to charge looks like an exchange. So is a fall that nobody has declared, unless the meter was watched as it restarted.
// A small fall that no rise makes up for is doubted at any speed (slip.h).
// Speed is not judged across guessed time. Nothing of this is stored, so a declaration also applies to the past.
#ifndef SK_PROMQL_METER_H
#define SK_PROMQL_METER_H

#include <math.h>

#include "promql/counter_move.h"
#include "promql/meter_terms.h"
#include "promql/neighbours.h"

// Longer steps are typical of readings taken by hand. Their use is never lost or put off without a note.
enum { SK_METER_LONG_STEP_MS = 6 * 3600 * 1000 };

typedef struct sk_meter_use {
    double amount;
    double scale; // the amount's scale across an exchange; 0 means the scale in force when it is counted
    sk_doubt doubt;
    bool is_unsettled; // a bucket has kept too little
} sk_meter_use;

typedef struct sk_meter_judge {
    const sk_meter_terms *terms;
    bool is_quiet; // nobody asks for doubts
    // A rise up to this counts as it is, unless it spans an exchange. The second is for steps among buckets.
    double usual[2];
    size_t doubts;
    int line, speed_line;
    sk_counter_use booked;
    sk_neighbours neighbours;
} sk_meter_judge;

// `terms` are borrowed. NULL: nothing is declared.
void sk_meter_judge_open(sk_meter_judge *judge, const sk_meter_terms *terms, bool is_quiet);
// Adds the step to `use`, whose first doubt stays. The cursor is at the step's end. Moves it, and may pause.
bool sk_meter_judge_step(sk_meter_judge *judge, sk_sample_cursor *cursor, const sk_counter_move *step,
                         sk_meter_use *use);

// Whether even a fall of a usual size needs sk_meter_judge_step.
static inline bool sk_meter_doubts_falls(const sk_meter_judge *judge)
{
    return !judge->is_quiet && judge->terms->falls != SK_FALLS_NET;
}

// The time of the first exchange after this one; INT64_MAX: there is none.
static inline int64_t sk_meter_next_exchange(const sk_meter_terms *terms, int64_t time)
{
    for (size_t i = 0; i < terms->exchange_count; i++) {
        if (terms->exchanges[i].time > time) return terms->exchanges[i].time;
    }
    return INT64_MAX;
}

// Whether the last exchange after the time `read`, and up to `time`, was for a meter that begins at zero.
bool sk_meter_begins_at_zero(const sk_meter_terms *terms, int64_t read, int64_t time);

// Whether zeros that fill this time are more than those of a meter that starts up. It is read at about this interval.
bool sk_meter_zeros_last(int64_t ms, int64_t interval_ms);

// What a bucket has booked beyond the difference of its readings. 0: all its steps were plain differences.
static inline double sk_bucket_surplus(const sk_rollup *bucket)
{
    double surplus = bucket->rise - (bucket->tail.value - bucket->head.value);
    return fabs(surplus) > (fabs(bucket->head.value) + fabs(bucket->tail.value)) * 0x1p-30 ? surplus : 0;
}

#endif

// A rollup summarises consecutive samples of one series. A sample is a rollup of one, a downsampled bucket is a rollup
// of many, and neighbouring rollups merge. So one piece of arithmetic serves raw and downsampled history.
//
// It is the same for every type of series, and depends on nothing but its samples. NaN counts only in `nans`.
//
// Invariants (sk_rollup_is_valid): first.time <= head.time <= tail.time <= last.time, where it has a head; it has a
// head if and only if it has a tail; pause_ms <= last.time - first.time.
#ifndef SK_PROMQL_ROLLUP_H
#define SK_PROMQL_ROLLUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// A source may hand out its own array of the same layout.
typedef struct __attribute__((may_alias)) sk_promql_sample {
    int64_t time; // milliseconds since 1970
    double value;
} sk_promql_sample;

// What a rollup can tell. The numbers are stored.
enum sk_rollup_field {
    SK_ROLLUP_COUNT = 1 << 0,
    SK_ROLLUP_SUM = 1 << 1,
    SK_ROLLUP_MEAN = 1 << 2, // sum / count, which may be known although neither of them is
    SK_ROLLUP_MIN = 1 << 3,
    SK_ROLLUP_MAX = 1 << 4,
    SK_ROLLUP_FIRST = 1 << 5,
    SK_ROLLUP_LAST = 1 << 6,
    SK_ROLLUP_AREA = 1 << 7,
    SK_ROLLUP_RISE = 1 << 8,     // with head and tail
    SK_ROLLUP_TIMES = 1 << 9,    // without it, first and last lie at the bucket's ends, and the pause is 0
    SK_ROLLUP_SAMPLES = 1 << 10, // each single sample, which no bucket keeps; only notes name it
};

// All zero: of no samples.
typedef struct sk_rollup {
    uint64_t count, nans;
    double sum, min, max;
    sk_promql_sample first, last; // of the numbers; if there is none, of the NaNs
    double area;                  // from first to last, with each value held until the next; in value * milliseconds
    int64_t pause_ms;             // the longest time between two of its samples
    sk_promql_sample head, tail;  // the first and the last sample that is not zero; with the value 0 if there is none
    double rise;                  // of a counter, from head to tail
    // Both are 0 in buckets of level 5: only sk_rollup_end_value begins a time without a value.
    int64_t unknown_ms; // between first and last, in which no value held. The area leaves it out
    int64_t ends_ms;    // for how long the last value held, if that ended within the bucket; else 0
    // Buckets that release 0.4.0 made kept only some aggregates. These are the fields that were not kept, and those
    // among them that hold an estimate. Who uses an estimate adds a note; the other missing fields mean nothing.
    uint16_t missing, estimated;
    bool rise_is_guess; // the rule for counters had to guess at one of its steps
} sk_rollup;

// What was used between two readings of a counter. It is a guess if they could well mean something else.
typedef struct sk_counter_use {
    double amount;
    bool is_guess;
} sk_counter_use;

// A positive reading that grows by no more than this factor has simply counted on.
enum { SK_COUNTER_GROWTH_MAX = 64 };

// What a step counts if nothing is declared (meter.h). Neither reading is zero; `over_zero` says that a zero was shown between them.
//
// - Between the very top of a register and its very bottom, in either direction, it has rolled over. That is a guess.
// - Any other fall by more than a tenth is a restart from zero. That is a guess unless the counter was seen near zero,
//   since a meter that runs backwards falls so too.
// - A smaller fall counts negatively, since ignoring falls would add up jitter without bound.
// - A rise by more than SK_COUNTER_GROWTH_MAX times counts, as a guess. Near zero means a fall by more than that factor,
//   so of the two steps around a wrong reading that is taken for a restart, one is a guess.
//
// Buckets store its results, so it is part of their format.
sk_counter_use sk_counter_step(double before, double after, bool over_zero);

// Zeros after a reading are skipped: meters show zero while they start, which would book their whole reading again.
// So a counter is followed from one reading that is not zero to the next. All zero: it has seen nothing yet.
typedef struct sk_counter_state {
    double reading; // the last that was not zero
    bool has_begun; // it has seen a sample, if only a zero
    bool is_zero;   // its last sample was
} sk_counter_state;

static inline bool sk_rollup_is_empty(const sk_rollup *rollup)
{
    return !rollup->count && !rollup->nans;
}

// Whether the bucket's first sample is a point of its own (cursor.h).
static inline bool sk_bucket_opens(const sk_rollup *bucket)
{
    return !(bucket->missing & SK_ROLLUP_TIMES) && bucket->first.time < bucket->last.time;
}

// Whether these fields were all kept or estimated.
static inline bool sk_rollup_has(const sk_rollup *rollup, unsigned fields)
{
    return !(rollup->missing & ~rollup->estimated & fields);
}

sk_rollup sk_rollup_of(sk_promql_sample sample);
// What is added follows what the rollup has. Either may be empty.
void sk_rollup_merge(sk_rollup *rollup, const sk_rollup *later);
// As merging the rollup of each sample in turn, but faster.
void sk_rollup_add(sk_rollup *rollup, const sk_promql_sample *samples, size_t count);
// The last value holds only until this time of its bucket. An earlier end stays.
void sk_rollup_end_value(sk_rollup *rollup, int64_t time);

static inline bool sk_rollup_is_valid(const sk_rollup *rollup)
{
    const sk_promql_sample *first = &rollup->first, *last = &rollup->last;
    if (first->time < 0 || first->time > last->time || (rollup->estimated & ~rollup->missing)) return false;
    if (rollup->pause_ms < 0 || rollup->pause_ms > last->time - first->time) return false;
    if (rollup->head.value == 0 || rollup->tail.value == 0) return rollup->head.value == rollup->tail.value;
    return first->time <= rollup->head.time && rollup->head.time <= rollup->tail.time &&
           rollup->tail.time <= last->time;
}

#endif

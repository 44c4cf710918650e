// What a query reads series through. One search is under way at a time, and one series is open at a time.
#ifndef SK_PROMQL_SOURCE_H
#define SK_PROMQL_SOURCE_H

#include "base/bytes.h"
#include "promql/meter_terms.h"
#include "promql/reception.h"

// Every series that a search is after has this label, with one of these values. They differ, and none is empty.
// A selector with __state__ always has a guide for that, which has no values if any may match.
typedef struct sk_promql_guide {
    sk_slice name;
    const sk_slice *values;
    size_t count;
} sk_promql_guide;

typedef struct sk_promql_stored {
    sk_slice key; // valid until the query is closed
    uint32_t store;
    uint32_t unit;       // the same for series whose values have the same unit; 0: not known
    int64_t lookback_ms; // for how long its newest sample counts, unless the request says that
    int64_t hold_ms;     // as it is declared (pace.h)
    int64_t lag_ms;      // of its clock. Each of its windows ends so much earlier, as with `offset`
    int64_t skipped_ms;  // each of its windows begins so much earlier, and `rate` does not count that time
    int64_t read_from;   // the source's own: earlier samples are left out
    int64_t counts_from; // likewise; see sk_promql_source
    int64_t lasts_from;  // likewise: the sample at this time holds, whatever has followed it, until any `read_from`
    uint32_t every_ms;   // unless it is 0, sum_over_time counts a reading this often for as long as a value holds
    uint16_t unused;     // when it is opened: fields of its buckets (enum sk_rollup_field) that may be left as NaN
    uint8_t word;        // the source's own: 0, or which word of a state this series stands for

    // These are bits, since a query keeps this record for each of its series.
    bool shows_unread : 1;  // the source's own: a reading that is no number ends its value, even in a rule
    bool for_sensors : 1;   // its space has chosen sensors' arithmetic (walk.h)
    bool holds_on : 1;      // with that, it keeps its value while it has shown no pace (pace.h)
    bool has_range : 1;     // it has a valid range. A reading outside it is left out,
    bool marks_invalid : 1; // or is NaN, if this is set when it is opened
    bool is_counter : 1;    // as it is declared
    bool is_carried : 1;    // its hold `change` is only supposed, so its silence says nothing of a flow
    bool
        counts_steps : 1; // when it is opened: it gives readings without offset and scale; the reader scales their steps
} sk_promql_stored;

// Lets each value hold until the next sample, whatever is declared.
static inline void sk_promql_stored_carry(sk_promql_stored *stored)
{
    stored->is_carried |= stored->hold_ms != SK_HOLD_CHANGE;
    stored->hold_ms = SK_HOLD_CHANGE;
}

typedef struct sk_promql_found {
    sk_slice labels; // see labels.h; valid until the next call. Empty: this candidate is to be passed over
    int64_t newest;  // no sample is later
    sk_promql_stored stored;
    sk_slice original; // if it is the copy of another series of this source: the labels of that. Valid like `labels`
} sk_promql_found;

// What can be read of the open series: itself, and level 5's record of its device, which is 0 while that was lost.
enum sk_promql_track { SK_TRACK_VALUES, SK_TRACK_PRESENCE, SK_TRACKS };

// Consecutive *pieces*, valid until the next read of their track. They are samples, or downsampled buckets where the
// samples have gone. Pieces never overlap, and no bucket is empty.
typedef struct sk_promql_block {
    const sk_promql_sample *samples;
    size_t count;
    const sk_rollup *buckets; // in place of `samples`
    int64_t bucket_ms;
} sk_promql_block;

enum sk_promql_read { SK_PROMQL_READ, SK_PROMQL_READ_LATER, SK_PROMQL_READ_FAILED };

// A period in which a series is known to be wrong, without `end`. `why` is among the fields of a GUESS (notes.h).
typedef struct sk_promql_flaw {
    unsigned why;
    int64_t from, end;
} sk_promql_flaw;

// `work` is counted in samples: what else takes as long as decoding one counts as one.
typedef struct sk_promql_source sk_promql_source;
struct sk_promql_source {
    // May be NULL. It is told of each label that the query names (named.h), when the query is opened.
    void (*name)(sk_promql_source *source, sk_slice label);
    // May be NULL. It is told for which selector the next search is, by that one's address in the parsed query.
    void (*choose)(sk_promql_source *source, const void *selector);
    // May be NULL. Whether this selector or subquery, likewise by its address, gives 0 for an empty window.
    bool (*counts_zero)(sk_promql_source *source, const void *window);
    // The guides may be ignored. They stay valid until the search has ended.
    void (*search)(sk_promql_source *source, const sk_promql_guide *guides, size_t count);
    bool (*next)(sk_promql_source *source, sk_promql_found *out, uint64_t *work); // false: there are no more
    bool (*open)(sk_promql_source *source, const sk_promql_stored *series);       // true: it has SK_TRACK_PRESENCE
    // The block with the first piece that ends at or after `time` (`back`: the last that begins at or before it), which
    // is empty if there is none. LATER: the same is asked again when the query goes on. FAILED: `why` has gained a
    // sentence, and other times can still be read.
    enum sk_promql_read (*read)(sk_promql_source *source, enum sk_promql_track track, int64_t time, bool back,
                                sk_promql_block *out, uint64_t *work, sk_buffer *why);
    // Of the open series, from that time on. `scale` is that of its steps meanwhile.
    sk_reception (*reception)(sk_promql_source *source, int64_t time, double *scale);
    bool (*is_time_guessed)(sk_promql_source *source, int64_t from, int64_t end); // by the site, for any of that time
    // May be NULL. The first later time at which the open series gets another meter, scale or offset; else INT64_MAX.
    int64_t (*next_jump)(sk_promql_source *source, int64_t time);
    // Opening a series may set these.
    const sk_meter_terms *meter; // if it `counts_steps`
    int64_t kept_from;           // what it had before this time has expired; 0: nothing has
    int64_t began;               // its samples from then until its first have been lost; 0: none have
    int64_t relabelled;          // its samples before this time were written in another unit; 0: none were
    int64_t two_way_until;       // before this time it has also counted what was fed in; 0: it has not
    int64_t counts_from;         // of a meter's step across this time, only the later share counts; 0: all does
    const sk_promql_flaw *flaws;
    size_t flaw_count;
    int64_t now_ms;   // no total covers a later time; 0: not known
    bool for_sensors; // some of its series are. This decides for subqueries, which belong to no space
};

#endif

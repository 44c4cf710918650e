// A source for PromQL queries whose samples are calculated, and a way to run a query to its end.
//
// Series N is x{n="N",odd="0|1",le="N"} for N below half of them, else y. Sample I lies at I * interval_ms + N.
#ifndef SK_TEST_SUPPORT_PROMQL_SERIES_H
#define SK_TEST_SUPPORT_PROMQL_SERIES_H

#include <math.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/hash.h"
#include "promql/labels.h"
#include "promql/number.h"
#include "promql/promql.h"

typedef struct made_series {
    sk_promql_source base; // first
    size_t count;
    int64_t samples, interval_ms, block_size;
    bool hesitates; // it says "later" before each block
    int64_t sealed; // so many blocks are each one bucket; those of odd series have no times
    int64_t hold_ms;

    size_t next, open;
    bool asked;
    uint64_t reads;
    char labels[96];
    sk_promql_sample block[256];
    sk_rollup bucket;
} made_series;

static inline double made_value(size_t series, int64_t index)
{
    return (double)(sk_hash_mix(series, (uint64_t)index) % 100000) / 8 - 1000;
}

static inline void made_search(sk_promql_source *source, const sk_promql_guide *guides, size_t count)
{
    ((made_series *)source)->next = 0;
}

static inline bool made_next(sk_promql_source *source, sk_promql_found *out, uint64_t *work)
{
    made_series *self = (made_series *)source;
    size_t half = (self->count + 1) / 2, number = self->next % half;
    if (self->next == self->count) return false;
    size_t size = (size_t)snprintf(self->labels, sizeof self->labels, "__name__|%c|le|%zu|n|%zu|odd|%zu|",
                                   self->next < half ? 'x' : 'y', number, number, number % 2);
    for (char *at = self->labels; (at = strchr(at, '|'));) *at++ = 0;
    *out = (sk_promql_found){sk_slice_make(self->labels, size), INT64_MAX,
                             .stored = {.store = (uint32_t)self->next++,
                                        .lookback_ms = SK_PROMQL_LOOKBACK_MS,
                                        .hold_ms = self->hold_ms,
                                        .for_sensors = source->for_sensors}};
    *work += 32;
    return true;
}

static inline bool made_open(sk_promql_source *source, const sk_promql_stored *series)
{
    ((made_series *)source)->open = series->store;
    return false;
}

static inline void made_seal(made_series *self, sk_promql_block *block)
{
    self->bucket = (sk_rollup){0};
    sk_rollup_add(&self->bucket, block->samples, block->count);
    if (self->open % 2) self->bucket.missing = SK_ROLLUP_TIMES | SK_ROLLUP_COUNT | SK_ROLLUP_MIN;
    *block = (sk_promql_block){.count = 1, .buckets = &self->bucket, .bucket_ms = self->block_size * self->interval_ms};
}

static inline enum sk_promql_read made_read(sk_promql_source *source, enum sk_promql_track track, int64_t time,
                                            bool back, sk_promql_block *out, uint64_t *work, sk_buffer *why)
{
    made_series *self = (made_series *)source;
    memset(self->block, 0xff, sizeof self->block);
    if (self->hesitates && (self->asked = !self->asked)) return SK_PROMQL_READ_LATER;
    int64_t since = time - (int64_t)self->open;
    int64_t index = since < 0 ? -back : (since + (back ? 0 : self->interval_ms - 1)) / self->interval_ms;
    if (back && index >= self->samples) index = self->samples - 1;
    *out = (sk_promql_block){.samples = self->block};
    for (int64_t i = index - index % self->block_size;
         index >= 0 && index < self->samples && i < self->samples && (int64_t)out->count < self->block_size; i++)
        self->block[out->count++] =
            (sk_promql_sample){i * self->interval_ms + (int64_t)self->open, made_value(self->open, i)};
    if (out->count && index / self->block_size < self->sealed) made_seal(self, out);
    self->reads++;
    *work += 32 + out->count;
    return SK_PROMQL_READ;
}

static inline sk_reception made_reception(sk_promql_source *source, int64_t time, double *scale)
{
    return sk_reception_clear();
}

static inline made_series made_series_of(size_t count, int64_t samples, int64_t interval_ms)
{
    return (made_series){.base = {.search = made_search,
                                  .next = made_next,
                                  .open = made_open,
                                  .read = made_read,
                                  .reception = made_reception},
                         .count = count,
                         .samples = samples,
                         .interval_ms = interval_ms,
                         .block_size = 256};
}

typedef struct query_outcome {
    enum sk_promql_state state; // ENDED, FAILED also for a wrong text, or PAUSED if it was given up
    size_t memory_max, points;
    uint64_t work, slice_max;
    double last;
} query_outcome;

// Appends the result as text to `out`, or why it has failed.
static inline query_outcome run_query(const sk_promql_request *request, made_series *source, uint64_t slice,
                                      uint64_t work_max, sk_buffer *out)
{
    query_outcome outcome = {.state = SK_PROMQL_FAILED};
    sk_promql_query *query = sk_promql_open(request, &source->base, out);
    char number[SK_PROMQL_NUMBER_SIZE];
    for (bool more = query != NULL; more;) {
        sk_promql_piece piece;
        uint64_t before = outcome.work;
        outcome.state = sk_promql_next(query, &outcome.work, before + slice, &piece);
        if (outcome.work - before > outcome.slice_max) outcome.slice_max = outcome.work - before;
        if (sk_promql_memory(query) > outcome.memory_max) outcome.memory_max = sk_promql_memory(query);
        more = outcome.state != SK_PROMQL_ENDED && outcome.state != SK_PROMQL_FAILED;
        if (more && outcome.work > work_max) outcome.state = SK_PROMQL_PAUSED, more = false;
        if (outcome.state == SK_PROMQL_FAILED) sk_buffer_append_slice(out, sk_promql_failure(query));
        if (outcome.state != SK_PROMQL_PIECE) continue;
        if (piece.begins && piece.count) sk_label_set_spell(out, piece.text);
        if (!piece.count) sk_buffer_append_slice(out, piece.text);
        for (size_t i = 0; i < piece.count; i++, outcome.points++) {
            outcome.last = piece.samples[i].value;
            sk_buffer_printf(out, " %.*s", (int)sk_promql_format(number, outcome.last, true), number);
        }
    }
    if (query) sk_promql_close(query);
    return outcome;
}

#endif

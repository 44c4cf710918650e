// A reply of UPLINK NEXT as a list of records, and their forms as JSON. Samples are in the order of time, over all series.
#ifndef SK_CONNECTORS_UPLINK_BATCH_H
#define SK_CONNECTORS_UPLINK_BATCH_H

#include "base/arena.h"
#include "resp/resp.h"

typedef struct sk_uplink_record {
    sk_slice key;                 // with its space's prefix
    const sk_resp_value *fields;  // names and values: an entry's fields, or a series' labels
    const sk_resp_value *meaning; // a series', as a map; empty unless WITH DESCRIPTIONS has given it
    sk_slice text;                // an entry's ID, or a sample's value
    int64_t time_ms;              // of a sample
    double value;
    size_t series;       // a sample's: the same for all samples of one series, and below the batch's `series_count`
    const char *id;      // the same whenever the record is sent; printable ASCII
    uint64_t hash;       // of the id and the fields
    bool confirmed;      // the receiver has it
    bool looked_up;      // the receiver was asked whether it has it from an earlier attempt
    const char *refusal; // NULL, or why the receiver will never take it
} sk_uplink_record;

static inline bool sk_uplink_record_settled(const sk_uplink_record *record)
{
    return record->confirmed || record->refusal;
}

// Whether another site has sent the series to this one.
static inline bool sk_uplink_means_copy(const sk_resp_value *meaning)
{
    return sk_resp_field(meaning, "copy")->integer;
}

// It borrows from the reply.
typedef struct sk_uplink_batch {
    const char *site; // NULL, or the label `site` for this site's own series. Reading keeps it
    bool series;
    sk_slice cursor;
    sk_slice prefix; // of its space, which the keys in a meaning lack
    sk_uplink_record *records;
    size_t count, series_count;
    uint64_t epoch;
    sk_arena arena;
} sk_uplink_batch;

// `name`: as it was asked for. Replaces what the batch had. False: the reply has another form.
bool sk_uplink_batch_read(sk_uplink_batch *batch, const char *name, const sk_resp_value *reply);
// Takes over what became of those records that `earlier` had too. That one's reply may be gone; its order is spoilt.
void sk_uplink_batch_resume(sk_uplink_batch *batch, sk_uplink_batch *earlier);
size_t sk_uplink_batch_settled(const sk_uplink_batch *batch); // how many records are, from the first on
void sk_uplink_batch_deinit(sk_uplink_batch *batch);
const char *sk_uplink_batch_keep(sk_uplink_batch *batch,
                                 sk_slice text); // a terminated copy that lasts as the batch does
// The arguments of the request that acknowledges it; they last as the batch does.
const sk_slice *sk_uplink_batch_ack(sk_uplink_batch *batch, const char *name, size_t *argc);

void sk_uplink_record_json(const sk_uplink_record *record, bool series, sk_buffer *out);

#endif

#include "connectors/uplink/pace.h"

#include "base/numbers.h"

enum {
    BURST = 8, // after a quiet time, so many go at once
    // What is held makes the cursor long, and takes room in a stream that is to be trimmed.
    HELD_RECORDS_MAX = 1000,
    HELD_BYTES_MAX = 128 * 1024,
};

static const sk_ns interval = 5 * SK_S;

sk_ns sk_ack_pace_wait(const sk_ack_pace *pace, sk_ns now)
{
    return sk_minus(pace->paid_until, now + (BURST - 1) * interval);
}

void sk_ack_pace_spend(sk_ack_pace *pace, sk_ns now)
{
    if (!sk_ack_pace_wait(pace, now)) pace->paid_until = (pace->paid_until > now ? pace->paid_until : now) + interval;
}

void sk_held_records_add(sk_held_records *held, const sk_uplink_batch *batch)
{
    held->count += batch->count;
    sk_buffer_set(&held->cursor, batch->cursor);
    for (const sk_uplink_record *record = batch->records; record < batch->records + batch->count; record++) {
        held->has_refusal |= record->refusal != NULL;
        for (size_t i = 0; i < record->fields->count; i++) held->bytes += record->fields->items[i].text.size;
    }
}

bool sk_ack_is_worth_a_sync(const sk_held_records *held)
{
    return held->has_refusal || held->count >= HELD_RECORDS_MAX || held->bytes >= HELD_BYTES_MAX;
}

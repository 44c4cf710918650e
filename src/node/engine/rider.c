#include "node/engine/rider.h"

static const sk_ns patience = 300 * SK_S;

uint64_t sk_rider_append(sk_rider *rider, sk_wal *wal, sk_ns now)
{
    sk_record record = {.kind = SK_RECORD_STATE, .payload = sk_buffer_slice(&rider->state)};
    uint64_t sequence = sk_wal_append(wal, rider->space, &record);
    sk_buffer_clear(&rider->state);
    rider->appended_at = now;
    return sequence;
}

void sk_rider_offer(sk_rider *rider, sk_wal *wal, sk_ns now)
{
    if (!rider->state.size || sk_wal_is_behind(wal)) return;
    if (sk_wal_has_spare_room(wal, rider->state.size) || now >= rider->appended_at + patience)
        (void)sk_rider_append(rider, wal, now);
}

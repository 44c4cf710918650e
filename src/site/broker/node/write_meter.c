#include "site/broker/node/write_meter.h"

#include "base/assert.h"

// Writes a second in this period.
static uint32_t rate_of(const sk_write_meter *meter, uint32_t share)
{
    bool is_slowed = sk_write_meter_is_over(meter) && meter->periods < SK_WRITE_PERIODS + SK_WRITE_SLOWED_PERIODS;
    return is_slowed ? (share + 9) / 10 : share;
}

static void end_period(sk_write_meter *meter, uint32_t share, sk_ns now)
{
    uint64_t allowed = (uint64_t)rate_of(meter, share) * ((now - meter->began) / SK_MS) / 1000;
    bool was_over = sk_write_meter_is_over(meter);
    if (meter->count <= (was_over ? allowed / 2 : allowed)) meter->periods = 0;
    else if (++meter->periods > SK_WRITE_PERIODS + SK_WRITE_SLOWED_PERIODS) meter->periods = SK_WRITE_PERIODS;
    meter->count = 0;
}

void sk_write_meter_count(sk_write_meter *meter, uint32_t share, sk_ns now)
{
    SK_ASSERT(share && now >= meter->last);
    if (meter->count && now == meter->last) return;
    if (meter->count && now >= meter->began + SK_WRITE_PERIOD) end_period(meter, share, now);
    if (!meter->count++) meter->began = now;
    meter->last = now;
}

sk_ns sk_write_meter_delay(const sk_write_meter *meter, uint32_t share, sk_ns now)
{
    SK_ASSERT(share);
    sk_ns next = meter->last + SK_S / rate_of(meter, share);
    return sk_write_meter_is_over(meter) && now != meter->last && now < next ? next - now : 0;
}

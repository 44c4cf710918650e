#include "site/rules/state/steadiness.h"

#include <stdbool.h>
#include "base/numbers.h"

enum {
    SPAN_MIN_MS = 200,
    LONG_SPAN_MS = 60 * 1000,
    DRIFT_MAX_MS = 15 * 1000, // without this bound, any two writes hours apart would agree
};

uint64_t sk_writes_drift_ms(sk_device_write earlier, sk_device_write later)
{
    uint64_t span_ms = later.came_at - earlier.came_at, moved_ms = later.time - earlier.time;
    return moved_ms > span_ms ? moved_ms - span_ms : span_ms - moved_ms;
}

// Whether the two writes keep pace to one part in `parts`.
static bool agree(sk_device_write earlier, sk_device_write later, uint64_t parts)
{
    if (later.time <= earlier.time || later.came_at < earlier.came_at + SPAN_MIN_MS) return false;
    return sk_writes_drift_ms(earlier, later) <= sk_min(DRIFT_MAX_MS, (later.came_at - earlier.came_at) / parts);
}

// Among many corrections, some two agree closely by chance. So the write or batch before must have agreed too.
static bool is_long_steady(const sk_old_writes *old, sk_device_write recent, sk_device_write write)
{
    if (write.came_at < old->first.came_at + LONG_SPAN_MS) return false;
    if (recent.came_at == old->first.came_at) return agree(old->first, write, 300);
    return old->agreed_at && recent.came_at < old->agreed_at + SK_BATCH_GAP_MS && agree(old->first, write, 60);
}

enum sk_steadiness sk_steadiness_of(sk_old_writes *old, sk_device_write recent, sk_device_write write)
{
    if (!old->first.came_at || write.time < old->first.time) {
        *old = (sk_old_writes){write, 0};
        return SK_UNSTEADY;
    }
    enum sk_steadiness steadiness = SK_STEADY;
    if (agree(old->first, write, 10)) {
        if (is_long_steady(old, recent, write)) steadiness = SK_LONG_STEADY;
    } else if (recent.came_at >= old->first.came_at && agree(recent, write, 10)) {
        *old = (sk_old_writes){recent, 0}; // the first was a correction, or had waited in a queue
    } else {
        steadiness = SK_UNSTEADY;
        if (write.came_at >= recent.came_at + SK_BATCH_GAP_MS && sk_writes_drift_ms(old->first, write) > DRIFT_MAX_MS)
            *old = (sk_old_writes){write, 0};
    }
    if (agree(old->first, write, 60)) old->agreed_at = write.came_at;
    return steadiness;
}

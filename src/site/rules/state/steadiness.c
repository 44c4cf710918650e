#include "site/rules/state/steadiness.h"

enum {
    SPAN_MIN_MS = 200,
    LONG_SPAN_MS = 60 * 1000,
    DRIFT_MAX_MS = 30 * 1000, // or after days any two writes would agree
};

static enum sk_steadiness compare(sk_device_write earlier, sk_device_write write)
{
    if (write.time <= earlier.time || write.came_at < earlier.came_at + SPAN_MIN_MS) return SK_UNSTEADY;
    uint64_t span_ms = write.came_at - earlier.came_at, moved_ms = write.time - earlier.time;
    uint64_t drift_ms = moved_ms > span_ms ? moved_ms - span_ms : span_ms - moved_ms;
    if (drift_ms > DRIFT_MAX_MS || drift_ms > span_ms / 10) return SK_UNSTEADY;
    return span_ms >= LONG_SPAN_MS && drift_ms <= span_ms / 60 ? SK_LONG_STEADY : SK_STEADY;
}

enum sk_steadiness sk_steadiness_of(sk_device_write *first, sk_device_write recent, sk_device_write write)
{
    if (!first->came_at || write.time < first->time) {
        *first = write;
        return SK_UNSTEADY;
    }
    enum sk_steadiness by_first = compare(*first, write);
    enum sk_steadiness by_recent = recent.came_at >= first->came_at ? compare(recent, write) : SK_UNSTEADY;
    // The first may have been a correction, or have waited in a queue.
    if (by_first == SK_UNSTEADY && by_recent != SK_UNSTEADY) *first = recent;
    return by_first > by_recent ? by_first : by_recent;
}

// An *old* write lies behind its series' newest sample. It is a correction, part of an upload, or a present reading by a
// clock that was set back. The first two may keep pace by chance, but only a clock stays behind by the same time, and
// only then does no write come in order. So old writes are compared with the first of them, until one comes in
// order or is far off.
// All of this decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_STEADINESS_H
#define SK_SITE_RULES_STATE_STEADINESS_H

#include <stdint.h>

// `came_at` is by the space's clock, and 0 if there is no such write.
typedef struct sk_device_write {
    uint64_t time, came_at;
} sk_device_write;

enum { SK_BATCH_GAP_MS = 3000 }; // the longest pause between the requests of one batch

// By how much the interval between two writes' times differs from that between their arrivals.
uint64_t sk_writes_drift_ms(sk_device_write earlier, sk_device_write later);

// The caller zeroes it at each write in order.
typedef struct sk_old_writes {
    sk_device_write first;
    uint64_t agreed_at; // when an old write last agreed with the first to a sixtieth; 0: none has
} sk_old_writes;

enum sk_steadiness {
    SK_UNSTEADY,
    SK_STEADY,      // its time has advanced as ours has, to a tenth
    SK_LONG_STEADY, // for at least a minute: three writes to a sixtieth, or the only two to a three-hundredth
};

// Judges how steady an old write is. `recent` is the write before it.
enum sk_steadiness sk_steadiness_of(sk_old_writes *old, sk_device_write recent, sk_device_write write);

#endif

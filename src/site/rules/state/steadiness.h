// An *old* write lies behind its series' newest sample. It is a correction, part of an upload, or a present reading by a
// clock that was set back. The first two may keep pace by chance, but only a clock stays behind by the same time, and
// only then does no write come in order. So the old writes since the last such write are compared with their first.
// All of this decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_STEADINESS_H
#define SK_SITE_RULES_STATE_STEADINESS_H

#include <stdint.h>

// `came_at` is by the space's clock, and 0 if there is no such write.
typedef struct sk_device_write {
    uint64_t time, came_at;
} sk_device_write;

enum sk_steadiness {
    SK_UNSTEADY,
    SK_STEADY,      // its time has advanced as ours has, to a tenth
    SK_LONG_STEADY, // to a sixtieth, and for at least a minute
};

// Of an old write. `recent` is the write before it. It keeps `first`, which the caller zeroes at each write in order.
enum sk_steadiness sk_steadiness_of(sk_device_write *first, sk_device_write recent, sk_device_write write);

#endif

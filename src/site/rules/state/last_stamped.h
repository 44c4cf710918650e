// Under a guess, a reading that brings its own time may land after one that the site has stamped, and still be older: it
// may be from a buffer of the outage. The *last stamped* reading was live when it came, so a cut-out holds for as long
// as it would by that. Its rule is blind meanwhile, since the series may never be written again. Nothing else is held
// back, since the later arrival is more likely the newer reading.
//
// This ends with the next stamp, when the device's clock keeps pace, or when the confirmation shows the stamped reading to
// be the older one. Otherwise it outlasts the guess, until the series has a later sample.
// All of this decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_LAST_STAMPED_H
#define SK_SITE_RULES_STATE_LAST_STAMPED_H

#include "redis/keyspace/outage.h"
#include "site/rules/state/device_clock.h"

// Zeroed: the series has no such stamp.
typedef struct sk_last_stamped {
    uint64_t time;            // of the stamped reading
    uint64_t newest;          // the time of the series' newest sample, at the last write
    sk_device_write freshest; // of the writes since the stamp, the one whose time was furthest ahead of its arrival
} sk_last_stamped;

// For each write under a guess. The device's clock had heard of the samples up to `heard` before it, and has now of this.
void sk_last_stamped_hear(sk_last_stamped *stamped, const sk_keyspace *keyspace, const sk_series_event *event,
                          uint64_t heard, const sk_device_clock *clock);
// True: the confirmation has shown the stamped reading to be the older, so an end that was held back is due.
bool sk_last_stamped_follow_outage(sk_last_stamped *stamped, const sk_outage *outage);

// The time of the stamped reading, if samples that may be older lie after it. Otherwise 0.
static inline uint64_t sk_last_stamped_time(const sk_last_stamped *stamped, uint64_t newest)
{
    return stamped->freshest.came_at && stamped->newest == newest ? stamped->time : 0;
}

enum { SK_LAST_STAMPED_SIZE_MAX = 4 * SK_VARINT_SIZE_MAX };
uint8_t *sk_last_stamped_put(uint8_t *at, const sk_last_stamped *stamped);
sk_last_stamped sk_last_stamped_read(sk_reader *reader);

#endif

// A series' *lag* is the time from a reading to its arrival. It tells whether a backlog is over, which a pause does not:
// a logger may send its buffer in pieces. All of this decides outcomes, from level 6 on.
//
// A lag is *usual* if it is none, if a write has had it and so has the last one before a pause, or if the series has come
// back to it and gained no interval on it in four. That is a slow clock, a slow route, or under a guess any clock.
// A series whose lag is more than an interval from the usual one *owes* readings.
// It does so until it catches up, or has been quiet for longer than an upload pauses.
#ifndef SK_SITE_RULES_STATE_LAG_H
#define SK_SITE_RULES_STATE_LAG_H

#include "redis/keyspace/outage.h"
#include "site/rules/state/steadiness.h"
#include "site/series/state/events.h"
#include "wire/codec.h"

enum { SK_UPLOAD_PAUSE_MS = 10 * 60 * 1000 }; // the longest between two writes of an upload

// Zeroed: the series' readings come in time. Such a reading changes nothing here, but is later than `last`.
typedef struct sk_series_lag {
    sk_device_write last;     // the last write in order
    sk_device_write paused;   // the last one before a pause
    sk_device_write usual;    // one that had the usual lag
    sk_device_write freshest; // a recent one with the least lag, to within an interval
    uint64_t slack_ms;        // the series' interval if it owes readings, and otherwise 0
} sk_series_lag;

// Whether a write can change the lag. The site's own stamps cannot, since its gateways pass a backlog on by themselves (delay.h).
bool sk_lag_may_change(const sk_keyspace *keyspace, const sk_series_event *event);
void sk_lag_hear(sk_series_lag *lag, const sk_keyspace *keyspace, const sk_series_event *event);
void sk_lag_follow_outage(sk_series_lag *lag, const sk_outage *outage, uint64_t clock_ms);

enum { SK_LAG_SIZE_MAX = 9 * SK_VARINT_SIZE_MAX };
uint8_t *sk_lag_put(uint8_t *at, const sk_series_lag *lag);
sk_series_lag sk_lag_read(sk_reader *reader);

#endif

// What time it is by the clock of a series' device, while the site's own time is a guess (redis/keyspace/site_time.h).
// A sample's time then says nothing of its age, since the guess resumes just where a logger's buffer begins. Only the
// moments at which writes arrive do. All of this decides outcomes, from level 6 on.
//
//   C1  A write that keeps pace with the one before is a present reading, and sets the clock's *offset* from the guess.
//       So is one that agrees with a known offset. Old writes set the clock back only if they are steady (steadiness.h),
//       and are doubted until they have long been so. The same goes for the write that follows them.
//   C2  Other writes form a *burst*. When no more follow, the burst *settles*, which needs no entry: its latest sample is
//       taken for the present. Meanwhile, unless its samples are behind a known clock, the series is stale (stale.h).
//   C3  A burst of old samples changes nothing, unless a clock may have been set to the date of the site's machines.
//   C4  What may as well be a stray, an old sample or a forecast is *doubted* until the next present reading. It raises
//       alarms and trips cut-outs, but the series is stale, so it starts nothing. A lone one ends no alarm either.
//   C5  A series that has begun the guess with a forecast is read by the guess, also after a renewal of several samples.
//   C6  Until a clock is known, a burst that ends well behind the guess may be as old as the outage, and is doubted too.
#ifndef SK_SITE_RULES_STATE_DEVICE_CLOCK_H
#define SK_SITE_RULES_STATE_DEVICE_CLOCK_H

#include "site/rules/state/steadiness.h"
#include "site/series/state/events.h"
#include "wire/codec.h"

enum {
    SK_RULE_NEAR_MS = 5000,           // times this close are of one clock
    SK_RULE_PACE_MS = 200,            // writes that are closer show no pace
    SK_RULE_AHEAD_MS = 5 * 60 * 1000, // a reading that is less far ahead has its turn before a warning would help
};

// `written` is the time of an earlier write's sample, and `passed_ms` how long ago that came.
bool sk_rule_keeps_pace(uint64_t written, uint64_t time, uint64_t passed_ms);

// The numbers are stored.
enum {
    SK_DEVICE_CLOCK_KNOWN = 1,
    SK_DEVICE_CLOCK_PACED = 2,    // writes that keep pace have shown the offset (C1)
    SK_DEVICE_CLOCK_DOUBTED = 4,  // the present reading is doubted (C4)
    SK_DEVICE_CLOCK_LONE = 8,     // the doubted reading ends no alarm (C4)
    SK_DEVICE_CLOCK_SETTLED = 16, // a burst has given the present, and no write has come since
    SK_DEVICE_CLOCK_FORECAST = 32,
    SK_DEVICE_CLOCK_HOLDS = 64, // the series has a hold, as a forecast must
};

// Zeroed: no write has been heard, and the series goes by the site's time. Times that end in `_at` are by the space's clock.
typedef struct sk_device_clock {
    uint64_t flags;
    int64_t offset_ms;
    int64_t undoubted_ms; // the last offset that was not doubted
    uint64_t present;     // the time of the last present reading
    uint64_t newest;      // the time of the series' newest sample, at the last write
    uint64_t interval_ms; // between the last two writes that kept pace
    sk_device_write recent;
    sk_old_writes old;

    uint64_t settles_at; // 0: there is no burst
    uint64_t burst_size;
    sk_device_write latest; // the burst's latest sample
    int64_t latest_ms;      // that sample's offset
} sk_device_clock;

// A write that brings its own times. The clock has been advanced to `clock_ms`.
void sk_device_clock_hear(sk_device_clock *clock, const sk_series_event *event, uint64_t clock_ms);
void sk_device_clock_advance(sk_device_clock *clock, uint64_t clock_ms);
void sk_device_clock_restart(sk_device_clock *clock); // another outage has begun another guess
bool sk_device_clock_is_stale(const sk_device_clock *clock);
// The time of a present reading that outranks the newest sample, though outranked.h may have no mark for that. 0: none does.
uint64_t sk_device_clock_outranking(const sk_device_clock *clock);

static inline uint64_t sk_device_clock_lead(const sk_device_clock *clock)
{
    return clock->offset_ms > 0 ? (uint64_t)clock->offset_ms : 0;
}

static inline uint64_t sk_device_clock_now(const sk_device_clock *clock, uint64_t wall_ms)
{
    return (int64_t)wall_ms + clock->offset_ms > 0 ? wall_ms + (uint64_t)clock->offset_ms : 0;
}

// Whether a sample with this time may be an old one of a burst that has yet to settle.
static inline bool sk_device_clock_awaits_later(const sk_device_clock *clock, uint64_t time)
{
    return clock->settles_at && clock->latest.time > time + SK_RULE_NEAR_MS;
}

static inline bool sk_device_clock_ends_nothing(const sk_device_clock *clock)
{
    return clock->flags & SK_DEVICE_CLOCK_LONE;
}

enum { SK_DEVICE_CLOCK_SIZE_MAX = 16 * SK_VARINT_SIZE_MAX };
uint8_t *sk_device_clock_put(uint8_t *at, const sk_device_clock *clock);
sk_device_clock sk_device_clock_read(sk_reader *reader);

#endif

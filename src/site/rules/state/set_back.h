// A device's clock that is set back puts its readings behind the series' newest sample, where no time shows which came
// last. A plain rule sees them arrive (arrivals.h), but a query reads only what is stored. So from level 6 on such a
// series has a row, until a write is no longer old. Both kinds of rule ask steadiness.h whether it is a clock.
// Once it is, its writes count as old for as long as they stay steady, also beyond the newest sample.
//
//     ----x----x----x-------------o----o----o---->    x by the clock that was set back, o from before that
//                present                 newest
#ifndef SK_SITE_RULES_STATE_SET_BACK_H
#define SK_SITE_RULES_STATE_SET_BACK_H

#include "site/rules/state/steadiness.h"
#include "site/series/state/events.h"

// Zeroed: the series' last write was not old.
typedef struct sk_set_back {
    sk_device_write last;   // its last write
    sk_device_write recent; // the first of that one's batch
    sk_old_writes old;
    uint64_t unmixed_ms; // from this time up to the last write, no other samples lie among those of the old writes

    // The rest is zeroed until the writes have been steady.
    uint64_t present;    // the time of the last reading by that clock
    uint64_t lag_ms;     // how far that was behind the site's time
    bool is_long_steady; // they may end an alarm, and start a device
    bool may_release;    // and they may release a cut-out
} sk_set_back;

void sk_set_back_note(sk_keyspace *keyspace, const sk_series_event *event);             // it decides outcomes
sk_set_back sk_set_back_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest); // of the series

#endif

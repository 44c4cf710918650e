// Decides which outages a leader enters in its space's log (redis/keyspace/site_time.h). It compares the space's state with
// what the clocks say, so a new leader goes on where the old one was. The default space decides, and the others copy it
// (other_times.h).
//
// An outage's entry changes the time of all later ones. So the leader *pauses*: it orders nothing else until it has applied
// its whole log, and that entry too. After an outage of all nodes that is its first act, so that no order is delivered and
// no reading stamped before the site knows what has happened.
#ifndef SK_NODE_SPACE_TIMEKEEPER_H
#define SK_NODE_SPACE_TIMEKEEPER_H

#include "node/members/wall.h"
#include "node/space/space.h"

void sk_timekeeper_office(sk_space *space);      // after sk_space_clock_office
void sk_timekeeper_turn(sk_space *space);        // begins a pause if an entry is due
void sk_timekeeper_watch_clock(sk_space *space); // about once a second, since an idle space has no turns
sk_ns sk_timekeeper_deadline(const sk_space *space);
// In a pause, with the whole log applied. True: order `envelope`, whose command is in `order`. False: the pause is over.
bool sk_timekeeper_next(sk_space *space, sk_buffer *order, sk_envelope *envelope);
// The default space took no writes for so long, until `age_ms` ago. It may be told of one outage many times.
void sk_timekeeper_found_dark(sk_space *space, uint64_t length_ms, uint64_t age_ms);

// The clocks agree on a time before the site's, and no leap explains that. So only the owner can say which is right.
bool sk_timekeeper_refuses_clocks(const sk_space *home);

// Call before the entry is applied. No time server proves a step of a month, so such a step is always a leap.
static inline bool sk_timekeeper_may_leap(const sk_space *space, const sk_envelope *envelope)
{
    return (envelope->flags & SK_ENVELOPE_OFFSET) || envelope->clock_ms > space->clock.applied_ms + SK_WALL_LEAP_MAX_MS;
}

sk_time_period sk_timekeeper_leap_of(const sk_space *space, const sk_envelope *envelope); // all zero: none

// Before an entry that has a lead is executed. A leader that comes after an outage must know that the site was ahead.
void sk_timekeeper_note_lead(sk_space *space, uint32_t lead_ms);

// The order by which the owner says what time it is.
void sk_timekeeper_write_owners_time(sk_buffer *order, uint64_t now_ms);
// The order that records this node's lone guess (members/wall.h). False: there is none, or the record has it.
bool sk_timekeeper_write_lone_guess(sk_space *home, sk_buffer *order);
// Applies the command of a control entry, if it is one of the timekeeper's.
void sk_timekeeper_apply(sk_space *space, sk_slice order);

#endif

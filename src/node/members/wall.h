// The time of day according to the members' clocks.
//
// A wall clock may be wrong by years, or be set while its node runs. So nodes exchange their readings (SK_FRAME_CLOCK),
// and no single clock decides anything that other nodes keep:
//
//   now    our own clock, unless a majority contradicts it; then the nearest time that they allow
//   sure   a majority has reached this time
//   most   a majority has not passed this time
//
// A gateway without a clock battery starts in 1970. While `now` would be so certainly wrong, it goes on from the last
// time in the default space's log, as that space's own time does.
//
// Members that we have not heard from since our start do not count.
//
// For each peer we keep how far its clock is ahead of ours. A delayed frame can only make that smaller, so the greatest
// value counts until the peer says that its clock was set.
#ifndef SK_NODE_WALL_H
#define SK_NODE_WALL_H

#include "node/members/members.h"

enum {
    // clocks this close count as equal, to allow for message delay
    SK_WALL_APART_MS = 5000,
    SK_WALL_SET_MS = 500, // a larger jump means that the clock was set
};

// A clock outside this range is certainly wrong.
#define SK_WALL_BEGIN_MS ((uint64_t)1577836800000) // 2020
#define SK_WALL_END_MS   ((uint64_t)4102444800000) // 2100

typedef struct sk_wall {
    uint64_t now_ms;
    uint64_t sure_ms; // 0: fewer than a majority are known
    uint64_t most_ms;
    uint64_t settled_ms;  // as sure_ms, but it follows a leap of more than a day only when that has lasted for an hour
    uint64_t earliest_ms; // of the known clocks that are set at all: no deadline ends early by it
    bool agreed;          // a majority is known, and sure_ms and most_ms are close and in range
    bool own_wrong;       // a majority contradicts our clock
} sk_wall;

uint64_t sk_wall_own_ms(sk_members *members); // this machine's clock, right or wrong
sk_wall sk_wall_look(sk_members *members);
// The time by which a mergeable space removes keys: settled_ms, but in the hour after a start none that is a day overdue.
uint64_t sk_wall_erases_until(const sk_members *members, sk_wall wall, uint64_t first_deadline_ms);
void sk_wall_logged(sk_members *members, int64_t wall_ms); // the present, by the default space
void sk_wall_heard(sk_members *members, sk_peer *peer, uint64_t wall_ms, uint32_t sets);

#endif

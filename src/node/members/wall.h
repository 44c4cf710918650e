// What time of day it is, as far as the members' clocks can tell.
//
// A wall clock may be wrong by years (a dead battery: 1970, 2036, 2106), and may be set while its node runs. So nodes
// tell each other what theirs show (SK_FRAME_CLOCK), and no single clock decides anything that others keep:
//
//   now    this node's own clock, unless a majority of all members' clocks says that it is wrong: then the nearest time that they allow
//   sure   a majority has come to it: what is due by then is due for certain
//   most   a majority has not come further
//
// Members that were not heard of since this node's start do not count as having come to any time.
//
// What is kept of a peer's clock is how far it is ahead of ours; a frame that was long under way makes that less, never
// more. So the greatest difference counts until the peer says that its clock was set.
#ifndef SK_NODE_WALL_H
#define SK_NODE_WALL_H

#include "node/members/members.h"

enum {
    // clocks that are no further apart are taken for equal: messages may be under way for so long
    SK_WALL_APART_MS = 5000,
    SK_WALL_SET_MS = 1000, // a clock that went on by so much more or less than the time that passed was set
};

// Clocks that show an earlier time have never been set, and those that show a later one have lost it.
#define SK_WALL_BEGIN_MS ((uint64_t)1577836800000) // 2020
#define SK_WALL_END_MS   ((uint64_t)4102444800000) // 2100

typedef struct sk_wall {
    uint64_t now_ms;
    uint64_t sure_ms; // 0: fewer than a majority are known
    uint64_t most_ms;
    uint64_t earliest_ms; // of the known clocks that are set at all: no deadline ends early by it
    bool agreed;          // a majority is known, and these two are not apart, nor out of the range above
} sk_wall;

uint64_t sk_wall_own_ms(sk_members *members); // this machine's clock, right or wrong
sk_wall sk_wall_look(sk_members *members);
void sk_wall_heard(sk_members *members, sk_peer *peer, uint64_t wall_ms, uint32_t sets);

#endif

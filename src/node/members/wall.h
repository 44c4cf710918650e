// The time of day according to the members' clocks.
//
// A wall clock may be wrong by years, or be set while its node runs. So nodes exchange their readings (SK_FRAME_CLOCK),
// and no single clock decides anything that other nodes keep:
//
//   now    our own clock, unless a majority contradicts it; then the nearest time that they allow
//   sure   a majority has reached this time
//   most   a majority has not passed this time
//
// Doubtful clocks (clock_trust.h) have no say. If the others are no majority, one that has been set counts, unless another
// contradicts it. Without that, while the clocks are apart, and while the site's time is a guess (redis/keyspace/site_time.h),
// `now` is *counted* on from the default space's log. Below level 6 that is done only while `now` would be before 2020.
//
// The site's time never goes back by itself among what is stored. So a clock that has fallen is doubtful too, at a start or
// later. Only an entry of the timekeeper (node/space/timekeeper.h) brings the site down to such clocks. If they are only
// a little behind, the leader lets the log's time run *slow* until they have caught up. The dates of Redis's
// commands, such as EXPIREAT's, still go by the clocks, since programs compute them from theirs.
//
// Until it has had the time from a leader, a node's guess is a *lone* one. Mergeable spaces take writes meanwhile. A node that
// has written tells its peers, so that the site's guess begins no earlier. Else the site may go on from another time.
//
// Members that we have not heard from since our start do not count. One that has no link only breaks a tie.
// If such members outvote our clock, they are weighed as if they had links, so that doubtful ones still have no say. A clock
// that has been set then counts only once a time server has vouched for ours.
//
// For each peer we keep how far its clock is ahead of ours. A delayed frame can only make that smaller, so the greatest
// value counts until either clock is set.
#ifndef SK_NODE_WALL_H
#define SK_NODE_WALL_H

#include "base/wall_apart.h"
#include "node/members/members.h"

enum {
    SK_WALL_SET_MS = 500,                // a larger jump means that the clock was set
    SK_WALL_SLOW_MAX_MS = 5 * 60 * 1000, // clocks that are further behind are not waited for
    SK_WALL_SLOW_PART = 10,              // running slow loses one part in so many
};

// A clock outside this range is certainly wrong.
#define SK_WALL_BEGIN_MS ((uint64_t)1577836800000) // 2020
#define SK_WALL_END_MS   ((uint64_t)4102444800000) // 2100

// A doubtful clock that is further ahead of the log has more likely saved a wrong date than run so long without its node.
#define SK_WALL_LEAP_MAX_MS ((uint64_t)30 * 24 * 60 * 60 * 1000)

typedef struct sk_wall {
    uint64_t now_ms;
    uint64_t sure_ms; // 0: fewer than a majority are known
    uint64_t most_ms;
    uint64_t settled_ms;  // as sure_ms, but it follows a leap of more than a day only when that has lasted for an hour
    uint64_t earliest_ms; // of the known clocks that are set at all: no deadline ends early by it
    bool agreed;          // a majority is known, and sure_ms and most_ms are close and in range
    bool own_wrong;       // a majority contradicts our clock
    bool is_guess;        // now_ms is one
    uint64_t later_ms;    // our own clock, if nothing speaks against it and it lies beyond an unsure now_ms; else 0
    bool is_counted;      // now_ms is the running site's, and no majority of clocks confirms it

    // What the clocks are worth.
    uint64_t true_ms;   // the time that they confirm; 0: none
    uint64_t fallen_ms; // the time that they would confirm, had they not fallen; 0: none, or there is a true one
    bool runs_slow;     // the log's time is a little ahead of one of these two
    uint64_t lead_ms;   // by so much
    bool are_apart;     // a majority is known, doubtful or not, and allows times that are not close
    bool in_doubt;      // some are doubtful, and the others have no majority for going on or for going back
    bool is_set;        // one of them has been
} sk_wall;

void sk_wall_start(sk_members *members);      // once the log has been read
uint64_t sk_wall_own_ms(sk_members *members); // this machine's clock, right or wrong
sk_wall sk_wall_look(sk_members *members);
bool sk_wall_guesses_alone(sk_members *members);
void sk_wall_note_mergeable_write(sk_members *members);
void sk_wall_note_lone_stamp(sk_members *members, uint64_t stamp_ms); // of an earlier start, or of another node
// If the site's guess has proved wrong, our writes by it count as lone ones, for we may have learnt that late.
void sk_wall_end_guess(sk_members *members);
uint64_t sk_wall_lone_ms(sk_members *members); // our lone guess, if we have written by it; else 0
bool sk_wall_is_from(const sk_members *members, enum sk_clock_source source); // this machine's: CARD or SERVER
// The time by which a mergeable space removes keys: settled_ms, but in the hour after a start none that is a day overdue.
uint64_t sk_wall_erases_until(const sk_members *members, sk_wall wall, uint64_t first_deadline_ms);
void sk_wall_logged(sk_members *members, int64_t wall_ms); // the present, by the default space
void sk_wall_heard(sk_members *members, sk_peer *peer, uint64_t wall_ms, uint32_t sets, enum sk_clock_trust trust,
                   uint64_t lone_ms);

#endif

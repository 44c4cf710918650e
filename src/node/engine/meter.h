// What is measured about one space, for metrics and the dashboard. It works per turn, never per request.
#ifndef SK_NODE_ENGINE_METER_H
#define SK_NODE_ENGINE_METER_H

#include "node/observe/metric.h"
#include "node/space/space.h"

// Why there is a new leader, as far as this node can tell.
enum sk_election_cause {
    SK_ELECTION_START,     // it is the first that this node hears of
    SK_ELECTION_LINK_LOST, // we lost the link to the previous one or, as leader, to a majority
    SK_ELECTION_TIMEOUT,   // the links stayed up, but heartbeats or their answers did not come
    SK_ELECTION_HANDOVER,
    SK_ELECTION_CAUSES,
};

enum { SK_METER_MARKS = 8 };

typedef struct sk_meter {
    sk_node_id leader; // the last that was known, with its epoch
    uint64_t epoch;
    sk_ns elected_at;
    enum sk_election_cause cause, next_cause;
    uint64_t elections[SK_ELECTION_CAUSES];

    uint64_t last;  // the end of the log after the previous turn
    uint64_t timed; // the one position whose commit is being timed; 0: none
    sk_ns timed_at;

    // The changes up to `position` were made at `at` or later. Oldest first, at least a second apart.
    struct {
        uint64_t position;
        sk_ns at;
    } marks[SK_METER_MARKS];
    size_t mark_count;
} sk_meter;

// Changes that this node must send, as leader or in a mergeable space, and that some peer has not confirmed.
typedef struct sk_unsent {
    uint64_t count;
    sk_ns age; // of the oldest
} sk_unsent;

const char *sk_election_cause_name(enum sk_election_cause cause);
void sk_meter_status(sk_meter *meter, const sk_space *space); // after its status has changed
void sk_meter_link_down(sk_meter *meter, const sk_space *space, sk_node_id peer);
void sk_meter_turn(sk_meter *meter, const sk_space *space, sk_durations *commits);
sk_unsent sk_meter_unsent(const sk_meter *meter, const sk_space *space);
uint64_t sk_meter_lag(const sk_space *space, sk_node_id peer); // the unsent changes for one peer

#endif

// Counts a space's changes of leader by their cause, as far as this node can tell it.
#ifndef SK_NODE_LEAD_ELECTIONS_H
#define SK_NODE_LEAD_ELECTIONS_H

#include "node/health/health.h"
#include "node/space/space.h"

enum sk_election_cause {
    SK_ELECTION_START,     // the first leader that this node hears of
    SK_ELECTION_LINK_LOST, // our link to the previous leader closed
    SK_ELECTION_TIMEOUT,   // heartbeats or their answers did not come
    SK_ELECTION_HANDOVER,
    SK_ELECTION_CAUSES,
};

typedef struct sk_elections {
    uint64_t counts[SK_ELECTION_CAUSES];
    enum sk_election_cause last;
    sk_ns led_at; // when the space was last seen to have a leader
} sk_elections;

// The space has a new leader or term. `previous` is 0 if there was none.
void sk_elections_count(sk_elections *elections, const sk_health *health, const sk_space *space, sk_node_id previous);
const char *sk_election_cause_name(enum sk_election_cause cause);

#endif

// What is ordered is run here whatever it costs; what a turn cannot take of it waits for the next ones.
//
// A replica gives out what is committed in runs of thousands. Each entry has a bound, all together would hold up
// heartbeats and everybody else. So beyond a turn's measure of work the rest is copied and applied later, in order;
// reads that wait for a position wait behind it.
// For the replica these entries are applied: `handed` says how far that is, `applied` where the machine stands, and
// snapshots are of the latter.
#ifndef SK_NODE_BACKLOG_H
#define SK_NODE_BACKLOG_H

#include "base/ring.h"
#include "protocol/protocol.h"

typedef struct sk_node sk_node;
typedef struct sk_space sk_space;

typedef struct sk_backlog {
    sk_ring waiting; // of sk_effect, apply and query alone; payloads owned
    uint64_t handed; // the last position given out
} sk_backlog;

void sk_backlog_init(sk_backlog *backlog);
void sk_backlog_deinit(sk_backlog *backlog);
// This turn can take more of what is ordered, or, in a mergeable space, runs as it is submitted.
bool sk_backlog_has_time(const sk_node *node);
// Takes an effect that must wait. False: it is to be carried out at once.
bool sk_backlog_takes(sk_space *space, const sk_effect *effect);
// The next of them, if this turn can take it. Its payload is the caller's to free.
bool sk_backlog_next(sk_space *space, sk_effect *out);
// The greatest position that the replica need not give out again.
uint64_t sk_backlog_handed(const sk_space *space);

#endif

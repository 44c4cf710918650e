// The accounts that are over a share now (docs/manual/shares.md), by this node's copies of the spaces.
#ifndef SK_SERVER_REPORT_SHARES_H
#define SK_SERVER_REPORT_SHARES_H

#include "server/command/command.h"
#include "server/report/promise_list.h"
#include "site/series/state/excess.h"

// Zeroed, it stands before the first.
typedef struct sk_excess_walk {
    size_t space;
    uint64_t row;
    sk_excess excess; // borrows from that space
} sk_excess_walk;

bool sk_shares_next_excess(const sk_node *node, sk_excess_walk *walk);
const char *sk_resource_name(enum sk_resource resource);
// The name and the text of its alarm, which last as long as `texts`. They name the device, which no promise may.
sk_promise sk_shares_alarm(const sk_node *node, const sk_excess_walk *walk, sk_promises *texts);

#endif

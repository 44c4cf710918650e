// The promises that connectors keep: connector/NAME, address/NAME, backup and delivery. They are judged from the
// definitions, so a connector that no machine runs is not forgotten.
#ifndef SK_SERVER_REPORT_PROMISE_CONNECTORS_H
#define SK_SERVER_REPORT_PROMISE_CONNECTORS_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

// These are sets as in sk_site_vitals.
uint64_t sk_connectors_working(const sk_node *node); // on some member that is in reach
// Of the member, if that is in reach and has the definitions that this node has; else zeros.
sk_site_vitals sk_connectors_at(const sk_node *node, const sk_member_health *member);
// Those whose uplinks are stalled, if that accounts for every stalled uplink of the site; else none.
uint64_t sk_connectors_stalled(const sk_node *node);
bool sk_connectors_found_successor(const sk_node *node); // among the backups, on some member that is in reach
bool sk_connectors_found_rival(const sk_node *node);     // another site at a virtual IP address
void sk_promises_judge_connectors(const sk_node *node, uint64_t vouched, uint64_t stalled, sk_promises *list);

#endif

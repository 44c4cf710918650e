// Judges the site's promises (docs/manual/health.md), from this node's copy of the state and the members' vitals.
// Status, the dashboard, the rule `health` and the heartbeat all read this list, and judge nothing themselves.
//
//   promises.c            store, node/N, certificates, and the troubles that all members share
//   promise_bypassed.h    bypassed/TOPIC, bypassed_full
//   promise_connectors.h  connector/NAME, address/NAME, backup, delivery, delivery/RULE
//   promise_copies.h      copies/SPACE, deleted/SPACE, restored/SITE/UPLINK
//   promise_gateways.h    gateways/SETTING, in reports only
//   promise_kinds.h       unwatched_devices/SPACE/RULE, in reports only
//   promise_memory.h      memory
//   promise_orders.h      orders
//   promise_overwritten.h overwritten/SPACE
//   promise_probes.h      probes/ID
//   promise_programs.h    service/NAME, programs/SPACE
//   promise_refused.h     link_failing/user/NAME, link_failing/device/ID
//   promise_spaces.h      unwatched/SPACE/RULE, unsent/SPACE/UPLINK, unguarded/SPACE
//   promise_standing.h    standing/SPACE/RULE/ID
//   verdict.h             whether all is well, for NODE REPORT
//   health_alarms.h       the alarms of the rule `health`
//
// Invariants
//   P1  What cannot be judged is not kept.
//   P2  A row's name does not depend on which machine judges, or on which one does the work.
//   P3  Below level 5 a member of an older release may lead next, so only the rows that it knows are alarms.
//   P4  Scripts go by the verdict, so an upgrade alone spoils it only where something has failed or was lost, or where a
//       disk or memory is nearly full. A new demand on the owner counts on new sites, or for a space that is made at the
//       new level. A limit of Skein's own is never more than advice.
#ifndef SK_SERVER_REPORT_PROMISES_H
#define SK_SERVER_REPORT_PROMISES_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

// `vouched` has the connectors that count as working whatever the vitals say. `out` must be deinitialised.
void sk_promises_judge(sk_node *node, uint64_t vouched, sk_promises *out);

#endif

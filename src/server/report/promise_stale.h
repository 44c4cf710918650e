// The row stale/KEY, while a rule reads a value that has been stale for some minutes (site/broker/state/stale.h).
//
// A value that no rule reads has none. It may be a firmware's version, which one garbled message would leave stale until
// the device restarts.
#ifndef SK_SERVER_REPORT_PROMISE_STALE_H
#define SK_SERVER_REPORT_PROMISE_STALE_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_stale(sk_node *node, sk_promises *out);

#endif

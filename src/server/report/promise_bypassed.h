// The row bypassed/TOPIC, while a rule reads a value that a message there has bypassed for some minutes
// (site/broker/state/bypassed.h), and bypassed_full, while no further value can be marked.
//
// A value that no rule reads has no row. It may be a firmware's version, which one garbled message would leave bypassed
// until the device restarts.
#ifndef SK_SERVER_REPORT_PROMISE_BYPASSED_H
#define SK_SERVER_REPORT_PROMISE_BYPASSED_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_bypassed(sk_node *node, sk_promises *out);

#endif

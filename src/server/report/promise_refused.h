// The rows link_failing/user/NAME and link_failing/device/ID, while a change of rights keeps that sender's readings from
// their series (site/broker/state/former_rights.h). Each sender has its own, so that one cannot hide another.
#ifndef SK_SERVER_REPORT_PROMISE_REFUSED_H
#define SK_SERVER_REPORT_PROMISE_REFUSED_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_refused(sk_node *node, sk_promises *out);

#endif

// The rows standing/SPACE/RULE/ID, for critical alarms that still hold a day after their acknowledgement. Such an alarm
// reminds nobody, and hides the next danger if its sensor's all-clear was lost.
#ifndef SK_SERVER_REPORT_PROMISE_STANDING_H
#define SK_SERVER_REPORT_PROMISE_STANDING_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_standing(sk_node *node, sk_promises *out);

#endif

// The row overwritten/SPACE, while the trash has values that an old date has replaced (site/series/state/overwritten.h).
// It is an alarm, since the owner has only a day to bring them back.
#ifndef SK_SERVER_REPORT_PROMISE_OVERWRITTEN_H
#define SK_SERVER_REPORT_PROMISE_OVERWRITTEN_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_overwritten(const sk_node *node, sk_promises *out);

#endif

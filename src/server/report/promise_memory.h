// The advice `memory` (promises.h): the spaces' limits together allow more than a member can hold.
#ifndef SK_SERVER_REPORT_PROMISE_MEMORY_H
#define SK_SERVER_REPORT_PROMISE_MEMORY_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_memory(const sk_node *node, sk_promises *out);

#endif

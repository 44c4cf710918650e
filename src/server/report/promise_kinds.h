// The advice unwatched_devices/SPACE/RULE, while a rule that chooses by kind has no series of some device of that kind.
// The leader's survey finds those devices (site/rules/node/kind_check.h), so this only repeats the rule's remark.
#ifndef SK_SERVER_REPORT_PROMISE_KINDS_H
#define SK_SERVER_REPORT_PROMISE_KINDS_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_kinds(const sk_space *space, sk_promises *out);

#endif

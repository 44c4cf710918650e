// When another site renames a series over an existing one, this site keeps both copies (site/series/state/original.h),
// and its totals count twice. copies/SPACE has a row until the owner has removed the one that is left over.
#ifndef SK_SERVER_REPORT_PROMISE_COPIES_H
#define SK_SERVER_REPORT_PROMISE_COPIES_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_copies(const sk_node *node, sk_promises *out);

#endif

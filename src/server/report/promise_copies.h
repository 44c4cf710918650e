// Where this site's copies differ from the series of other sites. Each row lasts until the owner has mended that.
//
//     copies/SPACE          a series was renamed over another, and both copies count (site/series/state/original.h)
//     deleted/SPACE         readings were deleted there, and still count here (site/series/state/deleted.h)
//     restored/SITE/UPLINK  this site was restored, and lacks what that uplink had sent (site/series/state/receipts.h)
#ifndef SK_SERVER_REPORT_PROMISE_COPIES_H
#define SK_SERVER_REPORT_PROMISE_COPIES_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_copies(const sk_node *node, sk_promises *out);

#endif

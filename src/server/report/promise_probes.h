// The row probes/ID, while a device's state `device_probe` has had more than one word.
//
// A device that numbers its probes by their ids gives a series another probe's readings when one is replaced, added or
// lost. Its profile therefore stores the id at each number. A state keeps all its words, so the row needs no memory of
// its own, and lasts until the owner removes those series.
#ifndef SK_SERVER_REPORT_PROMISE_PROBES_H
#define SK_SERVER_REPORT_PROMISE_PROBES_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_probes(const sk_node *node, sk_promises *out);

#endif

// The promises about what programmers have added. service/NAME: all copies of that service run, and its program has not
// ended twice within five minutes. programs/SPACE, which has a row only while it is broken: their keys have room.
#ifndef SK_SERVER_REPORT_PROMISE_PROGRAMS_H
#define SK_SERVER_REPORT_PROMISE_PROGRAMS_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_programs(sk_node *node, sk_promises *out);

#endif

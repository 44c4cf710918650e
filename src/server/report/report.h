// NODE REPORT: the state of the whole cluster as JSON, for the dashboard and `skein top`. Each node describes itself,
// and the node that was asked puts the reports together (observe/reports.h). Times are ages, so that wrong clocks do
// not matter.
#ifndef SK_NODE_COMMAND_REPORT_H
#define SK_NODE_COMMAND_REPORT_H

#include "server/command/command.h"

void sk_report_receive(sk_node *node, sk_node_id from, sk_slice payload); // a REPORT frame

#endif

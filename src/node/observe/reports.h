// The latest report of each peer about itself, so that any node can show the whole cluster (server/report/report.c).
//
// An empty REPORT frame asks for one, and the answer is a REPORT frame with a JSON object. Peers are only asked while
// somebody watches, and have one question open at most, so a slow link gets fewer reports instead of a queue.
#ifndef SK_NODE_OBSERVE_REPORTS_H
#define SK_NODE_OBSERVE_REPORTS_H

#include "base/ring.h"
#include "node/members/members.h"

typedef struct sk_peer_report {
    sk_node_id id;
    sk_ns asked_at; // 0: no question is open
    sk_ns received_at;
    sk_buffer json; // empty: none yet
} sk_peer_report;

typedef struct sk_reports {
    sk_members *members;
    sk_ring peers; // of sk_peer_report
} sk_reports;

void sk_reports_init(sk_reports *reports, sk_members *members);
void sk_reports_deinit(sk_reports *reports);
void sk_reports_ask(sk_reports *reports);           // the linked peers whose report is not fresh
bool sk_reports_awaited(const sk_reports *reports); // a linked peer has not answered yet
void sk_reports_send(sk_reports *reports, sk_node_id to, sk_slice json);
void sk_reports_keep(sk_reports *reports, sk_node_id from, sk_slice json);
sk_peer_report *sk_reports_find(const sk_reports *reports, sk_node_id id); // NULL: never asked

#endif

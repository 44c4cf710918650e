// Serializability of list-append transactions, after Elle (Kingsbury and Alvaro 2020).
//
// A transaction is {:f :txn :value [[:append k v] [:r k nil]]}, and its completion has the lists that it read. Each (k,
// v) is appended once, so reads reveal the dependencies: ww (to the next appender), wr (to a reader) and rw (from a
// reader to the appender of what it missed). A cycle proves that there is no serial order. The names are Adya's (1999):
//
//   G0        a cycle of ww
//   G1a, G1b  an aborted read, an intermediate read
//   G1c       a cycle of ww and wr
//   G-single  a cycle with one rw
//   G2        any other cycle
//
// It also finds reads that contradict their own transaction or each other, and duplicate or unknown elements.
// SK_ORDER_PROCESS and SK_ORDER_REALTIME add edges for process order and real-time order. A transaction of unknown
// outcome counts if one of its appends was read. "Holds" means that no anomaly was found.
#ifndef SK_CHECK_TRANSACTIONS_H
#define SK_CHECK_TRANSACTIONS_H

#include "check/report.h"

enum sk_transaction_order { SK_ORDER_ANY, SK_ORDER_PROCESS, SK_ORDER_REALTIME }; // each includes the ones before it

void sk_check_transactions(const sk_check_history *history, enum sk_transaction_order order,
                           const sk_check_limits *limits, sk_report *report);

#endif

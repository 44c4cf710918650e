// Checks causal consistency, read-your-writes and monotonic reads on registers (read, write, cas; get, put).
//
// Happens-before is the transitive closure of session order and of each write before its readers. A read must identify
// its write, so the verdict is "unknown" if a value is written twice to a key, or nil is written.
//
//   causal            The bad patterns of CC (Bouajjani et al. 2017): a cycle; a read of a value that was never written
//                     or was already overwritten; nil after a write. Also a session that sees one value, another, and
//                     the first again, which causal memory and causal convergence both forbid.
//   read-your-writes  The same, between a session's reads and its own writes.
//   monotonic reads   The same, between a session's reads and its earlier reads.
#ifndef SK_CHECK_CAUSAL_H
#define SK_CHECK_CAUSAL_H

#include "check/checker.h"

void sk_check_causal(const sk_check_history *history, sk_consistency what, const sk_check_limits *limits,
                     sk_report *report);

#endif

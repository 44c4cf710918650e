// Convergence: once all updates have ended, all processes read the same value, and the updates explain it.
//
// For each key, takes each process's last read that began after the last update returned. These must agree, and:
//
//   register, cas-register, kv  the value was written, and is not nil if a write succeeded
//   counter                     it is the sum of the successful updates and any subset of the open ones
//   set                         it has every added element that no process tried to remove, and none never added
//
// The verdict is "unknown" with fewer than two such reads, or if an open update may explain a difference.
#ifndef SK_CHECK_CONVERGENCE_H
#define SK_CHECK_CONVERGENCE_H

#include "check/model.h"
#include "check/report.h"

void sk_check_convergence(const sk_check_history *history, const sk_model *model, sk_report *report);

#endif

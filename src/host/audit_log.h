// Writes the audit log (crypto/audit_chain.h) to the folder `audit` of the data directory.
//
//     sk_audit -> rate limit for routine events -> bounded buffer -> writer thread -> four files, the oldest replaced
//
// The node never waits for it. Records that are not written are counted, and a record says how many they were as soon
// as writing works again. The thread and the folder only come with the first record.
#ifndef SK_HOST_AUDIT_LOG_H
#define SK_HOST_AUDIT_LOG_H

#include "node/env/audit.h"

typedef struct sk_audit_log sk_audit_log;

sk_audit_log *sk_audit_log_open(const char *directory, sk_node_id node, uint64_t size_max, sk_log_sink *sink);
sk_audit_sink *sk_audit_log_sink(sk_audit_log *log);
void sk_audit_log_look(sk_audit_log *log); // if its file has been deleted, it begins another with a record of that
// Writes what is left and frees the log, unless that takes longer than `within`.
void sk_audit_log_close(sk_audit_log *log, sk_ns within);

#endif

// Where a node sends its audit records: src/host/audit_log.h in the daemon.
#ifndef SK_NODE_ENV_AUDIT_SINK_H
#define SK_NODE_ENV_AUDIT_SINK_H

#include <stdatomic.h>
#include "base/bytes.h"

// Texts may hold any bytes, and are cut if they are long. They must not hold secrets.
typedef struct sk_audit_event {
    const char *event;       // one word: "login", "denied", "command", "users", "member"
    const char *user, *from; // NULL: the node itself
    const char *what, *outcome;
    uint64_t position; // in the system space's log
    bool routine;      // any client can cause it, so it is subject to a rate limit
} sk_audit_event;

typedef struct sk_audit_sink sk_audit_sink;
struct sk_audit_sink {
    void (*write)(sk_audit_sink *sink, const sk_audit_event *event); // never blocks
    atomic_size_t written, lost; // records since the start; lost: to the rate limit, or to a disk that failed
    atomic_bool failing;         // the last attempt to write failed
};

#endif

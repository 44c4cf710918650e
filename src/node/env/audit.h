// Records for the audit log (docs/users.md). The host numbers, chains and stores them.
#ifndef SK_NODE_ENV_AUDIT_H
#define SK_NODE_ENV_AUDIT_H

#include "node/env/env.h"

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
};

static inline void sk_audit(const sk_env *env, const sk_audit_event *event)
{
    if (env->config.audit) env->config.audit->write(env->config.audit, event);
}

#endif

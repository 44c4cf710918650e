// Records for the audit log (docs/manual/users.md). The host numbers, chains and stores them.
#ifndef SK_NODE_ENV_AUDIT_H
#define SK_NODE_ENV_AUDIT_H

#include "node/env/audit_sink.h"
#include "node/env/env.h"

static inline void sk_audit(const sk_env *env, const sk_audit_event *event)
{
    if (env->config.audit) env->config.audit->write(env->config.audit, event);
}

#endif

// One service on one machine. Each has a process of its own, so that none can delay another's lease.
//
//     stand by --the lock is free--> wait a little, by load and battery --LOCK--> run --lease lost--> stand by
//                                                                                  |
//                                                        the program ends: its strategy decides (docs/operating/services.md)
#ifndef SK_CLI_SERVICE_SUPERVISOR_H
#define SK_CLI_SERVICE_SUPERVISOR_H

#include "cli/service/child.h"
#include "cli/service/definition.h"

typedef struct sk_agent_setup {
    const char *name, *programs, *labels;
    int state;           // the directory of definition.h; -1: none
    sk_lock_lease nodes; // not connected
} sk_agent_setup;

// Returns after SIGTERM. `alone`: run it without the cluster, with token 0.
void sk_supervise(const sk_agent_setup *setup, const sk_service *service, bool alone);

#endif

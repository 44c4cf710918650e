// One service on one machine. Each has a process of its own, so that none can delay another's lease.
//
//     stand by --the lock is free--> wait a little, by load and battery --LOCK--> run --lease lost--> stand by
//                                                                                  |
//                                                        the program ends: its strategy decides (docs/programming/services.md)
//
// A placed service has no standby: the agent starts a supervisor when the plan says so, which asks once, runs it, and ends.
#ifndef SK_CLI_SERVICE_SUPERVISOR_H
#define SK_CLI_SERVICE_SUPERVISOR_H

#include <stdatomic.h>
#include "agent/service/child.h"
#include "agent/service/definition.h"

typedef struct sk_agent_setup {
    const char *name, *programs;
    int state;           // the directory of definition.h; -1: none
    sk_lock_lease nodes; // not connected
} sk_agent_setup;

// Memory that the agent shares with the supervisors of one registration, one after the other.
typedef struct sk_shift {
    uint64_t revision;
    unsigned long failures; // in a row
    atomic_int rests;       // it has no copy, and leaves the service to others
} sk_shift;

// Returns after SIGTERM. `alone`: run it without the cluster, with token 0.
void sk_supervise(const sk_agent_setup *setup, const sk_service *service, bool alone, sk_shift *shift);

#endif

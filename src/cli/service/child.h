// A program that runs under a lease. It is killed when this process dies.
#ifndef SK_CLI_SERVICE_CHILD_H
#define SK_CLI_SERVICE_CHILD_H

#include <signal.h>
#include "cli/service/lease.h"

typedef struct sk_child {
    pid_t pid;        // 0: none runs
    pid_t target;     // of signals: its process group, if it has one of its own
    int code;         // of the last one that ended, as a shell reports it
    bool interrupted; // this process has been sent SIGINT, SIGTERM or SIGHUP
    sigset_t signals; // blocked here, and waited for
} sk_child;

void sk_child_init(sk_child *child);
bool sk_child_start(sk_child *child, char **command, char **environment, bool own_group); // false: fork failed
// Sleeps until then. Returns true earlier if the program ends or a signal comes, which is passed on to it.
bool sk_child_wait(sk_child *child, sk_ns until);
// The same while renewing the lease. False: the lease is lost.
bool sk_child_keep(sk_child *child, sk_lock_lease *held, sk_ns until);
// SIGTERM now and SIGKILL at that time, also for what is left of its process group.
void sk_child_stop(sk_child *child, sk_ns kill_at);

#endif

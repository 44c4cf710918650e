// How the runner starts a keeper or a test: as a new `skein`, which has nothing of the runner's memory, and so no other
// connector's secrets. What it needs is in shared memory on descriptor 3, never in its arguments or environment.
#ifndef SK_CONNECTORS_RUNNER_HANDOVER_H
#define SK_CONNECTORS_RUNNER_HANDOVER_H

#include <sys/types.h>
#include "connectors/runner/definition.h"

typedef struct sk_connector_machine {
    uint32_t node;
    char cluster[48], mqtt[80], files[256];
    char dashboard[200]; // its URL, or empty. It may change while a child runs, but the last byte is always zero
} sk_connector_machine;

typedef struct sk_connector_handover {
    sk_connector_status status; // written by the child, so the runner does not count on its texts' ends
    sk_connector_machine machine;
    bool leaves;      // the runner says that another machine would serve more, and is ready to
    bool is_replaced; // and that the backups show a successor of this site
    size_t size;
    uint8_t definition[];
} sk_connector_handover;

typedef struct sk_connector_child {
    sk_connector_handover *shared; // NULL: it is closed
    size_t mapped;
    int memory;
    pid_t pid; // 0: it does not run
} sk_connector_child;

// ---- For the runner ----

bool sk_connector_child_open(sk_connector_child *child, const sk_connector_machine *machine, sk_slice definition);
// Runs `skein connector ROLE NAME --addr ADDRESS`, which gets SIGTERM if the runner ends. False: see errno.
bool sk_connector_child_start(sk_connector_child *child, const char *role, const char *name, const char *address);
void sk_connector_child_close(sk_connector_child *child); // it is killed if it runs

// ---- For the child ----

// Makes the connector, drops the capabilities that its kind does not need, and checks it. False: see `said`; without
// `status`, no runner has started this process.
bool sk_handover_take(sk_connector *connector, const sk_arguments *arguments);
bool sk_handover_leaves(const sk_connector *connector); // it may change at any time

// The pause before a process that has ended is started again. It grows while they end soon after their start.
sk_ns sk_restart_pause(sk_ns last_pause, sk_ns started_at);

#endif

// What a node knows of its runner: `skein connector run` on the same machine. The runner is no user. It shows a key that
// the daemon has written to its directory, and that is good for CONNECTOR SYNC alone.
//
// Each SYNC brings the state of the machine's connectors, and waits for news: other definitions, or a test to make.
// Nothing here is stored or replicated.
#ifndef SK_SERVER_COMMAND_RUNNER_H
#define SK_SERVER_COMMAND_RUNNER_H

#include "node/health/vitals.h"
#include "server/command/runner_link.h"

typedef struct sk_node sk_node;

// ---- For the host ----

void sk_runner_admit(sk_node *node, const sk_runner_login *login); // which must outlive the node
// True if the definitions have changed. `hosts` then has the floating addresses, which this node's certificate should
// name, each with a zero byte.
bool sk_runner_take_hosts(sk_node *node, sk_buffer *hosts);

// ---- For the node ----

void sk_runner_link_deinit(sk_runner_link *link);
bool sk_runner_is_absent(sk_node *node); // although connectors are defined
bool sk_runner_alerts(const sk_node *node);
void sk_runner_tell(sk_node *node, sk_vitals *own); // fills in `address`, and the version and sets of `site`
// This machine can reach that connector's receiver until then. Returns the connector's bit; 0: there is no such one.
uint64_t sk_runner_note_sender(sk_node *node, sk_slice name, sk_ns until);
void sk_runner_write_report(sk_node *node, sk_buffer *json); // members of this node's part of NODE REPORT

#endif

// The first check of a request's rights, where it comes in (space/rights.h has the second). Also decides what the
// audit log and MONITOR see of it. Requests have the row that the dispatcher found: for node commands, the container.
#ifndef SK_NODE_COMMAND_GUARD_H
#define SK_NODE_COMMAND_GUARD_H

#include "server/command/command.h"

enum sk_guard_verdict {
    SK_GUARD_PASS,
    SK_GUARD_REFUSED, // and answered
    SK_GUARD_WAIT,    // the request must come again
};

static inline bool sk_guard_is_needed(const sk_client *client)
{
    return client->all->users->table.version || !client->all->users->known;
}

// `scratch` is left as it is if the request passes.
enum sk_guard_verdict sk_guard(sk_node *node, sk_client *client, const sk_request *request, sk_reply *scratch);
// Before a request gets its slot. If it is one to be audited, the record is written with its reply.
void sk_guard_audit(const sk_node *node, sk_client *client, const sk_request *request);
void sk_guard_monitor(const sk_node *node, const sk_client *client, const sk_request *request);

#endif

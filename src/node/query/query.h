// NODE QUERY: one read, run by several nodes, each on what it holds.
//
//   targets.h   which nodes, and which commands
//   ask.h       the origin: sends the command, and collects a reply or an error for each target
//   serve.h     a target: runs it as a client of its own with the caller's user, so rights, quotas and memory bounds
//               are those of any client
//
//   ASK    varints: the origin's life, number, timeout in ms, RESP version, user, version of the users, the most bytes
//          of the reply; sized: the wanted labels, what to SELECT; then the command
//   TELL   varints: life, number; then the reply, or nothing if the node lacks the labels
//
// Invariant: every target is accounted for. It has an entry in the reply, or the query fails and names those that did
// not answer. Only ANY, once it has found something, leaves targets out.
#ifndef SK_NODE_QUERY_QUERY_H
#define SK_NODE_QUERY_QUERY_H

#include "base/labels.h"
#include "node/router/router.h"

enum {
    SK_QUERY_SIZE_MAX = 64 * 1024, // of the command
    SK_QUERY_TIMEOUT_MS_MAX = 600 * 1000,
};

// The frames queue under this id, which no space has, so that a long reply delays none.
#define SK_QUERY_STREAM UINT32_MAX

typedef struct sk_queries {
    sk_node_host host; // of the clients that serve
    sk_env *env;
    sk_members *members;
    sk_router *router;
    const sk_dialect *dialect;
    sk_list asked, served;
    uint64_t number;
    size_t served_count, served_bytes; // of the replies that are being collected
} sk_queries;

typedef struct sk_query {
    sk_node_id named[SK_NODES_MAX]; // distinct members
    size_t named_count;             // 0: all
    char labels[SK_LABELS_SIZE];
    bool any, own, partial;
    uint64_t timeout_ms;
    sk_request request;       // without a row for INFO
    const sk_command *select; // that row, for the rights of OWN
} sk_query;

#endif

// The families that need the node: connection, server, NODE. Each row of redis/command.h with a function that runs at
// once, where the client is, when nothing of this client is under way.
#ifndef SK_NODE_COMMAND_COMMAND_H
#define SK_NODE_COMMAND_COMMAND_H

#include "node/client/client.h"
#include "redis/command.h"

typedef struct sk_node_call {
    sk_node *node;
    sk_client *client;
    size_t argc;
    const sk_slice *argv;
    uint64_t slot;
    sk_reply reply; // appends to the client's output
    bool deferred;  // set by the command: the slot is answered later, by a space
    bool rejected;  // there is no such subcommand, or its arguments are too few or too many
} sk_node_call;

typedef struct sk_node_command {
    sk_command row; // row.run is NULL
    void (*run)(sk_node_call *call);
} sk_node_command;

// NULL when there is none of that name (case does not matter).
const sk_node_command *sk_node_command_find(sk_slice name);
const sk_node_command *sk_node_command_rows(size_t *count);

// ---- The rows of both tables as one: the data families' first ----

size_t sk_row_count(void);
const sk_command *sk_row_at(size_t number);
size_t sk_row_number(const sk_command *row);
const sk_command *sk_row_find(sk_slice name); // by its whole name: "get", "client|setname"
const sk_command *sk_row_find_sub(const sk_command *container, sk_slice name);
// whatever its number of arguments; NULL: there is no such command
const sk_command *sk_row_of_request(size_t argc, const sk_slice *argv);

#endif

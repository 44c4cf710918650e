// Gates: what the requests of a connection pass, one after another, before anything else happens to them.
//
//     request --> rights --> subscriber --> transaction --> runs
//                    |           |               |
//                 NOPERM     only PING ...    QUEUED
//
// Each is a state of the connection that keeps requests back for a time: a transaction that gathers them until EXEC, a
// subscriber that may only subscribe, a user who may not do everything. What it has to remember is its own (embed
// sk_gate), from when it is set until it is opened, the connection ends, or RESET. There is no other place for such a
// state in the way of a request.
#ifndef SK_NODE_CLIENT_GATE_H
#define SK_NODE_CLIENT_GATE_H

#include "redis/request.h"

typedef struct sk_client sk_client;
typedef struct sk_gate sk_gate;

enum sk_gate_kind { SK_GATE_RIGHTS, SK_GATE_SUBSCRIBER, SK_GATE_TRANSACTION, SK_GATES };

typedef struct sk_gate_ops {
    // True: the request ends here, answered by what was appended to `reply`. One that it let pass may come
    // again, if there was no room for it yet. A request without a command is wrong: it is answered with its error
    // unless a gate answers it.
    bool (*keeps)(sk_gate *gate, sk_client *client, const sk_request *request, sk_reply *reply);
    // The transaction gate only: makes the client's reply from a space's answer. It may remove the gate.
    void (*answer)(sk_gate *gate, sk_client *client, sk_slice answer, sk_reply *reply);
    void (*close)(sk_gate *gate); // frees it
} sk_gate_ops;

struct sk_gate {
    const sk_gate_ops *ops;
    size_t memory; // bytes it holds, counted as its client's
};

// In place of the one that was there, which is closed. NULL: open.
void sk_client_set_gate(sk_client *client, enum sk_gate_kind kind, sk_gate *gate);

#endif

// Transactions are not there yet. Clients send MULTI, its commands and EXEC in one go, without waiting for an answer:
// if only MULTI and EXEC were refused, the commands between them would be done one by one. So MULTI sets a gate
// (client/gate.h) that answers them.
#include "node/command/family.h"

#include "base/alloc.h"
#include "base/list.h"

typedef struct transaction {
    sk_gate gate;
} transaction;

static bool ends(sk_slice name)
{
    static const char *const names[] = {"exec", "discard", "reset", "quit"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (sk_slice_equal_nocase(name, names[i])) return true;
    }
    return false;
}

static bool keeps(sk_gate *gate, sk_client *client, const sk_request *request, sk_reply *reply)
{
    if (ends(request->argv[0])) return false;
    sk_reply_error(reply, "ERR not done, for it is part of a MULTI that was refused: EXEC or DISCARD ends it");
    return true;
}

static void close_transaction(sk_gate *gate)
{
    sk_free(SK_CONTAINER(gate, transaction, gate));
}

static const sk_gate_ops ops = {.keeps = keeps, .close = close_transaction};

void sk_node_run_multi(sk_node_call *call)
{
    transaction *begun = sk_alloc_zeroed(sizeof *begun);
    begun->gate.ops = &ops;
    sk_client_set_gate(call->client, SK_GATE_TRANSACTION, &begun->gate);
    sk_reply_error(&call->reply, "ERR MULTI is not supported yet: commands up to EXEC or DISCARD are not done");
}

// False: there was none.
static bool end(sk_client *client)
{
    bool begun = client->gates[SK_GATE_TRANSACTION];
    sk_client_set_gate(client, SK_GATE_TRANSACTION, NULL);
    return begun;
}

void sk_node_run_exec(sk_node_call *call)
{
    sk_reply_error(&call->reply, end(call->client) ? "EXECABORT Transaction discarded because of previous errors."
                                                   : "ERR EXEC without MULTI");
}

void sk_node_run_discard(sk_node_call *call)
{
    if (end(call->client)) sk_reply_simple(&call->reply, "OK");
    else sk_reply_error(&call->reply, "ERR DISCARD without MULTI");
}

// READMODE: how fresh the reads of this connection must be (docs/programming/spaces.md).
#include "server/command/family.h"

#include <stdio.h>
#include "resp/number.h"

enum { STALENESS_MS_MAX = 24 * 3600 * 1000 };

// Whatever does not know about the bound reads linearizably, which is within it.
static void set_bounded(sk_node_call *call)
{
    int64_t ms;
    if (call->argc != 3 || !sk_number_parse(call->argv[2], &ms) || ms < 1 || ms > STALENESS_MS_MAX) {
        sk_reply_errorf(&call->reply, "ERR READMODE bounded takes milliseconds, from 1 to %d", STALENESS_MS_MAX);
        return;
    }
    call->client->read_mode = SK_READS_LINEARIZABLE;
    call->client->staleness_ms = (uint32_t)ms;
    sk_reply_simple(&call->reply, "OK");
}

void sk_node_run_readmode(sk_node_call *call)
{
    sk_client *client = call->client;
    if (call->argc > 1 && sk_slice_equal_nocase(call->argv[1], "bounded")) {
        set_bounded(call);
        return;
    }
    if (call->argc > 2) {
        sk_call_wrong_arity(call);
        return;
    }
    if (call->argc == 1) {
        char bounded[24];
        (void)snprintf(bounded, sizeof bounded, "bounded %u", client->staleness_ms);
        sk_reply_text(&call->reply, client->staleness_ms ? bounded : sk_reads_mode_name(client->read_mode));
        return;
    }
    enum sk_reads_mode mode = sk_slice_equal_nocase(call->argv[1], "tentative") ? SK_READS_TENTATIVE : SK_READS_DEFAULT;
    bool known = mode || sk_slice_equal_nocase(call->argv[1], "default") || sk_reads_mode_parse(call->argv[1], &mode);
    if (!known) {
        sk_reply_error(
            &call->reply,
            "ERR READMODE is linearizable, bounded MS, session, local, tentative, or default (each space's own)");
        return;
    }
    client->read_mode = mode;
    client->staleness_ms = 0;
    sk_reply_simple(&call->reply, "OK");
}

// SCRUB: starts a pass of this node's scrub, and reports on it.
#include "server/command/family.h"

void sk_node_run_scrub_start(sk_node_call *call)
{
    sk_scrub_start(&call->node->scrub);
    sk_reply_simple(&call->reply, "OK");
}

void sk_node_run_scrub_status(sk_node_call *call)
{
    const sk_scrub *scrub = &call->node->scrub;
    sk_scrub_counts pass = sk_scrub_latest(scrub);
    sk_reply *reply = &call->reply;
    sk_reply_map(reply, 9);
    sk_pair_integer(reply, "running", scrub->phase != SK_SCRUB_IDLE);
    sk_pair_integer(reply, "repairing", sk_scrub_is_repairing(scrub));
    sk_pair_integer(reply, "passes", scrub->counts.passes);
    sk_pair_integer(reply, "bytes", pass.bytes);
    sk_pair_integer(reply, "damaged", pass.damaged);
    sk_pair_integer(reply, "unreadable", pass.unreadable);
    sk_pair_integer(reply, "equal", pass.equal);
    sk_pair_integer(reply, "different", pass.different);
    sk_pair_integer(reply, "not_compared", pass.not_compared);
}

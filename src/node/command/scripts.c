// SCRIPT. Which scripts are known is a part of the state of the space where they run (node/space/scripts.h): the
// default one, or that of SELECT.
#include "node/command/family.h"

// Where the scripts of this connection run. NULL: it has been replied why there are none.
static sk_space *find_space(sk_node_call *call)
{
    sk_route route;
    switch (sk_route_find(&call->node->router, call->client, call->client->last_command, call->argc, call->argv, &route,
                          &call->reply)) {
    case SK_ROUTE_GO: break;
    case SK_ROUTE_WAIT:
        sk_reply_error(&call->reply, "TRYAGAIN the space of this connection is not open here yet");
        return NULL;
    case SK_ROUTE_REFUSED: return NULL;
    }
    if (!route.space->protocol->mergeable) return route.space;
    sk_reply_errorf(
        &call->reply,
        "ERR scripts need one order of all changes, which space '%s' does not have: use one of PROTOCOL raft",
        route.space->name);
    return NULL;
}

// Its slot is answered by the space.
static void order(sk_node_call *call, sk_space *space)
{
    if (sk_proposals_full(&sk_engine_of(space)->pending.proposals)) {
        sk_reply_error(&call->reply,
                       "CLUSTERDOWN too many requests wait for this space: certainly not applied, try again");
        return;
    }
    call->deferred = true;
    sk_engine_submit(sk_engine_of(space), call->client, call->slot, call->client->resp, false, call->argc, call->argv);
}

void sk_node_run_script_exists(sk_node_call *call)
{
    sk_space *space = sk_call_too_many(call, 2) ? NULL : find_space(call);
    if (space) order(call, space);
}

void sk_node_run_script_load(sk_node_call *call)
{
    sk_space *space = find_space(call);
    if (space && sk_scripts_check(&space->scripts, call->argv[2], call->reply.out)) order(call, space);
}

void sk_node_run_script_flush(sk_node_call *call)
{
    bool how = call->argc == 3 &&
               (sk_slice_equal_nocase(call->argv[2], "sync") || sk_slice_equal_nocase(call->argv[2], "async"));
    sk_space *space = call->argc == 2 || how ? find_space(call) : NULL;
    if (space) order(call, space);
    else if (call->argc != 2 && !how) sk_reply_error(&call->reply, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
}

void sk_node_run_script_kill(sk_node_call *call)
{
    sk_reply_error(&call->reply, "NOTBUSY No scripts in execution right now.");
}

void sk_node_run_script_debug(sk_node_call *call)
{
    if (sk_slice_equal_nocase(call->argv[2], "no")) sk_reply_simple(&call->reply, "OK");
    else sk_reply_error(&call->reply, "ERR scripts are not run step by step here");
}

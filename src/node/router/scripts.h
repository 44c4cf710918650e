// Which spaces run scripts.
#ifndef SK_NODE_ROUTER_SCRIPTS_H
#define SK_NODE_ROUTER_SCRIPTS_H

#include "protocol/protocol.h"

// A script runs on a fork of the leader's keys, and the other nodes take its writes on trust.
static inline bool sk_scripts_run_in(const sk_protocol *protocol)
{
    return protocol->kind == SK_KIND_KEYS && sk_protocol_trusts_leader(protocol);
}

#endif

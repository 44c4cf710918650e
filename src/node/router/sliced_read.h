// A read that makes its reply in slices (KEYS, SMEMBERS of a large set): a wait of its client (client/wait.h) over a
// job of its space's machine.
#ifndef SK_NODE_ROUTER_SLICED_READ_H
#define SK_NODE_ROUTER_SLICED_READ_H

#include "protocol/machine.h"

typedef struct sk_client sk_client;
typedef struct sk_space sk_space;

void sk_sliced_read_begin(sk_space *space, sk_client *client, uint64_t slot, sk_machine_job *job);

#endif

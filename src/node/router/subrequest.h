// A wait (client/wait.h) that asks spaces for things on its client's behalf, one at a time, and is polled when the
// answer is in `future.reply`. It outlives its client until that answer has come.
#ifndef SK_NODE_ROUTER_SUBREQUEST_H
#define SK_NODE_ROUTER_SUBREQUEST_H

#include "node/engine/engine.h"

typedef struct sk_subrequest {
    sk_wait wait;
    sk_future future;
    sk_list link;
    bool asking;
} sk_subrequest;

typedef struct sk_subrequests {
    sk_list list, resolved;
} sk_subrequests;

void sk_subrequests_init(sk_subrequests *subrequests);
void sk_subrequests_deinit(sk_subrequests *subrequests); // after the clients
void sk_subrequests_turn(sk_subrequests *subrequests);

// `subrequest` begins a zeroed allocation, which sk_subrequest_close frees. Its deadline is request-timeout.
void sk_subrequest_begin(sk_subrequests *subrequests, sk_subrequest *subrequest, const sk_wait_ops *ops,
                         sk_client *client, uint64_t slot);
// The same without sk_wait_begin, which frees it at once if the client has gone and nothing has been asked.
void sk_subrequest_init(sk_subrequests *subrequests, sk_subrequest *subrequest, const sk_wait_ops *ops,
                        sk_client *client);
void sk_subrequest_close(sk_wait *wait); // as, or at the end of, ops->close

void sk_subrequest_submit(sk_subrequest *subrequest, sk_space *space, sk_slice command);
void sk_subrequest_catch_up(sk_subrequest *subrequest,
                            sk_space *space); // an empty answer: this node has all acknowledged writes

#endif

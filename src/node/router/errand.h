// A wait (client/wait.h) that asks spaces for things on its client's behalf, one at a time, and is polled when the
// answer is in `future.reply`. It outlives its client until that answer has come.
#ifndef SK_NODE_ROUTER_ERRAND_H
#define SK_NODE_ROUTER_ERRAND_H

#include "node/engine/engine.h"

typedef struct sk_errand {
    sk_wait wait;
    sk_future future;
    sk_list link;
    bool asking;
} sk_errand;

typedef struct sk_errands {
    sk_list list, resolved;
} sk_errands;

void sk_errands_init(sk_errands *errands);
void sk_errands_deinit(sk_errands *errands); // after the clients
void sk_errands_turn(sk_errands *errands);

// `errand` is the first member of a zeroed allocation, which sk_errand_close frees. Its deadline is request-timeout.
void sk_errand_begin(sk_errands *errands, sk_errand *errand, const sk_wait_ops *ops, sk_client *client, uint64_t slot);
void sk_errand_close(sk_wait *wait); // as, or at the end of, ops->close

void sk_errand_submit(sk_errand *errand, sk_space *space, sk_slice command);
void sk_errand_catch_up(sk_errand *errand, sk_space *space); // an empty answer: this node has all acknowledged writes

#endif

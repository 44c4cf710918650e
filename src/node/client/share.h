// How processor time is divided among clients: in units of work (protocol/machine.h), in rounds.
//
//     a read that may run --(its client has something left of this round)--> runs at once
//                         --(it has not, or others of its own wait)--------> waits in the client's queue
//                         <--(a later round; clients take turns)-------------+
//
// A round is the time between two looks at the queues: the inputs and the turn up to them, or the work on them. All
// clients together have turn_work_max of it, and one alone a quarter of that; who has had its share waits for the next
// round, whoever asks for little does not.
// So a thousand costly requests of one client hold up itself. The last command of a share may go beyond it: each has a
// bound of its own.
//
// A client that does not read its replies has none made for it: its queue waits until they have gone.
#ifndef SK_NODE_SHARE_H
#define SK_NODE_SHARE_H

#include "base/ring.h"
#include "base/time.h"
#include "node/node.h"

typedef struct sk_client sk_client;
typedef struct sk_space sk_space;

typedef struct sk_share_read {
    uint64_t slot, routing;
    sk_ns deadline; // should it have to go to another space
    uint8_t resp;
    uint8_t *command; // owned
    size_t size;
} sk_share_read;

typedef struct sk_share {
    uint64_t round; // in which `taken` was
    uint64_t taken;
    sk_ring queue; // of sk_share_read, all for the client's space
} sk_share;

void sk_share_init(sk_share *share);
void sk_share_deinit(sk_share *share);

void sk_share_take(sk_client *client, uint64_t units);
bool sk_share_is_left(const sk_client *client);
bool sk_share_may_run(const sk_client *client); // a read of it, now: something is left, and nothing of its own waits
void sk_share_queue(sk_client *client, const sk_share_read *read, sk_slice command); // copied
// Nobody waits for what is in the queue any more. The client may be gone afterwards.
void sk_share_drop(sk_client *client);
void sk_share_leave(sk_space *space); // the space has been dropped: what waits is routed again
// A round's work on all queues and jobs. True: there is more.
bool sk_share_work(sk_node *node);

#endif

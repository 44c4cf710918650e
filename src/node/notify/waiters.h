// Clients in a blocking command (docs/programming/messages.md). Only its own node knows of a waiter. When that node sees something
// to take, it submits the command, which replies nil if somebody else was faster.
//
//     begin --> CONFIRMING --(this node is up to date)--> ASLEEP <------ nil ------+
//       |                                                   |                      |
//       +------------- there is something, and it is its turn ----------------> TAKING --> reply
//                                                                                  |
//                                                     its client has gone:    RETURNING what it took
//
// A waiter that an old catalogue has sent to the default space meets the fence there with its first step. It is
// MISROUTED until this node knows the key's space, and then begins again.
//
// Waiters for one key (and type, or consumer group) form a queue. Each has a ticket from a Lamport clock, and nodes
// advertise the first ticket of each queue. A waiter leaves one element to each node with an earlier ticket, but only
// for a moment, since that node may be stuck. XREAD takes nothing, so it has no queue and is never TAKING.
#ifndef SK_NODE_NOTIFY_WAITERS_H
#define SK_NODE_NOTIFY_WAITERS_H

#include "node/notify/adverts.h"
#include "node/router/router.h"
#include "redis/blocking.h"
#include "redis/notice.h"

typedef struct sk_waiters {
    sk_env *env;
    sk_router *router;
    sk_clients *clients;
    sk_spaces *spaces;
    sk_adverts *adverts;
    sk_list list;     // all, with those whose client has gone
    sk_list resolved; // their futures
    sk_list yielding; // those that leave an element to another node, by deadline
    sk_list locked;   // futures of attempts that wait for the end of a transaction across spaces
    bool changed;     // some key has, so a lock may be gone
    bool copy_moved;  // this node has lost its copy of a space
    sk_tree due;      // names of the queues to look at in this turn
    uint64_t ticket;  // the greatest seen
    size_t misrouted; // waiters in that state
    uint64_t catalogue_version;
    uint32_t users_version;
    sk_buffer name, reply;   // scratch
    uint64_t attempts;       // commands that it has submitted
    uint64_t returned, lost; // pops for clients that had gone: put back, or refused by the space
} sk_waiters;

void sk_waiters_init(sk_waiters *waiters, sk_router *router, sk_adverts *adverts);
void sk_waiters_deinit(sk_waiters *waiters); // after the clients

// The client is idle, and `request` is as the ordered `space` sees it. Opens a slot.
void sk_waiters_add(sk_waiters *waiters, sk_client *client, sk_space *space, const sk_request *request,
                    const sk_blocking *blocking);
void sk_waiters_notice(sk_waiters *waiters, const sk_space *space, const sk_notice *change);
void sk_waiters_advert(sk_waiters *waiters, sk_slice queue, uint64_t ticket); // of a peer
void sk_waiters_turn(sk_waiters *waiters);
sk_ns sk_waiters_deadline(const sk_waiters *waiters);

#endif

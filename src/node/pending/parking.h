// Requests that no space can take or finish right now. This room only puts them in the lists; the rooms above take them
// out.
//
//     turned away by a fence or a closed space --> parked --(this node routes by that version)--> routed again
//     its space is not open here yet           --> parked --(it opens)--------------------------> routed again
//     SPACE CREATE or SPACE DROP has begun     --> waiting --(its outcome is in the catalogue)--> answered
//     it has found a key locked                --> locked --(a pause)---------------------------> sent again
//     it is a script that has given way        --> locked --(at once)---------------------------> sent again
//
// All end within request-timeout. A parked request has certainly not been applied. Its connection runs nothing new
// until all its slots are answered, so later requests stay behind it. The lists are bounded by what the space's queues
// held, plus one request per connection.
#ifndef SK_NODE_PENDING_PARKING_H
#define SK_NODE_PENDING_PARKING_H

#include "node/client/client.h"
#include "node/space/space.h"

#define SK_REPLY_SPACES_CHANGING                                                                                 \
    "-TRYAGAIN the spaces are being changed and this node does not know enough yet: certainly not applied, try " \
    "again\r\n"

typedef struct sk_parked {
    sk_list link;
    sk_task task;     // keys as the client sent them
    uint64_t version; // route it by this catalogue version or a later one
    bool ordered;     // it needs a place in the log
    sk_ns retry_at;   // if it waits for a lock
    bool gave_way;    // it waits like one, but has met no lock (engine/give_way.h)
} sk_parked;

typedef struct sk_outcome_waiter {
    sk_list link;
    sk_client *client;
    uint64_t slot;
    uint32_t id; // with `version`: the arguments of sk_catalogue_outcome
    uint64_t version;
    sk_ns deadline;
} sk_outcome_waiter;

typedef struct sk_parking {
    sk_list parked;  // of sk_parked, oldest first; for the router
    sk_list waiting; // of sk_outcome_waiter; for the cluster
    sk_list locked;  // of sk_parked, with keys as their space sees them; for commit/locked.h
    bool look;       // routing the parked requests may succeed now
} sk_parking;

void sk_parking_init(sk_parking *parking);
void sk_parking_deinit(sk_parking *parking);
sk_ns sk_parking_deadline(const sk_parking *parking);

// These copy the task.
void sk_park(sk_parking *parking, const sk_task *task, bool ordered, uint64_t version);
// For a request that had been routed to `from`: restores the prefix of its keys. Answers TRYAGAIN after too many tries.
void sk_park_again(sk_parking *parking, const sk_space *from, const sk_task *task, bool ordered, uint64_t version);
// For a proposal that got an internal reply (catalogue/internal_reply.h).
void sk_park_by_reply(sk_parking *parking, const sk_space *from, const sk_task *task, sk_slice reply);
void sk_park_locked(sk_parking *parking, const sk_space *from, const sk_task *task, bool write);
void sk_park_given_way(sk_parking *parking, const sk_space *from, const sk_task *task);
void sk_parked_free(sk_parked *parked); // also removes it from the list

// A read must stay behind an earlier request of its connection that waits for a lock.
static inline bool sk_is_behind_locked(const sk_task *read)
{
    const sk_client *client = read->client;
    return client->exclusive && read->slot > client->slot_first && sk_client_slot(client, read->slot - 1)->locked;
}

// When to try again for a lock that a request of this size has been waiting for.
sk_ns sk_locked_retry_at(sk_ns now, sk_ns since, size_t size);

#endif

// The leader's orders about standing leases (redis/keyspace/standing.h): commands of control entries, from level 6 on.
//
//     u8 SK_CONTROL_LEASE; varints: the leader's epoch, token, ttl_ms, lapse_ms; the lock's name
#ifndef SK_NODE_SPACE_LEASE_ORDERS_H
#define SK_NODE_SPACE_LEASE_ORDERS_H

#include "node/space/space.h"

enum { SK_CONTROL_LEASE = 80 }; // beside those of controls.h

typedef struct sk_lease_order {
    uint64_t token;
    uint64_t ttl_ms; // not 0: the holder of `lock` is to stand
    sk_slice lock;
    uint64_t lapse_ms; // if ttl_ms is 0, the lease had run out by this time
} sk_lease_order;

void sk_lease_order_write(sk_buffer *out, uint64_t epoch, const sk_lease_order *order);
void sk_lease_order_apply(sk_space *space, sk_slice order); // ignores other orders, and those of an earlier epoch

// What the two orders do. Both do nothing where they no longer fit.
void sk_lease_stand(sk_keyspace *keyspace, sk_slice lock, uint64_t token, uint64_t ttl_ms); // or prolongs
void sk_lease_lapse(sk_keyspace *keyspace, uint64_t token, uint64_t by_ms); // unless entries have promised more

#endif

// Keeps a site from taking its address from another site, such as its successor (RFC 5227, section 2.1).
//
// A *rival* is a host that answers for the address, and accepts a connection there at this node's client port, but not at
// every port. So a router with proxy ARP is none, even if it intercepts connections, and neither is another broker. A member
// that hangs has lost the address before the first attempt.
//
//   R1  A site that has not held the address since this process started waits while there is a rival.
//   R2  Any other takes it without looking, so that a failover is never delayed, unless the site is replaced.
//   R3  A holder steps aside if its site is replaced and another host probes for the address: the old site booted first.
//       So does one whose rival comes back soon and takes the address by R2. It then begins again with R1.
#ifndef SK_CONNECTORS_ADDRESS_RIVAL_H
#define SK_CONNECTORS_ADDRESS_RIVAL_H

#include "connectors/address/stranger.h"

enum { SK_RIVAL_DIALS = 3 };

// Start with the struct zeroed. The caller keeps the first four fields up to date.
typedef struct sk_rival_watch {
    uint16_t client_port, mqtt_port; // 0: none
    bool site_has_held;
    bool site_is_replaced; // as its backups show

    // private
    sk_ns began_at, dial_at, accepted_at, stepped_aside_at;
    int sockets[SK_RIVAL_DIALS]; // -1: not dialled
    bool has_dialled;
} sk_rival_watch;

enum sk_rival_verdict { SK_RIVAL_NONE, SK_RIVAL_UNSURE, SK_RIVAL_FOUND };

// Call it at each renewal of the claim until the address is taken. It does not block. If it cannot ask, it finds none.
enum sk_rival_verdict sk_rival_look(sk_rival_watch *watch, sk_stranger_watch *stranger, const sk_floating *address,
                                    sk_ns now);
// Call it while the address is held. True: remove the address, but keep the claim.
bool sk_rival_step_aside(sk_rival_watch *watch, const sk_stranger_watch *stranger, sk_ns now);
void sk_rival_stop_looking(sk_rival_watch *watch);

#endif

// Ends the connections that clients still hold to the address's former machine, by CTDB's "tickle" acknowledgements.
//
// A client gets a segment from the address with a sequence number that is out of its window. It answers with an
// acknowledgement that has the right numbers (RFC 9293, section 3.10.7.4). This machine has no such connection, so its
// kernel replies with a reset that the client accepts. A connection that this machine does have is not harmed.
#ifndef SK_CONNECTORS_ADDRESS_TICKLE_H
#define SK_CONNECTORS_ADDRESS_TICKLE_H

#include "connectors/address/connections.h"

// Start with the struct zeroed.
typedef struct sk_tickling {
    unsigned parts_done; // over all rounds
} sk_tickling;

// Call it about twice a second after taking the address, with the same list, until it is done. It does not block, and
// needs CAP_NET_RAW. 1: there is more to send; 0: it is done; -1: see errno.
int sk_tickle(sk_tickling *tickling, const sk_floating *address, const sk_connections *list);

#endif

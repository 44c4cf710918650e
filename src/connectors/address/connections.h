// The TCP connections that clients have to a virtual IP address. The holder lists them and tells the standbys, so that
// its successor can end them (tickle.h). They are spread over parts, so that one change is a short message.
//
//     news: any number of parts, each as u8 its number, varint size, and the bytes of its connections
//
// A part in the news replaces the one that was known. A connection that has ended may linger, which does no harm.
#ifndef SK_CONNECTORS_ADDRESS_CONNECTIONS_H
#define SK_CONNECTORS_ADDRESS_CONNECTIONS_H

#include "base/bytes.h"
#include "connectors/address/interface.h"

enum { SK_CONNECTION_PARTS = 64, SK_CONNECTIONS_IN_PART_MAX = 2048 };

// All is in network byte order. An IPv4 address has the first four bytes.
typedef struct sk_client_connection {
    uint8_t own_port[2], client_port[2], client[16];
} sk_client_connection;

// A zeroed list is empty.
typedef struct sk_connections {
    sk_buffer parts[SK_CONNECTION_PARTS]; // each is an array of sk_client_connection
    uint64_t untold;                      // a bit for each part that is still to be sent
    unsigned next_told, next_repeated;    // indexes into `parts`
} sk_connections;

void sk_connections_add(sk_connections *list, const sk_client_connection *connection);
// Replaces the list by the connections that this machine has at the address. 0, or -1 with errno.
int sk_connections_list(sk_connections *list, const sk_floating *address);
// Appends what has changed, up to a bound, and repeats some other parts for standbys that have missed them.
void sk_connections_tell(sk_connections *list, sk_buffer *news);
void sk_connections_hear(sk_connections *list, sk_slice news); // It stops at the first part that is malformed.
void sk_connections_deinit(sk_connections *list);

#endif

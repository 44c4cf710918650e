// What the host does when machines get new addresses, as from a new router. The daemon decides when.
#ifndef SK_HOST_MOVING_H
#define SK_HOST_MOVING_H

#include "host/host.h"

// Peer ports, as host:port with commas between. They are dialled for every peer that has no link: its hello says who
// is where. They replace those of the last call.
void sk_moving_try(sk_host *host, sk_slice addresses);
// True only if it is a numeric address, and certainly not this machine's.
bool sk_moving_has_lost(const char *address);
// The machine's address on a direct link to a peer. False: there is none.
bool sk_moving_find_own(const sk_host *host, char out[SK_HOST_NAME_MAX]);
// Asks for a certificate with the next address, and cuts the links, since peers learn a node's address from its hello.
void sk_moving_announce(sk_host *host, const char *old, const char *next);

#endif

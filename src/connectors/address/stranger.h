// Notices another host that answers for the address which this machine claims (RFC 5227, section 2.4; RFC 4861, section
// 7.2). It asks every few seconds, and hears the other's announcements too. It needs CAP_NET_RAW.
#ifndef SK_CONNECTORS_ADDRESS_STRANGER_H
#define SK_CONNECTORS_ADDRESS_STRANGER_H

#include "base/time.h"
#include "connectors/address/interface.h"

enum { SK_HARDWARE_SIZE = 6 };

// Zeroed, it is closed.
typedef struct sk_stranger_watch {
    bool is_open;
    int socket;
    sk_ns ask_at, heard_at;
    sk_ns probed_at; // when another host last asked as this one does, so that it has the address or wants it
    uint8_t hardware[SK_HARDWARE_SIZE]; // the stranger's address
    sk_ns asked_at, in_step_at;         // when the stranger itself last asked, and last did so at a holder's pace
} sk_stranger_watch;

// Does not block. Call it about twice a second while the claim is held. 1: a stranger has answered lately; 0: none has;
// -1: see errno.
int sk_stranger_look(sk_stranger_watch *watch, const sk_floating *address, sk_ns now);
// The stranger also asks at a holder's pace. Other hosts ask in bursts, or seldom. A holder cannot dial it to find out.
bool sk_stranger_is_site(const sk_stranger_watch *watch, sk_ns now);
void sk_stranger_close(sk_stranger_watch *watch);

#endif

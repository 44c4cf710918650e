// An address on a network interface of this machine. Functions return 0, or -1 with errno.
#ifndef SK_CONNECTORS_ADDRESS_INTERFACE_H
#define SK_CONNECTORS_ADDRESS_INTERFACE_H

#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

typedef struct sk_floating {
    int family;
    uint8_t bytes[16];
    char device[IF_NAMESIZE]; // empty: the one that has another address in the same subnet
    unsigned renewals;        // since it was added
} sk_floating;

bool sk_floating_parse(sk_floating *address, const char *text);
bool sk_floating_is_here(const sk_floating *address); // on any interface
// Whether another host on one of this machine's subnets answers for it within half a second. It needs no capability.
bool sk_floating_is_taken(const sk_floating *address);
bool sk_floating_is_permitted(void); // this process has the capabilities to add and to announce an address
int sk_floating_find_device(sk_floating *address);
bool sk_floating_has_carrier(const sk_floating *address); // the kernel takes an address without one, too
// Or renews it. The kernel takes it away after so many seconds, whatever becomes of this process.
int sk_floating_add(const sk_floating *address, uint32_t seconds);
int sk_floating_remove(sk_floating *address);
// After each add: tells the neighbours if that is due, by a gratuitous ARP request or an unsolicited neighbour
// advertisement. One that fails is due again.
int sk_floating_announce(sk_floating *address);

#endif

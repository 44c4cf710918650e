// Which virtual IP addresses this machine should leave to others. Ports are each machine's own setting, and devices that
// dial one which the holder lacks are refused.
//
// It leaves an address to a member that is in reach, is ready to hold it, and serves all of its ports and more. That is a
// strict order, so some machine that is ready always competes for the claim.
#ifndef SK_SERVER_COMMAND_ADDRESS_CHOICE_H
#define SK_SERVER_COMMAND_ADDRESS_CHOICE_H

#include "server/command/command.h"

// Returns a set as in sk_site_vitals. `ports` are this machine's, as in sk_address_vitals.
uint64_t sk_addresses_to_leave(const sk_node *node, const uint16_t *ports);

#endif

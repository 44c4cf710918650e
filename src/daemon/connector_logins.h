// Every card of a site has the passwords of its connectors, and one of those fetches all data. A restored or recovered
// site cannot know which cards have been lost or stolen, so its connectors get new passwords. Nobody has to learn them.
#ifndef SK_DAEMON_CONNECTOR_LOGINS_H
#define SK_DAEMON_CONNECTOR_LOGINS_H

#include "acl/user.h"
#include "protocol/machine.h"

// For a state that no node runs. A user whose connector is gone keeps no password. False: there was no such user.
bool sk_connector_logins_renew(sk_user_table *users, sk_machine *system);

#endif

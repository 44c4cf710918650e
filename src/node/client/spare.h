// The places beyond clients-max at the client port. A program that leaks connections must shut out neither the
// administrator who comes to stop it, nor the connectors that tell of alarms.
#ifndef SK_NODE_CLIENT_SPARE_H
#define SK_NODE_CLIENT_SPARE_H

#include "acl/user.h"
#include "node/client/client.h"

// Call before the client is logged in as this user. True: there is no place for that user, and the client is being closed.
bool sk_client_lacks_place(sk_client *client, const sk_user *user);

#endif

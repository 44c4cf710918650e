// SPACE KEY and SPACE SIGN: a node without an owner's key makes its own, and signs a genesis for an administrator.
#ifndef SK_SERVER_COMMAND_OWN_KEY_H
#define SK_SERVER_COMMAND_OWN_KEY_H

#include "server/command/family.h"

void sk_reply_own_signature(sk_node_call *call, const sk_space_record *record); // may reply with an error

#endif

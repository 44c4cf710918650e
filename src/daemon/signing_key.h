// A node's key for pbft and chain spaces and ledgers. It is one of two kinds.
//
//   an owner's key    the setting signing-key names it. Only its owner signs a genesis with it, by `skein trust sign`
//   the node's own    signing.key in the data directory, made when it is first asked for. It signs for administrators
//
// Both functions return NULL, or what went wrong.
#ifndef SK_DAEMON_SIGNING_KEY_H
#define SK_DAEMON_SIGNING_KEY_H

#include "crypto/sign.h"
#include "daemon/settings.h"

// Called at the start. It fails only for an owner's key: without its own key, a node still serves all other spaces.
const char *sk_signing_key_load(const sk_settings *settings, sk_signer *out);
// The node's own key, which is durable when this returns. It is refused to a node that has an owner's.
const char *sk_signing_key_own(const sk_settings *settings, sk_signer *out);

#endif

// A client of a pbft space that believes no single node. It sends each command to all members as SPACE CALL. The
// command runs once, and its reply counts when f + 1 members have signed it.
#ifndef SK_CLIENT_SIGNED_H
#define SK_CLIENT_SIGNED_H

#include "client/remote.h"
#include "trust/trust.h"

// It must not be moved.
typedef struct sk_signed_client {
    sk_signer verifier;
    sk_trust trust;
    sk_buffer name; // of the space
    size_t count;
    sk_endpoint endpoints[SK_TRUST_MEMBERS_MAX];
    sk_remote remotes[SK_TRUST_MEMBERS_MAX];
    sk_buffer problems; // after a failed call: a line for each endpoint
} sk_signed_client;

// `anchor` is the reply to SPACE TRUST, from a node that the user trusts. Returns NULL or what is wrong; call deinit
// either way.
const char *sk_signed_init(sk_signed_client *client, sk_slice anchor, const sk_endpoint *endpoints, size_t count);
void sk_signed_deinit(sk_signed_client *client);
// Keys are given without the space's prefix. Appends the reply in RESP2 and returns 0. SK_EUNKNOWN: no reply got enough
// signatures within `timeout` (20 s at most), and the command may or may not have run.
int sk_signed_call(sk_signed_client *client, size_t argc, const sk_slice *argv, sk_ns timeout, sk_buffer *reply);

#endif

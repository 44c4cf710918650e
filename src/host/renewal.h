// Keeps the authority's key on every voter with data, and this node's certificate fit for use. It talks only over links
// on which both sides have shown a node's certificate, and stores nothing but the files of the TLS directory.
//
//     OFFER                          I have the key
//     WANT    rank                   send it, if it is of a newer authority than mine
//     KEY     PEM                    with the old authority's, while that is trusted
//     ASK     time, public key, hosts    my certificate is due. Ignored unless our clocks agree
//     STRETCH the same, and a first day  likewise, but the time is the site's. Ignored unless we agree on that
//     ANSWER  PEM, or nothing            nothing: your clock is right, but I have no key
//
// ASK and STRETCH end with a byte that says whether the newest authority is to sign. A node that has moved to it stays.
//
// A certificate is due when it is aging (tls/pki.h), if it lasts too long or has not begun, and if it lacks an address
// of this node. The node's key stays, so one rename replaces it. A node that has peers signs for itself only once one
// has confirmed its clock: a certificate from a wrong date would lock it out.
//
// A clock may stay so far behind the site's time that renewing by it does not help. The certificate is then *stretched*:
// it keeps its first day, and its end counts from the site's time. So it is valid whichever of the two is right.
#ifndef SK_HOST_RENEWAL_H
#define SK_HOST_RENEWAL_H

#include "host/security.h"

typedef struct sk_renewal sk_renewal;

typedef struct sk_renewal_ops {
    void (*send)(sk_renewal *renewal, sk_node_id peer, sk_slice frame); // over a link with TLS; peer 0: to all
    bool (*may_hold_key)(sk_renewal *renewal, sk_node_id node);
    bool (*is_alone)(sk_renewal *renewal);
    void (*reload)(sk_renewal *renewal); // the certificates of all ports
} sk_renewal_ops;

struct sk_renewal {
    const sk_renewal_ops *ops;
    sk_security *security;
    sk_ns renewed_at; // 0: not since the start
    bool hurries;     // its certificate is due until it is from the newest authority
};

// At the start, after a reload, every hour, and when the node is reached at a new address.
void sk_renewal_look(sk_renewal *renewal);
void sk_renewal_link_up(sk_renewal *renewal, sk_node_id peer);
void sk_renewal_receive(sk_renewal *renewal, sk_node_id peer, sk_slice payload);
// For a node that joins. Its certificate is stretched if this node's is.
struct sk_pki_subject sk_renewal_first_subject(const sk_security *security, sk_node_id node);

// The two steps by which `skein ca replace` moves a node to another authority. They give the node no input.
bool sk_renewal_trust(sk_renewal *renewal, sk_slice authorities, sk_buffer *why);
void sk_renewal_hurry(sk_renewal *renewal);

#endif

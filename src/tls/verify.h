// Decides whether a certificate is trusted: in a handshake, for connections that stay open, and for a node's own
// certificate when it is loaded. For src/tls only.
#ifndef SK_TLS_VERIFY_H
#define SK_TLS_VERIFY_H

#include "tls/x509.h"

typedef struct sk_trust_rules {
    X509_STORE *authorities;
    const char *pin;  // if set, only the chain's certificate with this fingerprint is trusted
    bool server;      // what it is used as; else a client
    bool node;        // it must be a node's
    bool revokes;     // `authorities` must have a valid revocation list of its issuer, and that must not name it
    const char *host; // if set, it must have this name or address
    bool common_name; // which may be its common name, if it has no alternative names
    // From dates.h. 0: the clock judges. Else expiry is judged by this time instead, and no certificate is too new.
    int64_t time;
    bool must_have_begun; // `time` judges first days after all, also those of revocation lists
} sk_trust_rules;

// X509_V_OK or the error. If `path` is given, success stores there the chain from `leaf` to its root, for the caller to
// free.
int sk_verify_chain(const sk_trust_rules *rules, X509 *leaf, sk_x509_list *others, sk_x509_list **path);
bool sk_verify_has_alternative_names(const X509 *leaf);
const char *sk_verify_text(int error); // static

#endif

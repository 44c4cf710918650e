// The part of joining that brings a node its certificate.
//
// The token of a cluster with TLS is SECRET.FINGERPRINT. The secret is sent only to a node whose certificate comes from
// the authority with that fingerprint. After NODE JOIN, NODE CERTIFY exchanges a new public key for a certificate.
//
// Each function returns 0, SK_EBUSY (try again) or SK_EINVAL, with the reason in `problem`.
#ifndef SK_DAEMON_ENROL_H
#define SK_DAEMON_ENROL_H

#include "client/remote.h"
#include "daemon/settings.h"

typedef struct sk_enrolment {
    const sk_settings *settings;
    sk_tls *tls; // for the connection to the member; NULL: the cluster has no TLS
    char dir[SK_TLS_PATH_MAX];
    bool has_certificate;
    sk_tls_problem problem;
} sk_enrolment;

int sk_enrolment_init(sk_enrolment *enrolment, const sk_settings *settings);
void sk_enrolment_deinit(sk_enrolment *enrolment); // after a failure too
// Before NODE JOIN, so that the token is not spent on a node that could not get a certificate.
int sk_enrolment_check(sk_enrolment *enrolment, sk_remote *member, sk_ns deadline);
// After it: gets and saves a certificate, unless the directory has one for `node`. `address` is that of its peer port.
int sk_enrolment_finish(sk_enrolment *enrolment, sk_remote *member, sk_ns deadline, const char *nonce, uint32_t node,
                        const char *address);

// Finds out, before the token is used, what would keep this side from getting its certificate.
int sk_enrolment_prepare(sk_enrolment *enrolment, const sk_remote *member, const char *address);

#endif

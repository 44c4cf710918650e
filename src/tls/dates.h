// By which time the dates of a certificate are judged, since a machine's clock may be wrong by decades. For src/tls only.
//
// A node's own certificate is the evidence: its first day has passed, and its end has hardly passed by many years.
// Between the two, the site's time goes before the clock. Each function gives the `time` of verify.h.
#ifndef SK_TLS_DATES_H
#define SK_TLS_DATES_H

#include "tls/context.h"
#include "tls/x509.h"

// Nodes must link to find out whose clock is wrong, so a node that doubts its own refuses only certificates that had
// ended by its first day. None is too new: one that was made under a date ahead is renewed over that very link.
int64_t sk_dates_of_peer(const sk_tls *tls);
// If the clock is absurd, the latest time that may be true counts, so that no expired certificate gets in.
// Unless the clock is shown to be wrong, the later of it and the site's time counts, for the first day too.
int64_t sk_dates_of_client(const sk_tls *tls, bool *must_have_begun);
// A program on a node's own machine shares that node's clock, and must reach it to tell of the trouble.
int64_t sk_dates_of_server(const sk_tls *tls, const char *host, X509 *leaf);

#endif

// The hosts in a node's certificate, and the limits that an authority sets on them (RFC 5280, 4.2.1.6 and 4.2.1.10).
// Lists are separated by commas. For src/tls only.
#ifndef SK_TLS_NAMES_H
#define SK_TLS_NAMES_H

#include "base/bytes.h"
#include "tls/x509.h"

// These two append an extension in OpenSSL's notation, and a zero byte. Loopback is always included. Hosts may come
// from a joining node, so they are checked.
bool sk_names_of_node(uint32_t node, const char *hosts, sk_buffer *out, sk_tls_problem *problem);
bool sk_names_limits(const char *domains_and_networks, sk_buffer *out, sk_tls_problem *problem);

// `value` is in OpenSSL's notation; NULL: nothing is added.
bool sk_x509_extend(X509 *certificate, X509 *issuer, int id, const char *value);
// Whether the authority's limits, if it has any, permit all of these hosts.
bool sk_names_permitted(X509 *authority, const char *hosts, sk_tls_problem *problem);
// Whether an authority with these `limits`, from sk_names_limits, would permit the host.
bool sk_names_would_permit(const sk_buffer *limits, const char *host);
// Appends a certificate's first 64 names and first 64 addresses other than loopback, each with a comma.
void sk_names_list(X509 *certificate, sk_buffer *out);

#endif

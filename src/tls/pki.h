// A site's own certificate authority, kept in a directory (certificate.h names the files). Keys are ECDSA P-256, which
// every client library and browser knows. Keys and certificates are passed as PEM text.
//
// Each function returns false with `problem`. Files are replaced atomically and belong to their directory's owner.
#ifndef SK_TLS_PKI_H
#define SK_TLS_PKI_H

#include "base/bytes.h"
#include "tls/certificate.h"

enum { SK_PKI_DAYS = 5 * 365, SK_PKI_AUTHORITY_DAYS = 20 * 365 };

typedef struct sk_pki_subject {
    uint32_t node;     // 0: a client
    const char *user;  // of a client
    const char *hosts; // of a node: its names and addresses, separated by commas; loopback is always added
    int days;
} sk_pki_subject;

bool sk_pki_has(const char *dir, const char *name);              // whether the file exists
bool sk_pki_can_save(const char *dir, sk_tls_problem *problem);  // it may be written to, or made
bool sk_pki_can_issue(const char *dir, sk_tls_problem *problem); // it has the key of one of its authorities
bool sk_pki_check_hosts(const char *hosts, sk_tls_problem *problem);

// Makes the first authority, and in the same directory the certificate of the first node.
bool sk_pki_init(const char *dir, const sk_pki_subject *node, sk_tls_problem *problem);
// Makes a new authority, which issues from now on. Earlier ones stay trusted.
bool sk_pki_add_authority(const char *dir, sk_tls_problem *problem);
// Stops trusting all but the one that issues.
bool sk_pki_retire(const char *dir, sk_tls_problem *problem);
// Writes a new key, its certificate and the authorities to the directory `out`, as node.* or client.*.
bool sk_pki_issue(const char *dir, const sk_pki_subject *subject, const char *out, sk_tls_problem *problem);
// Describes the first *count certificates of a file, and sets *count.
bool sk_pki_describe(const char *dir, const char *name, sk_certificate *out, size_t *count, sk_tls_problem *problem);
// Whether the node's certificate has this name or address.
bool sk_pki_names_host(const char *dir, const char *host);

// ---- sk_pki_issue in three steps, so that a joining node's private key never leaves it ----

typedef struct sk_pki_bundle {
    sk_buffer key, public_key, certificate, authorities;
} sk_pki_bundle;

bool sk_pki_make_key(sk_pki_bundle *bundle, sk_tls_problem *problem); // fills key and public_key
// Takes public_key and fills certificate and authorities.
bool sk_pki_sign(const char *dir, const sk_pki_subject *subject, sk_pki_bundle *bundle, sk_tls_problem *problem);
bool sk_pki_save(const char *out, bool node, const sk_pki_bundle *bundle, sk_tls_problem *problem);
void sk_pki_bundle_deinit(sk_pki_bundle *bundle); // wipes the key

#endif

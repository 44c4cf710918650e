// What one side's TLS connections share: its certificate and key, and the authorities that it trusts.
//
// TLS 1.3, and 1.2 only on request. There is no early data or renegotiation. Every connection's certificate is
// checked against the authorities of the moment, also if its session is resumed (tickets.h).
#ifndef SK_TLS_CONTEXT_H
#define SK_TLS_CONTEXT_H

#include <stdbool.h>
#include "tls/certificate.h"

typedef struct sk_tls_config {
    const char *authorities;       // a PEM file; NULL: the system's
    const char *pin;               // instead: the fingerprint of the authority of the node that is dialled
    const char *certificate, *key; // PEM files; NULL: none
    uint32_t node;                 // the certificate must be this node's, and trusted; 0: it is not checked
    bool may_have_ended;           // that check leaves out the clock, which may be wrong
    const int64_t *site_ahead_s;   // the site's time minus the clock, or 0; it must outlive the context. NULL: unknown
    bool allow_1_2;
    const char *revoked;                // a PEM file of revocation lists, for the other side's certificate; NULL: none
    const char *ciphers, *ciphersuites; // OpenSSL's lists for TLS 1.2 and 1.3; NULL: ECDHE with AEAD
    uint16_t record_size;               // the most plain text in a record that is sent; 0: 16 KiB
    // For servers of other people.
    const char *alpn;  // the one protocol to name, of at most 255 bytes; it must outlive the context. NULL: none
    bool common_name;  // a certificate without alternative names may have the host as its common name
    bool any_key_mode; // the key's file may be open to all users
} sk_tls_config;

typedef struct sk_tls {
    struct ssl_ctx_st *context;
    struct x509_store_st *authorities;
    struct bio_method_st *transport; // made by the first session
    const char *pin;
    uint64_t trusted, ciphers; // hashes of the authorities, and of the lists of ciphers
    const char *alpn;
    bool revokes, common_name;
    uint16_t record_size;
    uint32_t loads;   // how often it was reloaded
    int64_t time_min; // a time that is known to have passed (dates.h)
    const int64_t *site_ahead_s;
    sk_certificate own, authority; // of a node: its certificate and the root above it
} sk_tls;

// When a node's certificate or its root ends.
static inline int64_t sk_tls_valid_until(const sk_tls *tls)
{
    return tls->own.not_after < tls->authority.not_after ? tls->own.not_after : tls->authority.not_after;
}

// NULL with `problem`. config->pin must outlive it.
sk_tls *sk_tls_open(const sk_tls_config *config, sk_tls_problem *problem);
// Reads the files again. Open sessions go on. After a failure nothing has changed.
bool sk_tls_reload(sk_tls *tls, const sk_tls_config *config, sk_tls_problem *problem);
void sk_tls_replace(sk_tls *tls, sk_tls *fresh); // likewise, by one that has had no session; frees that
void sk_tls_close(sk_tls *tls);                  // after its sessions; NULL is allowed

#endif

// Certificates and keys as OpenSSL's objects: reading them, and what they say. For src/tls only.
#ifndef SK_TLS_X509_H
#define SK_TLS_X509_H

#include "tls/certificate.h"
#include "tls/openssl.h"

typedef STACK_OF(X509) sk_x509_list;

// Fills `problem` and returns false.
bool sk_tls_fail(sk_tls_problem *problem, const char *format, ...) __attribute__((format(printf, 2, 3)));
// Loads OpenSSL. The readers below do so themselves.
bool sk_x509_ready(sk_tls_problem *problem);

// All certificates of a PEM file. NULL if there is none, or if one is cut short.
sk_x509_list *sk_x509_read(const char *path, sk_tls_problem *problem);
// NULL also if every user of the machine may read the file, or if the key has a passphrase.
EVP_PKEY *sk_x509_read_key(const char *path, sk_tls_problem *problem);
EVP_PKEY *sk_x509_read_any_key(const char *path, sk_tls_problem *problem); // whoever else may read its file
// Adds all revocation lists of a PEM file to the store. False if there is none, or if one is cut short.
bool sk_x509_read_revoked(const char *path, X509_STORE *store, sk_tls_problem *problem);

X509 *sk_x509_at(const sk_x509_list *list, int index); // NULL behind the last
void sk_x509_list_free(sk_x509_list *list);            // with its certificates; NULL is allowed

sk_certificate sk_x509_describe(X509 *certificate);
bool sk_x509_has_signed(X509 *issuer, X509 *certificate);

#endif

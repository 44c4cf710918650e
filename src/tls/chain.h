// Completes a server's certificate with the intermediate authorities that its clients need to see.
#ifndef SK_TLS_CHAIN_H
#define SK_TLS_CHAIN_H

#include "base/bytes.h"
#include "tls/certificate.h"

// If the PEM file `certificate` has only one, and `authorities` has issuers of it that are no roots, appends it and those
// to `out`, as PEM. False with `problem` if a file cannot be read.
bool sk_tls_complete_chain(const char *certificate, const char *authorities, sk_buffer *out, sk_tls_problem *problem);

#endif

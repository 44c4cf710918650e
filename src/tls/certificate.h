// What Skein reads in a certificate, and the files of a TLS directory.
#ifndef SK_TLS_CERTIFICATE_H
#define SK_TLS_CERTIFICATE_H

#include <stdbool.h>
#include <stdint.h>

#define SK_TLS_AUTHORITIES   "ca.crt" // all that are trusted
#define SK_TLS_AUTHORITY_KEY "ca.key" // on the voters with data
#define SK_TLS_NODE_CERT     "node.crt"
#define SK_TLS_NODE_KEY      "node.key"

// A node's certificate has this URI, followed by the node's number, among its alternative names.
#define SK_TLS_NODE_URI "skein:node:"
// A user's has one of these, followed by the number that sk_certificate describes.
#define SK_TLS_ISSUED_URI  "skein:issued:"
#define SK_TLS_MACHINE_URI "skein:machine:"

#define SK_TLS_AUTHORITY_NAME "Skein authority " // and a number

enum {
    SK_TLS_NAME_MAX = 65,
    SK_TLS_FINGERPRINT_MAX = 33,
    SK_TLS_PATH_MAX = 300,
    SK_TLS_CIPHERS_MAX = 1024,
    SK_TLS_DAY_S = 86400,
    SK_TLS_CLOCK_MIN = 1735689600, // 2025-01-01: an earlier clock has not been set
};

typedef struct sk_certificate {
    uint32_t node;                            // 0: not a node's
    char name[SK_TLS_NAME_MAX];               // its one common name, if that is printable ASCII; else empty
    char fingerprint[SK_TLS_FINGERPRINT_MAX]; // the first 128 bits of its SHA-256, in hexadecimal
    int64_t not_before, not_after;            // seconds since 1970
    uint64_t issued_ms; // a user's generation (acl/generation.h). Without one, the time of issue as far as it is known
    uint64_t machine;   // the tag of the machine whose saved login it is; 0: none
} sk_certificate;

// What went wrong, for the operator.
typedef struct sk_tls_problem {
    char text[480];
} sk_tls_problem;

#endif

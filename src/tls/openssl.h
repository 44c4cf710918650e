// OpenSSL 3, loaded at its first use: linking it would cost every node without TLS megabytes of memory. For src/tls
// only.
#ifndef SK_TLS_OPENSSL_H
#define SK_TLS_OPENSSL_H

#define OPENSSL_NO_DEPRECATED // its old names include sk_free
#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <stdbool.h>

typedef struct sk_openssl {
#define SYMBOL(name) __typeof__(name) *name;
#include "tls/openssl.def"
#undef SYMBOL
} sk_openssl;

extern sk_openssl sk_ssl;

// Fills sk_ssl. False: the library is not installed.
bool sk_openssl_load(void);
// The reason of OpenSSL's first queued error, as static text. Empties the queue.
const char *sk_openssl_reason(void);

#endif

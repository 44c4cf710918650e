// A client's TLS over two blocking functions, for libskein. Unlike session.h it uses no memory that ends the process
// when it runs out. Each has a context of its own: threads share nothing, and each connection reads the files anew.
#ifndef SK_TLS_BLOCKING_H
#define SK_TLS_BLOCKING_H

#include <stddef.h>
#include "tls/context.h"

typedef struct sk_tls_blocking {
    // Set by the owner. Both return how many bytes they have moved; 0 ends the connection.
    size_t (*receive)(struct sk_tls_blocking *self, char *into, size_t room);
    size_t (*send)(struct sk_tls_blocking *self, const char *bytes, size_t size);
    const char *host; // which the certificate must name

    const char *failure; // static text, if TLS itself has failed
    sk_tls *tls;
    struct ssl_st *ssl;
} sk_tls_blocking;

// Reads the files. It must not move from then on. Call close in any case.
bool sk_tls_blocking_open(sk_tls_blocking *self, const sk_tls_config *config, sk_tls_problem *problem);
void sk_tls_blocking_close(sk_tls_blocking *self); // sends nothing; zeroes are allowed
// As the two functions above. The first call shakes hands. After 0, only close may follow.
size_t sk_tls_blocking_receive(sk_tls_blocking *self, char *into, size_t room);
size_t sk_tls_blocking_send(sk_tls_blocking *self, const char *bytes, size_t size);

#endif

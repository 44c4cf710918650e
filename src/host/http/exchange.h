// One HTTP request and its response, parsed and framed by GNU libmicrohttpd.
//
// The library is loaded at the first request, because it brings GnuTLS with it and costs megabytes. It never sees the
// network. It gets one end of a socket pair, so that TLS and deadlines are those of every other stream. Each call here
// runs it until it has nothing left to do and appends its output to `out`; between calls its connections are suspended.
#ifndef SK_HOST_HTTP_EXCHANGE_H
#define SK_HOST_HTTP_EXCHANGE_H

#include "base/bytes.h"

typedef struct sk_http_library sk_http_library;

// The texts are valid until the response begins. Missing headers are NULL.
typedef struct sk_http_request {
    const char *method, *path;
    const char *host, *authorization, *requested_with;
} sk_http_request;

typedef struct sk_http_response {
    unsigned status;
    const char *type;
    const char *allow; // for 405
    sk_slice body;
    bool endless; // the body follows in calls of sk_http_push
} sk_http_response;

typedef struct sk_http_exchange {
    sk_http_library *library; // NULL: not begun, or ended
    sk_http_request request;
    // private
    sk_buffer *out;
    int fd; // our end of the pair; -1: closed
    struct MHD_Connection *connection;
    bool suspended;
    const sk_http_response *response;
    sk_slice pushed;
} sk_http_exchange;

sk_http_library *sk_http_library_open(void);          // NULL: it is not installed, or cannot start
void sk_http_library_close(sk_http_library *library); // after all exchanges have ended

// True: `request` is set. False: there are no descriptors, or the library refused the request and may have answered it.
bool sk_http_begin(sk_http_exchange *exchange, sk_http_library *library, sk_slice head, sk_buffer *out);
void sk_http_respond(sk_http_exchange *exchange, const sk_http_response *response);
void sk_http_push(sk_http_exchange *exchange, sk_slice bytes);
void sk_http_end(sk_http_exchange *exchange); // at any stage; harmless if it has not begun

#endif

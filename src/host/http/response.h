// Responses of the HTTP port.
#ifndef SK_HOST_HTTP_RESPONSE_H
#define SK_HOST_HTTP_RESPONSE_H

#include "host/http/message.h"

typedef struct sk_http_response {
    unsigned status;
    const char *type;
    const char *allow;   // for 405
    const char *headers; // further lines, or NULL
    sk_slice body;
    size_t more;      // bytes of the body that the caller sends after these
    uint64_t now_ms;  // the site's time, which the dashboard takes from the Date header
    bool endless;     // the body follows as events
    bool keeps_alive; // another request may follow on its connection
} sk_http_response;

unsigned sk_http_status_of(sk_slice error); // for a command's error reply

// These append. False: the request was HEAD, so no body is sent.
bool sk_http_write_response(sk_buffer *out, const sk_http_message *request, const sk_http_response *response);
void sk_http_write_event(sk_buffer *out, const sk_http_message *request, sk_slice data); // one line

#endif

// Checks on the head of a request (its first line and headers) before the HTTP library sees it. Versions of the library
// differ in what they tolerate. We refuse whatever a proxy in front of us could read differently, and all bodies.
#ifndef SK_HOST_HTTP_HEAD_H
#define SK_HOST_HTTP_HEAD_H

#include "base/bytes.h"

enum { SK_HTTP_HEAD_MAX = 8192 };
enum sk_http_verdict { SK_HTTP_MORE, SK_HTTP_WHOLE, SK_HTTP_BAD, SK_HTTP_TOO_LONG };

// WHOLE: `*size` is the size of the head.
enum sk_http_verdict sk_http_check_head(sk_slice input, size_t *size);

// Against DNS rebinding: is this Host header an address, a name that no outsider can register, or one of `names`
// (separated by commas)?
bool sk_http_host_allowed(const char *host, const char *names);

// Decodes "Basic ..." into `text`, which `user` and `password` then point into. False: it is something else.
bool sk_http_basic(const char *authorization, sk_buffer *text, sk_slice *user, sk_slice *password);

#endif

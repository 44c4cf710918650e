// One request by libcurl, and what the headers of its answer say. What a status means is left to each kind of connector.
//
//     if (!sk_http_open(&curl, &login, url)) ...
//     sk_http_add_header(&curl, &headers, "Content-Type: %s", type);
//     sk_http_set_body(&curl, headers, body);
//     enum sk_curl_result result = sk_http_perform(&curl, patience, &answer);
#ifndef SK_CONNECTORS_COMMON_HTTP_H
#define SK_CONNECTORS_COMMON_HTTP_H

#include "client/curl.h"

// Names of headers are read in any case: HTTP/2 and some proxies write them in lower case. 0 or empty: not said.
typedef struct sk_http_answer {
    int64_t date_s;         // Date, in seconds since 1970
    int64_t ahead_ms;       // by how much that was ahead of this machine's clock when it came
    uint64_t retry_after_s; // Retry-After, in either form
    int64_t retry_at_s;     // the same, if it is a date
    uint64_t range_from;    // the first byte that Content-Range names
    char etag[128];         // ETag, if it has only characters that need no escape in XML
} sk_http_answer;

// Loads libcurl and opens `curl` unless that is done, and sets the URL, which may be of any protocol. An open handle
// keeps its login and its connection. False: see `curl->error`.
bool sk_http_open(sk_curl *curl, const sk_curl_login *login, const char *url);
// Appends a line to a list, which begins as NULL. libcurl must be loaded.
void sk_http_add_header(sk_curl *curl, void **headers, const char *format, ...) __attribute__((format(printf, 3, 4)));
void sk_http_free_headers(sk_curl *curl, void *headers);
// Makes the request a POST. The headers and the body are borrowed until it has been performed.
void sk_http_set_body(sk_curl *curl, const void *headers, sk_slice body);
enum sk_curl_result sk_http_perform(sk_curl *curl, sk_ns patience, sk_http_answer *answer);

#endif

// One HTTP/1 request or response, parsed by llhttp from whatever pieces a stream brings. No I/O.
//
//     sk_http_message request = {0};
//     switch (sk_http_read(&request, input, &used)) ...     again with the bytes that follow, while it says MORE
//     sk_http_message_deinit(&request);
//
// Beyond the library's rules, we refuse what a proxy in front of us could read differently, because its versions
// differ there: a CR or LF alone, a folded or nameless header, and two headers for the host or the login.
#ifndef SK_HOST_HTTP_MESSAGE_H
#define SK_HOST_HTTP_MESSAGE_H

#include "base/bytes.h"

#define SK_HTTP_TEXT "text/plain; charset=utf-8"

enum { SK_HTTP_HEAD_MAX = 8192 };
enum { SK_HTTP_TARGET_MAX = 256 * 1024 }; // for `long_paths`. Grafana names every device when "All" is chosen
enum sk_http_progress { SK_HTTP_MORE, SK_HTTP_WHOLE, SK_HTTP_REFUSED };

typedef struct sk_http_message {
    // Set before the first read. Zeroes: a request without a body.
    bool is_response;
    size_t body_size_max;
    size_t (*body_size_max_of)(const struct sk_http_message *request); // sets that, once the head is read
    const char *long_paths; // NULL, or a text. A target whose path has it does not count towards the head's limit

    // Once it is WHOLE, and but for the body once `path` is set; valid until deinit.
    const char *method;
    const char *path; // with its escapes decoded, without the query
    const char *host; // from an absolute target, else from the header; NULL only with HTTP/1.0
    bool http_1_0;
    bool upgrade;   // "Connection: upgrade" and an Upgrade header: the bytes after `used` are the other protocol's
    sk_buffer body; // chunks are joined

    unsigned status; // of a response whose head is read; for a REFUSED request, the one to answer with
    const char *why; // REFUSED: a static line of text for the client
    struct sk_http_parser *parser;
} sk_http_message;

// Sets `*used`: all of `input` with MORE, and no byte beyond the message with WHOLE. Later calls repeat a final result.
enum sk_http_progress sk_http_read(sk_http_message *message, sk_slice input, size_t *used);
void sk_http_message_deinit(sk_http_message *message);

// The value of the first header with this name, or NULL. Case does not matter. Valid until the next read, or deinit.
const char *sk_http_header(const sk_http_message *message, const char *name);
// Replaces `value` by that of the query's first parameter with this name, decoded. False, and empty: there is none.
bool sk_http_parameter(const sk_http_message *request, const char *name, sk_buffer *value);
sk_slice sk_http_query_text(const sk_http_message *request); // what follows the ?, for form.h
// Whether any header with this name has `item` in its list, in any case.
bool sk_http_header_lists(const sk_http_message *message, const char *name, const char *item);
bool sk_http_accepts_gzip(const sk_http_message *request);
bool sk_http_has_long_target(const sk_http_message *request); // so far, it is longer than other heads may be

// Appends the status line, and a Date header if the clock has been set. The caller adds headers and the empty line.
void sk_http_write_status(sk_buffer *out, unsigned status);
void sk_http_write_status_at(sk_buffer *out, unsigned status, uint64_t now_ms); // by another clock than the machine's
// Appends a whole response of one line of text, which says that the connection closes.
void sk_http_write_refusal(sk_buffer *out, unsigned status, const char *why);

#endif

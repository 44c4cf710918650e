// POST /act: how the dashboard changes something. The header X-Skein-Command has one command as redis-cli takes it,
// from the list of the page's forms. The response has its reply, in RESP2.
//
// No page of another origin can send such a header, since we allow no CORS. And unlike a query, it does not end up in
// the logs of proxies.
//
// GET /may?commands=LINES takes such commands as /browse takes reads. It runs none, and replies 1 or 0 for each: whether
// the user has the right to it.
#ifndef SK_HOST_HTTP_ACT_H
#define SK_HOST_HTTP_ACT_H

#include "host/http/message.h"

// Appends the command in RESP, and returns 200. Any other status is a refusal, with a static text in `*why`.
unsigned sk_http_act_command(const sk_http_message *request, sk_buffer *out, const char **why);
bool sk_http_is_change(size_t argc, const sk_slice *argv); // it is on that list

#endif

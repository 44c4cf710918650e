// The request with which a client of MQTT opens a WebSocket (RFC 6455, section 4.2). Any path will do.
//
// A browser sends this request for every page, from inside the site's network, and names the page's origin. So that must
// be listed, or be the host that is asked. Without TLS, that host's name must also be one that nobody else can point at
// this node (login.h).
#ifndef SK_HOST_HTTP_UPGRADE_H
#define SK_HOST_HTTP_UPGRADE_H

#include "host/http/message.h"

// Appends the response to a whole request. False: it is a refusal. `origins` has blanks between them, or is "*".
// `hosts` is the setting http-hosts; NULL: any name will do.
bool sk_http_upgrade(const sk_http_message *request, const char *origins, const char *hosts, sk_buffer *out);

#endif

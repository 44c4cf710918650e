// What each path means. A route either has its response at once, which anybody may see, or names a command. That runs
// like any client's, so logins, rights and the audit log apply to HTTP without code of its own.
#ifndef SK_HOST_HTTP_ROUTES_H
#define SK_HOST_HTTP_ROUTES_H

#include "host/http/series/job.h"
#include "server/node.h"

typedef struct sk_http_route {
    sk_http_response response; // with a command: its reply is the body; if endless, it is repeated as events
    sk_buffer text;            // owns the body, unless that is static
    sk_buffer login, command;  // in RESP; empty: none
    const char *if_zero;       // the text of a 409, if the command replies 0
    size_t replies;            // browse.h: `command` has this many, and the body is their replies as they come
    bool is_dry;               // they are not run: each reply says whether its command is allowed
    sk_http_job *job;          // takes the body, after the login and `command` (SELECT) have passed
    bool is_query;             // that job takes error replies too, has its own time limit, and ends with its client
    bool space_is_optional;    // the job also runs if SELECT finds no such space
    bool login_is_optional;    // it is root:root, which InfluxDB's clients send unasked. It counts if there is a root
} sk_http_route;

// `route` must be zeroed. `hosts` is the setting http-hosts; NULL: any name will do. `tls_dir` may be empty.
void sk_http_route_find(sk_http_route *route, const sk_http_message *request, sk_node *node, const char *hosts,
                        const char *tls_dir);
void sk_http_route_deinit(sk_http_route *route);

#endif

#include "kit/published_port.h"

#include <stdlib.h>

#include "kit/ask.h"
#include "net/address.h"

static bool has_usual_port(const sk_endpoint *endpoint)
{
    return strtol(endpoint->port, NULL, 10) == SK_DEFAULT_PORT;
}

static bool may_be_published(const sk_endpoint *endpoint)
{
    return sk_address_is_loopback(endpoint->host) && !has_usual_port(endpoint);
}

void sk_published_port_resolve(const sk_endpoint *entry, sk_endpoint *member)
{
    if (!has_usual_port(entry) || !may_be_published(member)) return;
    json_t *members;
    (void)sk_ask_node(NULL, entry, (const char *const[]){"NODE", "LIST", NULL}, &members);
    sk_endpoint advertised, peer;
    bool is_inside = false, has_peer = false;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *one = json_array_get(members, i);
        if (sk_endpoint_parse(sk_ask_text(one, "client_address"), 0, &advertised) || !may_be_published(&advertised))
            continue;
        if (sk_ask_number(one, "self")) is_inside = true;
        else if (!strcmp(advertised.port, member->port))
            has_peer = !sk_endpoint_parse(sk_ask_text(one, "peer_address"), 0, &peer);
    }
    json_decref(members);
    if (!is_inside || !has_peer || sk_address_is_loopback(peer.host)) return;
    memcpy(member->host, peer.host, sizeof member->host);
    memcpy(member->port, entry->port, sizeof member->port);
}

#include "cli/cluster/ask_member.h"

#include "kit/published_port.h"

json_t *sk_cli_ask_member(const sk_node_view *node, const sk_endpoint *entry, const char *const *words)
{
    sk_endpoint endpoint = *entry;
    if (!node->answered || (!node->self && sk_endpoint_parse(node->client_address, 0, &endpoint))) return NULL;
    endpoint.credentials = entry->credentials;
    sk_published_port_resolve(entry, &endpoint);
    json_t *answer;
    sk_ask_node(NULL, &endpoint, words, &answer);
    return answer;
}

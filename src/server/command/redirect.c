// CLIENT CAPA redirect, as Valkey defines it: a node that does not lead answers reads and writes with the leader's address.
//
// A client follows by moving all its traffic there, so with several leaders it would go back and forth. Hence only one
// space redirects a connection: the selected one, or else the default one. Whenever it is not clear where to send the
// client, the node forwards the request as for any other.
#include "server/command/family.h"

void sk_node_run_client_capa(sk_node_call *call)
{
    for (size_t i = 2; i < call->argc; i++) call->client->redirects |= sk_slice_equal_nocase(call->argv[i], "redirect");
    sk_reply_simple(&call->reply, "OK");
}

// READWRITE too.
void sk_node_run_readonly(sk_node_call *call)
{
    if (!call->client->redirects) {
        sk_node_run_cluster_disabled(call);
        return;
    }
    call->client->reads_here = sk_slice_equal_nocase(call->argv[0], "readonly");
    sk_reply_simple(&call->reply, "OK");
}

static bool is_for_leader(const sk_client *client, const sk_command *command)
{
    if (command->flags & (SK_COMMAND_NODE | SK_COMMAND_PUBLISH) || !strncmp(command->name, "script|", 7)) return false;
    if (command->flags & SK_COMMAND_WRITE) return true;
    if (client->reads_here || client->staleness_ms) return false;
    return client->read_mode == SK_READS_DEFAULT || client->read_mode == SK_READS_LINEARIZABLE;
}

static bool goes_to(sk_node *node, const sk_client *client, const sk_request *request, const sk_space *space)
{
    sk_buffer ignored = {0};
    sk_route route;
    enum sk_route_result result = sk_route_find(&node->router, client, request->command, request->argc, request->argv,
                                                &route, &(sk_reply){.out = &ignored, .resp = client->resp});
    sk_buffer_deinit(&ignored);
    return result == SK_ROUTE_GO && route.space == space;
}

static bool is_loopback(const char *host)
{
    if (!strncmp(host, "::ffff:", 7)) host += 7;
    return !strncmp(host, "127.", 4) || !strcmp(host, "::1") || !strcmp(host, "localhost");
}

static bool is_on_loopback(const char *address)
{
    sk_client_address parts;
    return sk_client_address_split(address, &parts) && is_loopback(parts.host);
}

// False: there is none that this client is likely to reach. We may not reach it ourselves but through a relay. And a
// client on loopback stays on this machine, because only here it needs neither TLS nor a password.
static bool find_leader(sk_node *node, const sk_client *client, const sk_space *space, sk_client_address *out)
{
    sk_node_id leader = space->status.leader;
    if (!sk_peer_linked(&node->members, leader) || sk_members_is_witness(&node->members, leader)) return false;
    if (sk_members_peer(&node->members, leader)->relayed || !sk_client_address_of(node, leader, out)) return false;
    if (!is_on_loopback(client->address)) return !is_loopback(out->host);
    return is_loopback(out->host) && is_on_loopback(sk_member_table_find(&node->members.table, leader)->address);
}

bool sk_redirect(sk_node *node, const sk_client *client, const sk_request *request, sk_reply *refusal)
{
    const sk_space *space = sk_spaces_find(&node->spaces, client->bound ? client->bound : SK_SPACE_DEFAULT);
    if (!space || !sk_protocol_trusts_leader(space->protocol) || !is_for_leader(client, request->command)) return false;
    sk_client_address leader;
    if (!find_leader(node, client, space, &leader) || !goes_to(node, client, request, space)) return false;
    sk_reply_errorf(refusal, "REDIRECT %s:%s", leader.host, leader.port);
    return true;
}

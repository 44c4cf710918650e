// What a node says of its role in Redis's terms. Every node takes writes, so each is a master without replicas. With
// one-master, those that do not lead the default space are writable replicas of the one that does.
#include "server/command/family.h"

#include <stdlib.h>

typedef struct master_address {
    bool known;
    sk_slice host;
    long port;
} master_address;

bool sk_role_is_master(const sk_node *node)
{
    return !node->env.config.one_master || sk_space_leads(node->spaces.list[SK_SPACE_DEFAULT]);
}

static master_address find_master(sk_node *node)
{
    const sk_peer *peer = sk_members_peer(&node->members, node->spaces.list[SK_SPACE_DEFAULT]->status.leader);
    const char *colon = peer && peer->linked ? strrchr(peer->client_address, ':') : NULL;
    if (!colon) return (master_address){.host = sk_slice_text("?")};
    sk_slice host = sk_slice_make(peer->client_address, (size_t)(colon - peer->client_address));
    if (host.size >= 2 && host.data[0] == '[') host = sk_slice_make(host.data + 1, host.size - 2);
    return (master_address){.known = true, .host = host, .port = strtol(colon + 1, NULL, 10)};
}

void sk_role_append_info(sk_node *node, sk_buffer *out)
{
    if (sk_role_is_master(node)) {
        sk_buffer_append_text(out, "role:master\r\n");
        return;
    }
    master_address master = find_master(node);
    sk_buffer_printf(
        out, "role:slave\r\nmaster_host:%.*s\r\nmaster_port:%ld\r\nmaster_link_status:%s\r\nslave_read_only:0\r\n",
        SK_CALL_TEXT(master.host), master.port, master.known ? "up" : "down");
}

void sk_node_run_role(sk_node_call *call)
{
    sk_reply *reply = &call->reply;
    int64_t offset = (int64_t)call->node->spaces.list[SK_SPACE_DEFAULT]->applied;
    if (sk_role_is_master(call->node)) {
        sk_reply_array(reply, 3);
        sk_reply_text(reply, "master");
        sk_reply_integer(reply, offset);
        sk_reply_array(reply, 0);
        return;
    }
    master_address master = find_master(call->node);
    sk_reply_array(reply, 5);
    sk_reply_text(reply, "slave");
    sk_reply_bulk(reply, master.host);
    sk_reply_integer(reply, master.port);
    sk_reply_text(reply, master.known ? "connected" : "connect");
    sk_reply_integer(reply, offset);
}

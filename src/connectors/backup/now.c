#include "connectors/backup/now.h"

#include "kit/duration.h"

static const sk_ns node_patience = 10 * SK_S;

// This avoids NODE CLOCK, since a connector that an older release has added may not call it.
int64_t sk_backup_ask_time_s(sk_server *node)
{
    if (sk_server_ask(node, (const char *const[]){"BACKUP", "CLOCK", NULL})) return 0;
    return sk_resp_field(node->reply, "site")->integer / 1000;
}

int64_t sk_backup_now_s(sk_connector *connector)
{
    sk_server node;
    sk_server_init_node(&node, NULL, &connector->node, node_patience);
    int64_t now_s = sk_backup_ask_time_s(&node);
    sk_server_deinit(&node);
    return now_s > 0 ? now_s : sk_wall_ms() / 1000;
}

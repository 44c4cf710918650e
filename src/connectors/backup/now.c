#include "connectors/backup/now.h"

#include "kit/site_clock.h"

static const sk_ns node_patience = 10 * SK_S;

int64_t sk_backup_now_s(sk_connector *connector)
{
    sk_server node;
    sk_server_init_node(&node, NULL, &connector->node, node_patience);
    int64_t now_ms = sk_site_now_ms(&node);
    sk_server_deinit(&node);
    return now_ms / 1000;
}

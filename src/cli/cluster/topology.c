#include "cli/cluster/topology.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static bool has_relay(const sk_cluster_view *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].relay) return true;
    }
    return false;
}

void sk_cli_topology_print(const sk_cluster_view *cluster)
{
    if (!has_relay(cluster)) return;
    const sk_node_view *end = cluster->nodes + cluster->count;
    for (const sk_node_view *node = cluster->nodes; node < end; node++) {
        if (node->self) printf("topology, as seen from node %" PRIu32 ":\n", node->id);
    }
    for (const sk_node_view *node = cluster->nodes; node < end; node++) {
        printf("      node %" PRIu32 "%s: ", node->id, node->relay ? " (relay)" : "");
        if (*node->direct) printf("direct to %s", node->direct);
        else fputs("no known links", stdout);
        if (*node->via) printf("; reached via %s", node->via);
        putchar('\n');
    }
    for (const sk_node_view *node = cluster->nodes; node < end; node++) {
        if (node->hub)
            printf("node %" PRIu32 " is a hub: its loss would split the cluster. Add a relay that bypasses it\n",
                   node->id);
    }
}

static json_t *ids_json(const char *text)
{
    json_t *ids = json_array();
    for (char *end; *text >= '0' && *text <= '9'; text = end + (*end == ','))
        json_array_append_new(ids, json_integer(strtol(text, &end, 10)));
    return ids;
}

void sk_cli_topology_json(const sk_cluster_view *cluster, json_t *root)
{
    if (!has_relay(cluster)) return;
    json_t *rows = json_array();
    for (const sk_node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        json_array_append_new(rows, json_pack("{s:i,s:b,s:b,s:o,s:o}", "id", (int)node->id, "relay", node->relay, "hub",
                                              node->hub, "direct", ids_json(node->direct), "via", ids_json(node->via)));
    }
    json_object_set_new(root, "topology", rows);
}

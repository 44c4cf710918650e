#include "node/members/handshake.h"

#include <stdio.h>
#include <stdlib.h>

void sk_handshake_hello(const sk_members *members, uint64_t founding, sk_hello *out)
{
    *out = (sk_hello){.version = SK_WIRE_VERSION,
                      .feature_level = SK_LEVEL,
                      .node = members->env->identity.node,
                      .boot = members->env->identity.boot,
                      .mark = members->env->identity.mark,
                      .founding = founding};
    memcpy(out->cluster, members->env->identity.cluster.bytes, sizeof out->cluster);
    snprintf(out->client_address, sizeof out->client_address, "%s", members->env->config.client_address);
    if (!members->table.version) return;
    sk_buffer table = {0};
    sk_member_table_write(&members->table, &table);
    memcpy(out->members, table.data, table.size);
    out->members_size = (uint16_t)table.size;
    sk_buffer_deinit(&table);
}

bool sk_handshake_table(const sk_members *members, uint64_t founding, const sk_hello *hello, sk_member_table *out)
{
    if (memcmp(hello->cluster, members->env->identity.cluster.bytes, sizeof hello->cluster) != 0) return false;
    if (founding && hello->founding != founding) return false;
    if (sk_member_table_is_removed(&members->table, hello->node)) return false; // it could list itself again
    return sk_member_table_decode(out, sk_slice_make(hello->members, hello->members_size));
}

static const sk_peer *peer_of(const sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return &members->peers[i];
    }
    return NULL;
}

// Only suggests emptying a node that holds no data, so that the message cannot lead anybody to wipe a working cluster.
static void say_foreign(const sk_members *members, uint64_t founding, const sk_hello *hello, char *why, size_t why_size)
{
    bool replaces = founding && !hello->founding && !hello->members_size && peer_of(members, hello->node);
    bool both_are_new = !founding && !members->table.version && !hello->founding && !hello->members_size;
    int used = snprintf(why, why_size, "it belongs to another cluster%s",
                        both_are_new ? ": new nodes need the same peers and cluster-name. Correct the one that "
                                       "differs, and give it a new directory"
                                     : "");
    if (!replaces || (size_t)used >= why_size) return;
    char id[2 * SK_CLUSTER_ID_SIZE + 1];
    for (size_t i = 0; i < SK_CLUSTER_ID_SIZE; i++)
        snprintf(id + 2 * i, 3, "%02x", members->env->identity.cluster.bytes[i]);
    snprintf(why + used, why_size - (size_t)used,
             " and holds nothing yet: to replace node %u, start it on an empty directory with --cluster-id %s",
             hello->node, id);
}

int sk_handshake_judge(const sk_members *members, uint64_t founding, const sk_hello *hello, bool has_seat, char *why,
                       size_t why_size)
{
    if (memcmp(hello->cluster, members->env->identity.cluster.bytes, sizeof hello->cluster) != 0) {
        say_foreign(members, founding, hello, why, why_size);
        return SK_EFOREIGN;
    }
    if (hello->founding && founding && hello->founding != founding) {
        snprintf(why, why_size,
                 "it belongs to a separately founded cluster of the same name: check which of the two has your data "
                 "before you change either");
        return SK_EFOREIGN;
    }
    if (hello->boot > SK_BOOT_MAX) { // it would lock out the real node
        snprintf(why, why_size, "its boot number is out of range");
        return SK_EPROTOCOL;
    }
    if (hello->node == members->env->identity.node) {
        snprintf(why, why_size, "it calls itself node %u, as we do: two nodes have one identity, stop one",
                 hello->node);
        return SK_EFOREIGN;
    }
    if (members->removed || sk_member_table_is_removed(&members->table, hello->node)) {
        snprintf(why, why_size, "node %u has been removed from this cluster",
                 members->removed ? members->env->identity.node : hello->node);
        return SK_EFOREIGN;
    }
    const sk_peer *peer = peer_of(members, hello->node);
    if (!peer) {
        snprintf(why, why_size, "node %u is not a member of this cluster: see skein member add", hello->node);
        return SK_EFOREIGN;
    }
    if (hello->feature_level < members->pledge.level) {
        snprintf(why, why_size, "node %u runs a program of level %u, and this cluster needs level %u: upgrade it",
                 hello->node, hello->feature_level, members->pledge.level);
        return SK_EPROTOCOL;
    }
    // A copy that has linked first cannot vote, and must not keep out the directory that can.
    if (peer->linked && hello->mark != peer->mark && !has_seat) {
        snprintf(why, why_size, "node %u is already running from another directory (clients: %s): stop one of the two",
                 hello->node, peer->client_address);
        return SK_EFOREIGN;
    }
    if (hello->mark == peer->mark && hello->boot < peer->boot) { // boots only compare within one directory
        snprintf(
            why, why_size,
            "node %u runs on an outdated copy of its disk: start it on an empty directory, and its peers refill it",
            hello->node);
        return SK_EPROTOCOL;
    }
    return 0;
}

static sk_node_id refused_node(const sk_peer *peer, const char *reason)
{
    const char *name = peer && !peer->linked ? strstr(peer->why, "node ") : NULL;
    return name && strstr(name, reason) ? (sk_node_id)strtoul(name + strlen("node "), NULL, 10) : 0;
}

sk_node_id sk_handshake_outdated_node(const sk_peer *peer)
{
    return refused_node(peer, " runs on an outdated copy of its disk");
}

sk_node_id sk_handshake_node_with_old_program(const sk_peer *peer)
{
    return refused_node(peer, " runs a program of level ");
}

// NODE: the cluster's members and this node's status.
#include "server/command/family.h"

#include <stdio.h>
#include "base/version.h"
#include "node/cluster/voters.h"
#include "node/engine/risk.h"
#include "redis/keyspace/gap.h"
#include "server/report/history.h"
#include "server/report/trouble.h"
#include "node/query/targets.h"

enum { TRAIT_PAIRS = 4 };

// What a member has not recorded is empty, or 0.
static void pairs_of_traits(sk_reply *reply, const sk_node *node, sk_node_id id, sk_slice labels)
{
    const sk_node_config *own = id == node->env.identity.node ? &node->env.config : NULL;
    sk_slice location = sk_slice_text(node->env.config.location);
    if (!own) (void)sk_query_recorded(&node->queries, id, "location=", &location);
    sk_reply_text(reply, "type");
    sk_reply_bulk(reply, sk_node_type_in(labels));
    sk_reply_text(reply, "location");
    sk_reply_bulk(reply, location);
    sk_pair_integer(reply, "cores", own ? own->cores : sk_query_recorded_number(&node->queries, id, "cores="));
    sk_pair_integer(reply, "memory_bytes",
                    own ? own->memory_total : sk_query_recorded_number(&node->queries, id, "memory="));
}

static void pair_ids(sk_reply *reply, const char *name, const sk_id_list *list)
{
    char text[4 * SK_NODES_MAX + 1] = "";
    for (size_t i = 0, used = 0; i < list->count; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%u", i ? "," : "", list->ids[i]);
    sk_pair_text(reply, name, text);
}

// A flat array of names and values for each node, the same in RESP2 and RESP3.
void sk_node_run_node_list(sk_node_call *call)
{
    const sk_node *node = call->node;
    sk_reply *reply = &call->reply;
    sk_reply_array(reply, node->members.count);
    for (uint32_t i = 0; i < node->members.count; i++) {
        const sk_member_record *member = &node->members.list[i];
        bool self = member->id == node->env.identity.node;
        const sk_peer *peer = self ? NULL : sk_members_peer(&call->node->members, member->id);
        sk_reply_array(reply, 26 + 2 * TRAIT_PAIRS);
        sk_reply_text(reply, "id");
        sk_reply_integer(reply, member->id);
        sk_reply_text(reply, "peer_address");
        sk_reply_text(reply, member->address);
        sk_reply_text(reply, "client_address");
        sk_reply_text(reply, self ? node->env.config.client_address : peer ? peer->client_address : "");
        sk_reply_text(reply, "linked");
        sk_reply_integer(reply, self || (peer && peer->linked));
        sk_reply_text(reply, "self");
        sk_reply_integer(reply, self);
        sk_pair_text(reply, "role", sk_member_role_name(member->role));
        bool waits = member->state == SK_STATE_ACTIVE && sk_voter_awaits_seat(&node->health, &node->spaces, member->id);
        sk_pair_text(reply, "state", sk_member_state_name(waits ? SK_STATE_JOINING : member->state));
        sk_pair_text(reply, "seen_at", member->seen);
        sk_slice labels;
        (void)sk_query_labels(&node->queries, member->id, &labels);
        sk_reply_text(reply, "labels");
        sk_reply_bulk(reply, labels);
        pairs_of_traits(reply, node, member->id, labels);
        sk_relay_facts place = sk_relay_facts_of(&node->relay, member->id);
        pair_ids(reply, "via", &place.via);
        pair_ids(reply, "direct", &place.direct);
        sk_pair_integer(reply, "relay", place.relays);
        sk_pair_integer(reply, "hub", place.hub);
    }
}

static void reply_space(sk_reply *reply, const sk_space *space, const sk_space_facts *facts)
{
    const char *why = facts->status.why ? facts->status.why : facts->why_not;
    char loss[48];
    sk_reply_map(reply, 25 + SK_HISTORY_PAIRS);
    sk_pair_integer(reply, "id", facts->id);
    sk_pair_text(reply, "name", facts->name);
    sk_pair_integer(reply, "number", facts->number);
    sk_reply_text(reply, "prefix");
    sk_reply_bulk(reply, facts->prefix);
    sk_pair_text(reply, "protocol", facts->protocol->name);
    sk_pair_text(reply, "role", sk_role_name(facts->status.role));
    sk_pair_integer(reply, "leader", facts->status.leader);
    sk_pair_integer(reply, "epoch", facts->status.epoch);
    sk_pair_integer(reply, "first", facts->status.first);
    sk_pair_integer(reply, "last", facts->status.last);
    sk_pair_integer(reply, "committed", facts->status.committed);
    sk_pair_integer(reply, "applied", facts->applied);
    sk_pair_integer(reply, "snapshot_position", facts->snapshot_position);
    sk_pair_integer(reply, "clock_ms", facts->clock_ms);
    sk_pair_integer(reply, "keys", facts->keys);
    sk_pair_integer(reply, "bytes", facts->bytes);
    sk_pair_integer(reply, "recovering", facts->status.recovering);
    sk_pair_integer(reply, "serving", facts->serving);
    sk_pair_integer(reply, "readable", facts->readable);
    sk_pair_text(reply, "loss_window", sk_engine_loss(sk_engine_of(space), loss, sizeof loss));
    sk_pair_integer(reply, "loses_any_key", sk_space_kind_of(facts->protocol)->transient);
    sk_pair_integer(reply, "not_synced", facts->not_synced);
    sk_pair_text(reply, "why", why && (!facts->serving || facts->status.recovering) ? why : "");
    sk_history_reply_pairs(reply, space);
    sk_gaps gaps = sk_gaps_of(space->machine);
    sk_pair_integer(reply, "possible_gaps", gaps.count);
    sk_pair_integer(reply, "gap_after_ms", gaps.after_ms);
}

enum { COMPRESSION_PAIRS = 4 };

static void reply_compression(sk_reply *reply, const sk_peer *peer)
{
    const sk_compression *link = &peer->queue.packing;
    sk_pair_text(reply, "compression", sk_codec_name(link->answer == SK_COMPRESSION_YES ? link->asked : SK_CODEC_OFF));
    sk_pair_text(reply, "why_plain", sk_peer_why_plain(peer));
    sk_pair_integer(reply, "data_bytes", link->sent.plain);
    sk_pair_integer(reply, "data_sent_bytes", link->sent.wire);
}

// What the default space's replica knows about each peer.
static void reply_peers(sk_node_call *call)
{
    const sk_node *node = call->node;
    const sk_space *space = node->spaces.list[SK_SPACE_DEFAULT];
    sk_reply_array(&call->reply, node->members.peer_count);
    for (uint32_t i = 0; i < node->members.count; i++) {
        uint32_t id = node->members.list[i].id;
        if (id == node->env.identity.node) continue;
        sk_peer_status status = space->protocol->peer_status(space->replica, id);
        const sk_peer *peer = sk_members_peer(&call->node->members, id);
        sk_reply_map(&call->reply, 5 + COMPRESSION_PAIRS);
        sk_pair_integer(&call->reply, "id", id);
        sk_pair_integer(&call->reply, "linked", sk_peer_linked(&node->members, id));
        sk_pair_integer(&call->reply, "round_trip_us", status.round_trip / SK_US);
        sk_pair_integer(&call->reply, "matched", status.matched);
        sk_pair_text(&call->reply, "why", peer && !peer->linked ? peer->why : "");
        reply_compression(&call->reply, peer);
    }
}

void sk_node_run_node_status(sk_node_call *call)
{
    sk_node *node = call->node;
    sk_reply *reply = &call->reply;
    sk_cpu_time cpu = node->env.host->ops->cpu_time(node->env.host);
    sk_troubles_look(node);
    sk_reply_map(reply, 19);
    sk_pair_integer(reply, "node", node->env.identity.node);
    sk_pair_integer(reply, "boot", node->env.identity.boot);
    sk_pair_integer(reply, "uptime_ms", (node->env.now - node->env.started) / SK_MS);
    sk_pair_text(reply, "version", SK_VERSION);
    sk_pair_integer(reply, "rss_bytes", node->env.host->ops->memory_rss(node->env.host));
    sk_pair_integer(reply, "cpu_us", (cpu.user + cpu.system) / SK_US);
    sk_pair_integer(reply, "commands", node->clients.statistics.total.commands);
    sk_pair_integer(reply, "disk_bytes_written", node->env.disk->bytes_written);
    sk_pair_integer(reply, "disk_syncs", node->env.disk->syncs);
    sk_pair_integer(reply, "disk_sync_us", sk_durations_mean(&node->engines.syncs) / SK_US);
    sk_pair_integer(reply, "wakeups", node->turns);
    sk_pair_integer(reply, "clients", node->clients.count);
    sk_pair_integer(reply, "clients_memory", node->clients.memory);
    sk_pair_integer(reply, "clients_memory_max", node->env.config.clients_memory_max);
    char cluster[2 * SK_CLUSTER_ID_SIZE + 1];
    for (size_t i = 0; i < SK_CLUSTER_ID_SIZE; i++)
        snprintf(cluster + 2 * i, 3, "%02x", node->env.identity.cluster.bytes[i]);
    sk_pair_text(reply, "cluster", cluster);
    sk_reply_text(reply, "troubles");
    sk_troubles_reply(node, reply);
    sk_reply_text(reply, "spaces");
    size_t spaces = node->spaces.count;
    sk_reply_array(reply, spaces);
    for (size_t i = 0; i < spaces; i++) {
        sk_space_facts facts = sk_facts_of_space(node, i, false);
        reply_space(reply, node->spaces.list[i], &facts);
    }
    sk_reply_text(reply, "peers");
    reply_peers(call);
    sk_pair_integer(reply, "level", node->env.level);
}

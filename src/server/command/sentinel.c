// SENTINEL, for clients that are configured to ask for their master. Every node is a sentinel, and the master is the
// leader of the default space. Since every node takes writes, a client that is told an outdated master loses nothing.
#include "server/command/family.h"

#include <inttypes.h>
#include <stdio.h>

#define SWITCH_CHANNEL "+switch-master"

bool sk_client_address_split(const char *address, sk_client_address *out)
{
    const char *colon = strrchr(address, ':');
    if (!colon) return false;
    int bracket = *address == '[';
    snprintf(out->host, sizeof out->host, "%.*s", (int)(colon - address) - 2 * bracket, address + bracket);
    snprintf(out->port, sizeof out->port, "%s", colon + 1);
    return true;
}

// A node that listens on all its addresses and advertises none is found where its peers find it. False: not known.
bool sk_client_address_of(sk_node *node, sk_node_id id, sk_client_address *out)
{
    const sk_peer *peer = sk_members_peer(&node->members, id);
    const sk_member_record *member = sk_member_table_find(&node->members.table, id);
    if (!member || !sk_client_address_split(peer ? peer->client_address : node->env.config.client_address, out))
        return false;
    sk_client_address other;
    if ((!strcmp(out->host, "0.0.0.0") || !strcmp(out->host, "::")) && sk_client_address_split(member->address, &other))
        memcpy(out->host, other.host, sizeof out->host);
    return true;
}

// During an election this node will do, for it keeps requests until there is a leader. 0: ask another node.
static sk_node_id master_of(const sk_node *node)
{
    sk_node_id leader = node->spaces.list[SK_SPACE_DEFAULT]->status.leader;
    if (leader && sk_member_is_reachable(node, leader) && !sk_members_is_witness(&node->members, leader)) return leader;
    bool serves = !node->env.config.one_master && !node->env.identity.witness &&
                  !sk_members_is_leaving(&node->members) && sk_members_reach_majority(&node->members);
    return serves ? node->env.identity.node : 0;
}

// ---- Names: clients may use any ----

static void remember(sk_sentinel *sentinel, sk_slice name)
{
    if (!name.size || name.size >= sizeof *sentinel->names || !sk_call_printable(name)) return;
    for (size_t i = 0; i < SK_SENTINEL_NAMES_MAX; i++) {
        if (sk_slice_equal(name, sk_slice_text(sentinel->names[i]))) return;
    }
    sk_call_set_text(sentinel->names[sentinel->asked++ % SK_SENTINEL_NAMES_MAX], sizeof *sentinel->names, name);
}

static void announce(sk_node *node, const char *name, const sk_client_address *from, const sk_client_address *to)
{
    char text[4 * SK_ADDRESS_SIZE_MAX + SK_CLIENT_NAME_MAX];
    snprintf(text, sizeof text, "%s %s %s %s %s", name, from->host, from->port, to->host, to->port);
    sk_subscribers_deliver(
        &node->notifier.subscribers,
        &(sk_notice){.kind = SK_NOTICE_MESSAGE, .name = sk_slice_text(SWITCH_CHANNEL), .text = sk_slice_text(text)});
}

// Subscribers of patterns hear nothing of this where nobody uses Sentinel.
void sk_sentinel_turn(sk_node *node)
{
    sk_sentinel *sentinel = &node->sentinel;
    sk_node_id before = sentinel->leader, leader = node->spaces.list[SK_SPACE_DEFAULT]->status.leader;
    if (leader == before || !leader || master_of(node) != leader) return;
    sentinel->leader = leader;
    sk_client_address from, to;
    if (!before || !sk_client_address_of(node, leader, &to)) return;
    if (!sk_client_address_of(node, before, &from)) from = to;
    if (!sentinel->asked &&
        !sk_subscribers_of(&node->notifier.subscribers, SK_ADVERT_CHANNEL, sk_slice_text(SWITCH_CHANNEL)))
        return;
    const char *own = node->env.config.sentinel_name;
    announce(node, own, &from, &to);
    for (size_t i = 0; i < SK_SENTINEL_NAMES_MAX; i++) {
        if (*sentinel->names[i] && strcmp(sentinel->names[i], own) != 0) announce(node, sentinel->names[i], &from, &to);
    }
}

// ---- Replies. All values are text ----

static void pair_number(sk_reply *reply, const char *name, uint64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, value);
    sk_pair_text(reply, name, text);
}

static void write_id(const sk_node *node, sk_node_id id, char out[41])
{
    for (size_t i = 0; i < SK_CLUSTER_ID_SIZE; i++)
        snprintf(out + 2 * i, 3, "%02x", node->env.identity.cluster.bytes[i]);
    snprintf(out + (size_t)2 * SK_CLUSTER_ID_SIZE, 9, "%08" PRIx32, id);
}

enum { INSTANCE_PAIRS = 5 };

static void reply_instance(sk_node_call *call, sk_slice name, sk_node_id id, const char *kind, bool up)
{
    sk_client_address address = {0};
    char text[41];
    (void)sk_client_address_of(call->node, id, &address);
    sk_pair_bytes(&call->reply, "name", name);
    sk_pair_text(&call->reply, "ip", address.host);
    sk_pair_text(&call->reply, "port", address.port);
    write_id(call->node, id, text);
    sk_pair_text(&call->reply, "runid", text);
    snprintf(text, sizeof text, "%s%s%s", up ? "" : "s_down,", kind, up ? "" : ",disconnected");
    sk_pair_text(&call->reply, "flags", text);
}

// Only with one-master do the others call themselves replicas, and clients check that.
static bool is_listed(sk_node *node, sk_node_id id, bool as_replica)
{
    if (!sk_client_address_of(node, id, &(sk_client_address){0})) return false;
    if (!as_replica) return id != node->env.identity.node;
    return node->env.config.one_master && id != master_of(node) && !sk_members_is_witness(&node->members, id);
}

static size_t count_listed(sk_node *node, bool as_replica)
{
    size_t count = 0;
    for (size_t i = 0; i < node->members.count; i++) count += is_listed(node, node->members.list[i].id, as_replica);
    return count;
}

static void reply_master(sk_node_call *call, sk_slice name)
{
    sk_node *node = call->node;
    sk_node_id master = master_of(node);
    sk_reply_map(&call->reply, INSTANCE_PAIRS + 5);
    reply_instance(call, name, master ? master : node->env.identity.node, "master", master != 0);
    sk_pair_text(&call->reply, "role-reported", "master");
    pair_number(&call->reply, "config-epoch", node->spaces.list[SK_SPACE_DEFAULT]->status.epoch);
    pair_number(&call->reply, "num-slaves", count_listed(node, true));
    pair_number(&call->reply, "num-other-sentinels", count_listed(node, false));
    pair_number(&call->reply, "quorum", sk_members_majority(&node->members));
}

static void reply_others(sk_node_call *call, bool replicas)
{
    sk_node *node = call->node;
    sk_client_address master = {.host = "?", .port = "0"}, address;
    bool has_master = sk_client_address_of(node, master_of(node), &master);
    sk_reply_array(&call->reply, count_listed(node, replicas));
    for (size_t i = 0; i < node->members.count; i++) {
        sk_node_id id = node->members.list[i].id;
        if (!is_listed(node, id, replicas) || !sk_client_address_of(node, id, &address)) continue;
        char name[sizeof address + 1];
        if (replicas) snprintf(name, sizeof name, "%s:%s", address.host, address.port);
        else write_id(node, id, name);
        sk_reply_map(&call->reply, INSTANCE_PAIRS + (replicas ? 4 : 0));
        reply_instance(call, sk_slice_text(name), id, replicas ? "slave" : "sentinel",
                       sk_member_is_reachable(node, id));
        if (!replicas) continue;
        sk_pair_text(&call->reply, "role-reported", "slave");
        sk_pair_text(&call->reply, "master-link-status", has_master ? "ok" : "err");
        sk_pair_text(&call->reply, "master-host", master.host);
        sk_pair_text(&call->reply, "master-port", master.port);
    }
}

// ---- The commands ----

void sk_node_run_sentinel_address(sk_node_call *call)
{
    sk_client_address address;
    remember(&call->node->sentinel, call->argv[2]);
    if (!sk_client_address_of(call->node, master_of(call->node), &address)) {
        sk_reply_null_array(&call->reply);
        return;
    }
    sk_reply_array(&call->reply, 2);
    sk_reply_text(&call->reply, address.host);
    sk_reply_text(&call->reply, address.port);
}

void sk_node_run_sentinel_master(sk_node_call *call)
{
    remember(&call->node->sentinel, call->argv[2]);
    reply_master(call, call->argv[2]);
}

void sk_node_run_sentinel_masters(sk_node_call *call)
{
    sk_slice name = sk_slice_text(call->node->env.config.sentinel_name);
    remember(&call->node->sentinel, name);
    sk_reply_array(&call->reply, 1);
    reply_master(call, name);
}

void sk_node_run_sentinel_replicas(sk_node_call *call)
{
    reply_others(call, true);
}

void sk_node_run_sentinel_sentinels(sk_node_call *call)
{
    reply_others(call, false);
}

void sk_node_run_sentinel_myid(sk_node_call *call)
{
    char id[41];
    write_id(call->node, call->node->env.identity.node, id);
    sk_reply_text(&call->reply, id);
}

void sk_node_run_sentinel_ckquorum(sk_node_call *call)
{
    sk_voter_count voters = sk_members_count_voters(&call->node->members, 0, true);
    char text[128];
    snprintf(text, sizeof text, "%s %zu usable Sentinels. Quorum and failover authorization %s be reached",
             voters.majority ? "OK" : "NOQUORUM", voters.reachable, voters.majority ? "can" : "cannot");
    (voters.majority ? sk_reply_simple : sk_reply_error)(&call->reply, text);
}

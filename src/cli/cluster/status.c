// skein status: gets the member list from one node, then queries all nodes in parallel.
#include <inttypes.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/calendar.h"
#include "base/phrases.h"
#include "base/words.h"
#include "kit/ask.h"
#include "kit/poller.h"
#include "kit/cli.h"
#include "cli/alarm/summary.h"
#include "connectors/runner/states.h"
#include "kit/consumption.h"
#include "cli/cluster/arithmetic_advice.h"
#include "cli/cluster/history.h"
#include "cli/cluster/level_advice.h"
#include "cli/cluster/ports_advice.h"
#include "cli/cluster/topology.h"
#include "cli/cluster/wear.h"
#include "cli/promise/health.h"
#include "kit/published_port.h"

enum { ANSWER_MS = 2000, DEFAULT_SPACE = 1 };

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--json", NULL, NULL, "everything the nodes said, as JSON"},
    {"--check", NULL, NULL, "exit with 75 if a space takes no writes, and with 1 if a node is away or in trouble"},
    {"--well", NULL, NULL, "exit with 1 unless all is well: every promise is kept, and no alarm holds"},
};

// NODE LIST from the entry node. 0, or prints an error and returns an exit code.
static int ask_list(sk_server *entry, sk_cluster_view *cluster)
{
    int code = sk_server_ask(entry, (const char *const[]){"NODE", "LIST", NULL});
    if (!code && sk_view_read_list(entry->reply, cluster))
        sk_server_fail(entry, SK_EXIT_FAILED, sk_slice_text("the answer to NODE LIST cannot be read"));
    if (code == SK_EXIT_NO_PERMISSION) fprintf(stderr, "skein status: %s (see --user and --pass)\n", entry->problem);
    else if (code == SK_EXIT_FAILED)
        fprintf(stderr, "skein status: %s port %s is not a Skein node, or refuses: %s\n", entry->endpoint.host,
                entry->endpoint.port, entry->problem);
    else sk_server_complain(entry);
    return entry->code;
}

// NODE STATUS from every node that has an address; returns when all have answered or their time is over.
// The node that gave the list is asked at `entry`.
static void ask_all(sk_cluster_view *cluster, const sk_endpoint *entry)
{
    sk_poller pollers[SK_VIEW_NODES_MAX];
    struct pollfd items[SK_VIEW_NODES_MAX];
    sk_ns deadline = sk_client_now() + ANSWER_MS * SK_MS;
    for (size_t i = 0; i < cluster->count; i++) {
        sk_node_view *node = &cluster->nodes[i];
        sk_endpoint endpoint = {0};
        bool known = sk_endpoint_parse(node->client_address, 0, &endpoint) == 0;
        endpoint.credentials = entry->credentials;
        if (node->self) endpoint = *entry;
        else if (known) sk_published_port_resolve(entry, &endpoint);
        sk_poller_init(&pollers[i], &endpoint, node);
        if (known || node->self) sk_poller_ask(&pollers[i], sk_client_now(), ANSWER_MS * SK_MS);
        else sk_poller_reset(&pollers[i], "address unknown: it has not connected to the node you asked");
    }
    for (;;) {
        size_t waiting = 0;
        sk_ns now = sk_client_now();
        for (size_t i = 0; i < cluster->count; i++) {
            sk_poller_expire(&pollers[i], now);
            waiting += pollers[i].waiting;
            items[i] = (struct pollfd){.fd = pollers[i].waiting ? pollers[i].remote.socket : -1,
                                       .events = sk_remote_events(&pollers[i].remote)};
        }
        if (!waiting) break;
        sk_ns left = deadline > now ? (deadline - now) / SK_MS + 1 : 0;
        poll(items, cluster->count, (int)left);
        for (size_t i = 0; i < cluster->count; i++) {
            if (items[i].fd >= 0 && items[i].revents) sk_poller_ready(&pollers[i], items[i].revents);
        }
    }
    for (size_t i = 0; i < cluster->count; i++) sk_poller_deinit(&pollers[i]);
}

// Ignores answers from the wrong node: another cluster at that address, or one node under two addresses.
static void leave_out_others(sk_cluster_view *cluster, const uint32_t *ids)
{
    const char *ours = "";
    for (size_t i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].self) ours = cluster->nodes[i].cluster;
    }
    for (size_t i = 0; i < cluster->count; i++) {
        sk_node_view *node = &cluster->nodes[i];
        if (!node->answered) continue;
        bool foreign = *ours && *node->cluster && strcmp(node->cluster, ours) != 0;
        if (!foreign && node->id == ids[i]) continue;
        node->answered = false;
        if (foreign) snprintf(node->why, sizeof node->why, "a node of another cluster answers at its address");
        else snprintf(node->why, sizeof node->why, "node %" PRIu32 " answers at its address", node->id);
        node->id = ids[i];
    }
}

// What the node that was asked hears of another, which does not answer us: NULL, or its part of NODE REPORT.
static const json_t *relayed(const json_t *report, const sk_node_view *node)
{
    const json_t *nodes = json_object_get(report, "nodes");
    for (size_t i = 0; !node->answered && i < json_array_size(nodes); i++) {
        const json_t *one = json_array_get(nodes, i);
        if (sk_ask_number(one, "id") == node->id) return json_object_get(one, "report");
    }
    return NULL;
}

static json_t *ask_report(sk_server *entry, const sk_cluster_view *cluster)
{
    bool needed = false;
    for (size_t i = 0; i < cluster->count; i++) needed |= cluster->nodes[i].linked && !cluster->nodes[i].answered;
    if (!needed || sk_server_ask(entry, (const char *const[]){"NODE", "REPORT", NULL})) return NULL;
    return json_loadb((const char *)entry->reply->text.data, entry->reply->text.size, 0, NULL);
}

typedef struct space_access {
    bool known, writable, readable;
    const char *why;
} space_access;

// A node passes requests on to the leader, and does not know when that one refuses them.
static const char *why_leader_refuses(const sk_cluster_view *cluster, const sk_space_view *there)
{
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_space_view *own =
            cluster->nodes[i].id == there->leader ? sk_view_space(&cluster->nodes[i], there->id) : NULL;
        if (own && !own->serving) return own->why;
    }
    return NULL;
}

static space_access access_at(const sk_cluster_view *cluster, const sk_node_view *node, const json_t *report,
                              const sk_space_view *space)
{
    const sk_space_view *there = sk_view_space(node, space->id);
    if (there && there->serving && why_leader_refuses(cluster, there))
        return (space_access){.known = true, .why = why_leader_refuses(cluster, there)};
    if (there) return (space_access){true, there->serving, there->readable, there->why};
    const json_t *spaces = json_object_get(relayed(report, node), "spaces");
    for (size_t i = 0; i < json_array_size(spaces); i++) {
        const json_t *one = json_array_get(spaces, i);
        const char *why = json_string_value(json_object_get(one, "why_not"));
        if (strcmp(sk_ask_text(one, "name"), space->name) != 0) continue;
        return (space_access){true, json_is_true(json_object_get(one, "writable")),
                              json_is_true(json_object_get(one, "readable")), why ? why : SK_PHRASE_WITNESS};
    }
    return (space_access){.known = node->answered || spaces, .why = "it is not open there yet"};
}

// Also if it does not answer us, as long as a node that does is served by it. 0: there is none.
static uint32_t leader_of(const sk_cluster_view *cluster, const json_t *report)
{
    if (sk_view_leader(cluster)) return sk_view_leader(cluster)->id;
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_space_view *space = sk_view_default_space(&cluster->nodes[i]);
        for (size_t k = 0; space && (space->serving || !strcmp(space->role, "witness")) && k < cluster->count; k++) {
            if (cluster->nodes[k].id == space->leader && relayed(report, &cluster->nodes[k])) return space->leader;
        }
    }
    return 0;
}

static const sk_node_view *knows_most_spaces(const sk_cluster_view *cluster)
{
    const sk_node_view *most = NULL;
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_node_view *node = &cluster->nodes[i];
        if (node->answered && (!most || node->space_count > most->space_count)) most = node;
    }
    return most;
}

// Not by its role: a witness that waits for its vote has another reason, and a member may be halted by a fault.
static bool never_serves(const char *why)
{
    return !strcmp(why, SK_PHRASE_WITNESS) || !strcmp(why, SK_PHRASE_WITNESS_NO_PART) ||
           !strcmp(why, SK_PHRASE_NOT_IN_GENESIS);
}

static int verdict(const sk_cluster_view *cluster, const json_t *report)
{
    const sk_node_view *most = knows_most_spaces(cluster);
    for (size_t i = 0; most && i < most->space_count; i++) {
        bool writable = false;
        for (size_t k = 0; k < cluster->count; k++)
            writable |= access_at(cluster, &cluster->nodes[k], report, &most->spaces[i]).writable;
        if (!writable) return SK_EXIT_TRY_LATER;
    }
    for (const sk_node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        if (!node->answered || node->trouble_count || node->changing) return SK_EXIT_FAILED;
        for (size_t i = 0; most && i < most->space_count; i++) {
            space_access there = access_at(cluster, node, report, &most->spaces[i]);
            if (there.known && !there.writable && !never_serves(there.why)) return SK_EXIT_FAILED;
        }
    }
    return SK_EXIT_OK;
}

static json_t *space_json(const sk_space_view *space)
{
    json_t *object = json_pack(
        "{s:i,s:s,s:s,s:s,s:s,s:i,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:b,s:b,s:b,s:s,s:s}", "id", (int)space->id,
        "name", space->name, "prefix", space->prefix, "protocol", space->protocol, "role", space->role, "leader",
        (int)space->leader, "epoch", (json_int_t)space->epoch, "first", (json_int_t)space->first, "last",
        (json_int_t)space->last, "committed", (json_int_t)space->committed, "applied", (json_int_t)space->applied,
        "snapshot_position", (json_int_t)space->snapshot_position, "clock_ms", (json_int_t)space->clock_ms, "keys",
        (json_int_t)space->keys, "bytes", (json_int_t)space->bytes, "serving", space->serving, "writable",
        space->serving, "readable", space->readable, "why", space->why, "loss_window", space->loss_window);
    json_object_set_new(object, "recovering", json_boolean(space->recovering));
    json_object_set_new(object, "possible_gaps", json_integer((json_int_t)space->possible_gaps));
    json_object_set_new(object, "gap_after_ms", json_integer((json_int_t)space->gap_after_ms));
    sk_cli_history_json(&space->history, object);
    return object;
}

static json_t *node_json(const sk_cluster_view *cluster, const sk_node_view *node)
{
    const sk_space_view *space = sk_view_default_space(node);
    json_t *object = json_pack("{s:i,s:s,s:s,s:b}", "id", (int)node->id, "peer_address", node->peer_address,
                               "client_address", node->client_address, "reachable", node->answered);
    json_object_set_new(object, "self", json_boolean(node->self));
    json_t *labels = json_array();
    for (sk_slice rest = sk_slice_text(node->labels), label; rest.size && sk_text_next(&rest, ',', &label);)
        json_array_append_new(labels, json_stringn((const char *)label.data, label.size));
    json_object_set_new(object, "labels", labels);
    sk_slice type = sk_node_type_in(sk_slice_text(node->labels));
    json_object_update_new(object, json_pack("{s:s%,s:s,s:I,s:I}", "type", (const char *)type.data, type.size,
                                             "location", node->location, "cores", (json_int_t)node->cores,
                                             "memory_bytes", (json_int_t)node->memory_bytes));
    if (!node->answered) {
        json_object_set_new(object, "why", json_string(node->why));
        return object;
    }
    json_t *facts = json_pack("{s:s,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "version", node->version, "boot",
                              (json_int_t)node->boot, "uptime_ms", (json_int_t)node->uptime_ms, "rss_bytes",
                              (json_int_t)node->rss_bytes, "disk_bytes_written", (json_int_t)node->disk_bytes_written,
                              "disk_syncs", (json_int_t)node->disk_syncs, "wakeups", (json_int_t)node->wakeups,
                              "clients", (json_int_t)node->clients, "cpu_us", (json_int_t)node->cpu_us, "commands",
                              (json_int_t)node->commands);
    json_object_update_new(object, facts);
    json_object_update_new(object, json_pack("{s:I,s:I}", "clients_memory", (json_int_t)node->clients_memory,
                                             "clients_memory_max", (json_int_t)node->clients_memory_max));
    if (space) {
        facts =
            json_pack("{s:s,s:I,s:I,s:I,s:I,s:i,s:b}", "role", space->role, "term", (json_int_t)space->epoch,
                      "committed", (json_int_t)space->committed, "applied", (json_int_t)space->applied, "lag",
                      (json_int_t)sk_view_lag(cluster, node), "leader", (int)space->leader, "serving", space->serving);
        json_object_update_new(object, facts);
    }
    json_t *spaces = json_array();
    for (size_t i = 0; i < node->space_count; i++) json_array_append_new(spaces, space_json(&node->spaces[i]));
    json_object_set_new(object, "spaces", spaces);
    json_t *troubles = json_array();
    for (size_t i = 0; i < node->trouble_count; i++) json_array_append_new(troubles, json_string(node->troubles[i]));
    json_object_set_new(object, "troubles", troubles);
    json_t *peers = json_array();
    for (size_t i = 0; i < node->peer_count; i++) {
        const sk_peer_view *peer = &node->peers[i];
        json_array_append_new(peers, json_pack("{s:i,s:b,s:I,s:I}", "id", (int)peer->id, "linked", peer->linked,
                                               "round_trip_us", (json_int_t)peer->round_trip_us, "matched",
                                               (json_int_t)peer->matched));
    }
    json_object_set_new(object, "peers", peers);
    return object;
}

static int print_json(const sk_cluster_view *cluster, const json_t *report, json_t *partitions, json_t *connectors,
                      json_t *alarms, json_t *health, json_t *wear)
{
    json_t *nodes = json_array();
    for (size_t i = 0; i < cluster->count; i++) json_array_append_new(nodes, node_json(cluster, &cluster->nodes[i]));
    json_t *root = json_pack("{s:o,s:i,s:f}", "nodes", nodes, "leader", (int)leader_of(cluster, report),
                             "commands_per_joule_estimated", sk_view_per_joule(cluster));
    if (!root) return SK_EXIT_SOFTWARE;
    if (health) json_object_set(root, "health", health);
    if (wear) json_object_set(root, "wear", wear);
    if (partitions) json_object_set(root, "partitions", partitions);
    if (json_array_size(connectors)) json_object_set(root, "connectors", connectors);
    if (json_array_size(alarms)) json_object_set(root, "alarms", alarms);
    sk_cli_topology_json(cluster, root);
    int error = json_dumpf(root, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    fputc('\n', stdout);
    json_decref(root);
    return error ? SK_EXIT_FAILED : SK_EXIT_OK;
}

// Where a space cannot be written or read, and why: a line a node.
static void print_refusals(const sk_cluster_view *cluster, const json_t *report, const sk_space_view *space)
{
    for (size_t i = 0; i < cluster->count; i++) {
        space_access there = access_at(cluster, &cluster->nodes[i], report, space);
        if (!there.known || there.writable) continue;
        printf("      at node %" PRIu32 " %s: %s\n", cluster->nodes[i].id, there.readable ? "read-only" : "unavailable",
               there.why);
    }
}

// A node that is cut off or catches up may not know of the latest.
static void print_gap(const sk_cluster_view *cluster, const sk_space_view *space)
{
    char time[SK_MINUTE_TEXT_SIZE];
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_space_view *there = sk_view_space(&cluster->nodes[i], space->id);
        if (there && there->possible_gaps > space->possible_gaps) space = there;
    }
    if (!space->possible_gaps) return;
    printf("      possible gap: a power cut may have lost readings at %s UTC",
           sk_date_minute_text(space->gap_after_ms, time));
    if (space->possible_gaps > 1) printf(" (the latest of %" PRIu64 ")", space->possible_gaps);
    putchar('\n');
}

// One line for each space that clients can use: how many nodes can write and read it, and why the others cannot.
static void print_spaces(const sk_cluster_view *cluster, const json_t *report)
{
    const sk_node_view *most = knows_most_spaces(cluster);
    for (size_t i = 0; most && i < most->space_count; i++) {
        const sk_space_view *space = &most->spaces[i];
        if (space->id < DEFAULT_SPACE) continue;
        size_t writable = 0, readable = 0;
        for (size_t k = 0; k < cluster->count; k++) {
            space_access there = access_at(cluster, &cluster->nodes[k], report, space);
            writable += there.writable;
            readable += there.readable;
        }
        printf("space %s (%s", space->name, space->protocol);
        if (*space->prefix) printf(", prefix %s", space->prefix);
        else if (space->id > DEFAULT_SPACE) printf(", database %" PRIu32, space->number);
        printf("): writable on %zu, readable on %zu of %zu nodes\n", writable, readable, cluster->count);
        if (space->loses_any_key) printf("      it may lose %s\n", space->loss_window);
        else if (space->loss_window[0] && strcmp(space->loss_window, "none") != 0)
            printf("      replies before syncing, so a power cut can lose recent writes: %s\n", space->loss_window);
        if (space->id == DEFAULT_SPACE && space->number)
            puts(
                "      databases 0 and 1 are the same keys here: `skein space separate` makes 1 a database of its own");
        print_gap(cluster, space);
        sk_cli_history_print(cluster, space->id);
        print_refusals(cluster, report, space);
    }
}

// What is wrong with a node, and what to do.
static void print_troubles(const sk_cluster_view *cluster, const json_t *report)
{
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_node_view *node = &cluster->nodes[i];
        for (size_t k = 0; node->answered && k < node->trouble_count; k++)
            printf("node %" PRIu32 ": %s\n", node->id, node->troubles[k]);
        const json_t *heard = relayed(report, node), *troubles = json_object_get(heard, "troubles");
        if (heard)
            printf("node %" PRIu32 ": it runs, but does not serve this program at %s: see --cacert, and its setting "
                   "advertise\n",
                   node->id, node->client_address);
        for (size_t k = 0; json_is_string(json_array_get(troubles, k)); k++)
            printf("node %" PRIu32 ": %s\n", node->id, json_string_value(json_array_get(troubles, k)));
    }
}

// Only for nodes that have been told what or where they are.
static void print_traits(const sk_cluster_view *cluster)
{
    for (const sk_node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        char memory[16];
        if (!node->cores || (!*node->labels && !*node->location)) continue;
        printf("node %" PRIu32 " has %" PRIu64 " core%s, %s%s%s%s%s\n", node->id, node->cores,
               node->cores > 1 ? "s" : "", sk_view_bytes(memory, sizeof memory, node->memory_bytes),
               *node->labels ? "; labels " : "", node->labels, *node->location ? "; at " : "", node->location);
    }
}

// Prints why links are down. Unreachable nodes are already listed.
static void print_links(const sk_cluster_view *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_node_view *node = &cluster->nodes[i];
        for (size_t k = 0; node->answered && k < node->peer_count; k++) {
            const sk_peer_view *peer = &node->peers[k];
            if (!peer->linked && peer->why[0])
                printf("no link from node %" PRIu32 " to node %" PRIu32 ": %s\n", node->id, peer->id, peer->why);
        }
    }
}

// The view of the node that was asked. Prints nothing if the network has always been whole.
static void print_partitions(const json_t *view)
{
    const json_t *cuts = json_object_get(view, "cuts"), *peers = json_object_get(view, "peers");
    long long self = sk_ask_number(view, "node");
    if (json_array_size(cuts))
        printf("partition for %lld s: the side of node %lld has %s quorum\n", sk_ask_number(view, "for_ms") / 1000,
               self, sk_ask_number(view, "quorum") ? "a" : "no");
    for (size_t i = 0; i < json_array_size(cuts); i++) {
        const json_t *cut = json_array_get(cuts, i);
        printf("      node %lld has not heard node %lld for %lld s\n", sk_ask_number(cut, "to"),
               sk_ask_number(cut, "from"), sk_ask_number(cut, "for_ms") / 1000);
    }
    for (size_t i = 0; i < json_array_size(peers); i++) {
        const json_t *peer = json_array_get(peers, i);
        if (sk_ask_number(peer, "flapping"))
            printf("the link from node %lld to node %lld keeps breaking\n", self, sk_ask_number(peer, "id"));
    }
    if (sk_ask_number(view, "ended"))
        printf("past partitions at node %lld: %lld (last %.1f s, longest %.1f s)\n", self, sk_ask_number(view, "ended"),
               (double)sk_ask_number(view, "last_ms") / 1000, (double)sk_ask_number(view, "longest_ms") / 1000);
}

// Prints the node that is closest to clients-memory-max, if it is more than half way there.
static void print_clients_memory(const sk_cluster_view *cluster)
{
    const sk_node_view *most = NULL;
    char held[16], bound[16];
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_node_view *node = &cluster->nodes[i];
        if (!node->answered || !node->clients_memory_max) continue;
        if (!most || (double)node->clients_memory / (double)node->clients_memory_max >
                         (double)most->clients_memory / (double)most->clients_memory_max)
            most = node;
    }
    if (!most || most->clients_memory <= most->clients_memory_max / 2) return;
    printf("clients hold at most %s of %s (node %" PRIu32 ", clients-memory-max)\n",
           sk_view_bytes(held, sizeof held, most->clients_memory),
           sk_view_bytes(bound, sizeof bound, most->clients_memory_max), most->id);
}

// After a start, the table's positions stay at the snapshot until there is a leader. A recovery must choose by these.
static void print_log_ends(const sk_cluster_view *cluster)
{
    for (const sk_node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        const sk_space_view *space = sk_view_default_space(node);
        if (space && strcmp(space->role, "witness") != 0)
            printf("the log of node %" PRIu32 " ends at position %" PRIu64 "\n", node->id, space->last);
    }
}

static void print_table(const sk_cluster_view *cluster, const json_t *report, const json_t *partitions)
{
    puts(sk_view_heading);
    size_t answered = 0;
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_node_view *node = &cluster->nodes[i];
        char row[256];
        sk_view_row(cluster, node, row, sizeof row);
        puts(row);
        answered += cluster->nodes[i].answered;
    }
    const sk_node_view *leader = sk_view_leader(cluster);
    if (leader) {
        const sk_space_view *space = sk_view_default_space(leader);
        printf("\nleader: node %" PRIu32 " (clients: %s), term %" PRIu64 "; %" PRIu64 " keys; ", leader->id,
               leader->client_address, space->epoch, space->keys);
    } else if (leader_of(cluster, report)) {
        printf("\nleader: node %" PRIu32 "; ", leader_of(cluster, report));
    } else {
        printf("\nno leader: the default space takes no writes; ");
    }
    printf("%zu of %zu nodes answer\n", answered, cluster->count);
    if (answered > 1 && !leader_of(cluster, report)) print_log_ends(cluster);
    print_troubles(cluster, report);
    print_links(cluster);
    sk_cli_topology_print(cluster);
    print_partitions(partitions);
    print_traits(cluster);
    print_clients_memory(cluster);
    print_spaces(cluster, report);
}

static int run(const sk_arguments *arguments)
{
    if (arguments->count) return sk_cli_usage(arguments->verb, "unexpected argument '%s'", arguments->list[0]);
    sk_server entry;
    sk_server_init_cluster(&entry, arguments, ANSWER_MS * SK_MS);
    sk_cluster_view *cluster = sk_alloc_zeroed(sizeof *cluster);
    int code = ask_list(&entry, cluster);
    if (!code) {
        uint32_t ids[SK_VIEW_NODES_MAX];
        for (size_t i = 0; i < cluster->count; i++) ids[i] = cluster->nodes[i].id;
        ask_all(cluster, &entry.endpoint);
        leave_out_others(cluster, ids);
        json_t *report = ask_report(&entry, cluster);
        json_t *partitions; // NULL from an older node
        sk_ask_node(NULL, &entry.endpoint, (const char *const[]){"NODE", "PARTITIONS", NULL}, &partitions);
        json_t *whole = sk_connector_ask_report(&entry);
        json_t *connectors = sk_connector_states(whole), *health = sk_health_of_site(whole);
        json_t *wear = sk_cli_wear_ask(cluster, &entry.endpoint, whole);
        json_t *alarms = sk_alarm_summary_ask(&entry.endpoint);
        if (!sk_cli_value(arguments, "--json")) sk_health_print(health);
        if (!sk_cli_value(arguments, "--json")) sk_alarm_summary_print(alarms);
        if (sk_cli_value(arguments, "--json"))
            code = print_json(cluster, report, partitions, connectors, alarms, health, wear);
        else print_table(cluster, report, partitions);
        if (!sk_cli_value(arguments, "--json")) sk_cli_wear_print(wear);
        if (!sk_cli_value(arguments, "--json")) sk_connector_states_print(connectors, "\n");
        if (!sk_cli_value(arguments, "--json")) sk_cli_ports_advise(cluster, &entry.endpoint, connectors);
        if (!sk_cli_value(arguments, "--json")) sk_cli_level_advise(&entry.endpoint);
        if (!sk_cli_value(arguments, "--json")) sk_cli_arithmetic_advise(&entry.endpoint);
        if (!sk_cli_value(arguments, "--json")) sk_alarm_advise_unknown(&entry.endpoint);
        if (!code && sk_cli_value(arguments, "--check")) code = verdict(cluster, report);
        if (!code && sk_cli_value(arguments, "--check") && sk_connector_states_alert(connectors)) code = SK_EXIT_FAILED;
        if (!code && sk_cli_value(arguments, "--well") && !sk_health_is_well(health)) code = SK_EXIT_FAILED;
        json_decref(wear);
        json_decref(whole);
        json_decref(alarms);
        json_decref(connectors);
        json_decref(report);
        json_decref(partitions);
    }
    sk_free(cluster);
    sk_server_deinit(&entry);
    return code;
}

const sk_verb sk_verb_status = {
    .name = "status",
    .usage = "[--addr HOST:PORT] [--json] [--check] [--well]",
    .summary = "says whether all is well, and shows each node's role, progress and problems",
    .help = "Says first whether all is well, or which promises are broken (skein promise) and which alarms hold.\n"
            "Then a line per node: role, term, log positions and lag in the default space, round trip, memory,\n"
            "and bytes written since it started. Unreachable nodes are marked.\n"
            "Then, for each space, how many nodes can read and write it, and why the others cannot; the size of its\n"
            "history, and when that is full. Then how fast the flash wears, and what asks for its syncs.\n"
            "Exit code 69 if the node asked does not answer. Otherwise it is 0, whatever is shown. Scripts want "
            "--well, or\n"
            "--check, which is only about the nodes and the connectors, and on which an upgrade can wait.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};

#include "kit/view.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/phrases.h"
#include "kit/consumption.h"
#include "kit/terminal.h"

enum { DEFAULT_SPACE = 1 };

// A flat array [name, value, name, value, ...].
static bool is_pairs(const sk_resp_value *value)
{
    return (value->type == SK_RESP_ARRAY || value->type == SK_RESP_MAP) && value->count % 2 == 0;
}

static uint64_t number_of(const sk_resp_value *in, const char *name)
{
    const sk_resp_value *value = sk_resp_field(in, name);
    if ((value->type != SK_RESP_INTEGER && value->type != SK_RESP_BOOL) || value->integer < 0) return 0;
    return (uint64_t)value->integer;
}

static void text_of(const sk_resp_value *in, const char *name, char *out, size_t size)
{
    sk_terminal_copy(out, size, sk_resp_field(in, name)->text);
}

static int read_list(const sk_resp_value *reply, sk_cluster_view *found)
{
    for (size_t i = 0; i < reply->count && found->count < SK_VIEW_NODES_MAX; i++) {
        const sk_resp_value *row = &reply->items[i];
        if (!is_pairs(row)) return SK_EPROTOCOL;
        sk_node_view *node = &found->nodes[found->count++];
        node->id = (uint32_t)number_of(row, "id");
        node->linked = number_of(row, "linked") != 0;
        char state[16];
        text_of(row, "state", state, sizeof state);
        node->changing = !strcmp(state, "joining") || !strcmp(state, "leaving");
        node->self = number_of(row, "self") != 0;
        node->relay = number_of(row, "relay") != 0;
        node->hub = number_of(row, "hub") != 0;
        text_of(row, "via", node->via, sizeof node->via);
        text_of(row, "direct", node->direct, sizeof node->direct);
        text_of(row, "labels", node->labels, sizeof node->labels);
        text_of(row, "location", node->location, sizeof node->location);
        node->cores = number_of(row, "cores");
        node->memory_bytes = number_of(row, "memory_bytes");
        text_of(row, "peer_address", node->peer_address, sizeof node->peer_address);
        text_of(row, "client_address", node->client_address, sizeof node->client_address);
    }
    return 0;
}

int sk_view_read_list(const sk_resp_value *reply, sk_cluster_view *out)
{
    if (reply->type != SK_RESP_ARRAY) return SK_EPROTOCOL;
    sk_cluster_view *found = sk_alloc_zeroed(sizeof *found); // too large for a stack
    int error = read_list(reply, found);
    if (!error) *out = *found;
    sk_free(found);
    return error;
}

static void read_space(const sk_resp_value *row, sk_space_view *out)
{
    *out = (sk_space_view){
        .id = (uint32_t)number_of(row, "id"),
        .number = (uint32_t)number_of(row, "number"),
        .leader = (uint32_t)number_of(row, "leader"),
        .epoch = number_of(row, "epoch"),
        .first = number_of(row, "first"),
        .last = number_of(row, "last"),
        .committed = number_of(row, "committed"),
        .applied = number_of(row, "applied"),
        .snapshot_position = number_of(row, "snapshot_position"),
        .clock_ms = number_of(row, "clock_ms"),
        .keys = number_of(row, "keys"),
        .possible_gaps = number_of(row, "possible_gaps"),
        .gap_after_ms = number_of(row, "gap_after_ms"),
        .bytes = number_of(row, "bytes"),
        .recovering = number_of(row, "recovering") != 0,
        .serving = number_of(row, "serving") != 0,
        .readable = number_of(row, "serving") != 0 || number_of(row, "readable") != 0,
    };
    out->history = (sk_history_view){
        .bytes = number_of(row, "history_bytes"),
        .limit = number_of(row, "history_limit"),
        .file_bytes = number_of(row, "history_file_bytes"),
        .daily_bytes = number_of(row, "history_daily_bytes"),
        .oldest_ms = sk_resp_field(row, "history_oldest_ms")->integer,
        .full_in_ms = sk_resp_field(row, "history_full_in_ms")->integer,
        .disk_full_in_ms = sk_resp_field(row, "history_disk_full_in_ms")->integer,
    };
    text_of(row, "name", out->name, sizeof out->name);
    text_of(row, "prefix", out->prefix, sizeof out->prefix);
    text_of(row, "protocol", out->protocol, sizeof out->protocol);
    text_of(row, "role", out->role, sizeof out->role);
    text_of(row, "why", out->why, sizeof out->why);
    text_of(row, "loss_window", out->loss_window, sizeof out->loss_window);
    out->loses_any_key = number_of(row, "loses_any_key") || !strcmp(out->loss_window, SK_PHRASE_LOSES_ANY_KEY);
}

static int read_spaces(const sk_resp_value *list, sk_node_view *out)
{
    out->space_count = 0;
    for (size_t i = 0; i < list->count && out->space_count < SK_VIEW_SPACES_MAX; i++) {
        const sk_resp_value *row = &list->items[i];
        if (!is_pairs(row)) return SK_EPROTOCOL;
        read_space(row, &out->spaces[out->space_count++]);
    }
    return 0;
}

static int read_peers(const sk_resp_value *list, sk_node_view *out)
{
    out->peer_count = 0;
    for (size_t i = 0; i < list->count && out->peer_count < SK_VIEW_NODES_MAX; i++) {
        const sk_resp_value *row = &list->items[i];
        if (!is_pairs(row)) return SK_EPROTOCOL;
        out->peers[out->peer_count++] = (sk_peer_view){
            .id = (uint32_t)number_of(row, "id"),
            .linked = number_of(row, "linked") != 0,
            .round_trip_us = number_of(row, "round_trip_us"),
            .matched = number_of(row, "matched"),
            .data_bytes = number_of(row, "data_bytes"),
            .data_sent_bytes = number_of(row, "data_sent_bytes"),
        };
        sk_peer_view *peer = &out->peers[out->peer_count - 1];
        text_of(row, "why", peer->why, sizeof peer->why);
        text_of(row, "compression", peer->compression, sizeof peer->compression);
        text_of(row, "why_plain", peer->why_plain, sizeof peer->why_plain);
    }
    return 0;
}

static void read_troubles(const sk_resp_value *list, sk_node_view *out)
{
    out->trouble_count = 0;
    if (list->type != SK_RESP_ARRAY) return;
    for (size_t i = 0; i < list->count && i < SK_VIEW_TROUBLES_MAX; i++)
        sk_terminal_copy(out->troubles[out->trouble_count++], sizeof out->troubles[0], list->items[i].text);
}

int sk_view_read_status(const sk_resp_value *reply, sk_node_view *out)
{
    if (!is_pairs(reply)) return SK_EPROTOCOL;
    const sk_resp_value *spaces = sk_resp_field(reply, "spaces");
    const sk_resp_value *peers = sk_resp_field(reply, "peers");
    if ((spaces->type != SK_RESP_NULL && spaces->type != SK_RESP_ARRAY) ||
        (peers->type != SK_RESP_NULL && peers->type != SK_RESP_ARRAY))
        return SK_EPROTOCOL;
    if (read_spaces(spaces, out) || read_peers(peers, out)) return SK_EPROTOCOL;
    if (number_of(reply, "node")) out->id = (uint32_t)number_of(reply, "node");
    text_of(reply, "version", out->version, sizeof out->version);
    text_of(reply, "cluster", out->cluster, sizeof out->cluster);
    read_troubles(sk_resp_field(reply, "troubles"), out);
    out->boot = number_of(reply, "boot");
    out->uptime_ms = number_of(reply, "uptime_ms");
    out->rss_bytes = number_of(reply, "rss_bytes");
    out->disk_bytes_written = number_of(reply, "disk_bytes_written");
    out->disk_syncs = number_of(reply, "disk_syncs");
    out->wakeups = number_of(reply, "wakeups");
    out->clients = number_of(reply, "clients");
    out->clients_memory = number_of(reply, "clients_memory");
    out->clients_memory_max = number_of(reply, "clients_memory_max");
    out->cpu_us = number_of(reply, "cpu_us");
    out->commands = number_of(reply, "commands");
    out->answered = true;
    out->why[0] = 0;
    return 0;
}

double sk_view_per_joule(const sk_cluster_view *cluster)
{
    double commands = 0, joules = 0;
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_node_view *node = &cluster->nodes[i];
        if (!node->answered) continue;
        commands += (double)node->commands;
        joules += (double)node->cpu_us / 1e6 * SK_WATTS_A_CORE;
    }
    return joules > 0 ? commands / joules : 0;
}

const sk_space_view *sk_view_space(const sk_node_view *node, uint32_t id)
{
    for (size_t i = 0; node->answered && i < node->space_count; i++) {
        if (node->spaces[i].id == id) return &node->spaces[i];
    }
    return NULL;
}

const sk_space_view *sk_view_default_space(const sk_node_view *node)
{
    return sk_view_space(node, DEFAULT_SPACE);
}

const sk_node_view *sk_view_leader(const sk_cluster_view *cluster)
{
    const sk_node_view *leader = NULL;
    uint64_t epoch_max = 0;
    for (size_t i = 0; i < cluster->count; i++) {
        const sk_space_view *space = sk_view_default_space(&cluster->nodes[i]);
        if (!space || strcmp(space->role, "leader") != 0 || space->epoch < epoch_max) continue;
        leader = &cluster->nodes[i];
        epoch_max = space->epoch;
    }
    return leader;
}

uint64_t sk_view_lag(const sk_cluster_view *cluster, const sk_node_view *node)
{
    const sk_node_view *leader = sk_view_leader(cluster);
    const sk_space_view *space = sk_view_default_space(node);
    if (!leader || !space || !strcmp(space->role, "witness")) return 0;
    uint64_t committed = sk_view_default_space(leader)->committed;
    return committed > space->applied ? committed - space->applied : 0;
}

static uint64_t round_trip_from(const sk_node_view *from, uint32_t to)
{
    for (size_t i = 0; from->answered && i < from->peer_count; i++) {
        if (from->peers[i].id == to && from->peers[i].linked) return from->peers[i].round_trip_us;
    }
    return 0;
}

uint64_t sk_view_round_trip(const sk_cluster_view *cluster, const sk_node_view *node)
{
    const sk_node_view *leader = sk_view_leader(cluster);
    if (leader == node) return 0;
    uint64_t found = leader ? round_trip_from(leader, node->id) : 0;
    for (size_t i = 0; !found && i < cluster->count; i++) found = round_trip_from(&cluster->nodes[i], node->id);
    return found;
}

const char sk_view_heading[] = "node  role       term committed   applied   lag    trip  memory written";

void sk_view_row(const sk_cluster_view *cluster, const sk_node_view *node, char *out, size_t size)
{
    if (!node->answered) {
        snprintf(out, size, "%4" PRIu32 "  unreachable: %s", node->id, node->why);
        return;
    }
    char memory[16], written[16], trip[16];
    sk_view_bytes(memory, sizeof memory, node->rss_bytes);
    sk_view_bytes(written, sizeof written, node->disk_bytes_written);
    sk_view_micros(trip, sizeof trip, sk_view_round_trip(cluster, node));
    const sk_space_view *space = sk_view_default_space(node);
    if (!space) {
        snprintf(out, size, "%4" PRIu32 "  has no default space; memory %s", node->id, memory);
        return;
    }
    snprintf(out, size, "%4" PRIu32 "  %-9.9s %5" PRIu64 " %9" PRIu64 " %9" PRIu64 " %5" PRIu64 " %7s %7s %7s",
             node->id, space->role, space->epoch, space->committed, space->applied, sk_view_lag(cluster, node), trip,
             memory, written);
}

const char *sk_view_bytes(char *out, size_t size, uint64_t bytes)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB"};
    double value = (double)bytes;
    size_t unit = 0;
    while (value >= 999.5 && unit + 1 < sizeof units / sizeof units[0]) {
        value /= 1000;
        unit++;
    }
    snprintf(out, size, unit && value < 99.95 ? "%.1f %s" : "%.0f %s", value, units[unit]);
    return out;
}

const char *sk_view_micros(char *out, size_t size, uint64_t micros)
{
    if (micros == 0) snprintf(out, size, "-");
    else if (micros < 100000) snprintf(out, size, "%.2f ms", (double)micros / 1000);
    else snprintf(out, size, "%.1f s", (double)micros / 1000000);
    return out;
}

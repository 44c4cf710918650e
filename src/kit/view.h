// The replies of NODE LIST and NODE STATUS, parsed for display and JSON output.
//
//   NODE LIST     array of flat arrays  [id, n, peer_address, text, client_address, text, linked, 0|1, self, 0|1]
//   NODE STATUS   flat array of name, value; `spaces` and `peers` are arrays of flat arrays
//
// Unknown fields are skipped and missing ones stay zero, so other versions can be read.
#ifndef SK_CLI_VIEW_H
#define SK_CLI_VIEW_H

#include <stdbool.h>
#include "base/labels.h"
#include "base/traits.h"
#include "resp/resp.h"

enum { SK_VIEW_NODES_MAX = 32, SK_VIEW_SPACES_MAX = 256, SK_VIEW_TEXT_MAX = 96, SK_VIEW_TROUBLES_MAX = 16 };

typedef struct sk_history_view {
    uint64_t bytes, limit, file_bytes, daily_bytes;
    int64_t oldest_ms, full_in_ms, disk_full_in_ms; // -1: unknown
} sk_history_view;

typedef struct sk_space_view {
    uint32_t id;
    char name[SK_VIEW_TEXT_MAX];
    char protocol[16];
    uint32_t number;  // for SELECT
    char prefix[256]; // as far as it is text
    char role[16];
    uint32_t leader; // 0: none known
    uint64_t epoch;  // raft's term
    uint64_t first, last, committed, applied, snapshot_position;
    uint64_t clock_ms, keys, bytes;
    sk_history_view history;              // valid if it has a limit or files
    bool recovering;                      // it has lost records, and is not refilled yet
    bool serving;                         // takes writes, and reads
    bool readable;                        // serves reads in the default READMODE
    bool loses_any_key;                   // at any time, as a cache does
    char why[160];                        // when not serving
    uint64_t possible_gaps, gap_after_ms; // power cuts that may have lost readings; the last write before the latest
    char loss_window[48];                 // "none", or the acknowledged writes that a power cut may lose
} sk_space_view;

typedef struct sk_peer_view {
    uint32_t id;
    bool linked;
    uint64_t round_trip_us; // 0: not measured
    uint64_t matched;
    char why[200];                       // when not linked, as far as it is known
    char compression[16], why_plain[80]; // of what is sent to it
    uint64_t data_bytes, data_sent_bytes;
} sk_peer_view;

typedef struct sk_node_view {
    uint32_t id;
    char peer_address[SK_VIEW_TEXT_MAX];
    char client_address[SK_VIEW_TEXT_MAX];
    char via[SK_VIEW_TEXT_MAX], direct[SK_VIEW_TEXT_MAX]; // ids, with commas
    bool relay, hub;
    char labels[SK_LABELS_SIZE], location[SK_LOCATION_SIZE];
    uint64_t cores, memory_bytes; // of its machine; 0: unknown
    bool self;                    // it gave the list
    bool linked;                  // to the node that gave the list
    bool changing;                // it is joining or leaving
    bool answered;
    char why[160]; // when it did not answer
    char version[32];
    uint64_t boot, uptime_ms, rss_bytes, disk_bytes_written, disk_syncs, wakeups, clients;
    uint64_t clients_memory, clients_memory_max; // 0: unknown
    uint64_t cpu_us, commands;                   // since it started
    char cluster[40];                            // its id; empty: unknown
    char troubles[SK_VIEW_TROUBLES_MAX][320];    // problems that need an operator, with advice
    size_t trouble_count;
    sk_space_view spaces[SK_VIEW_SPACES_MAX];
    size_t space_count;
    sk_peer_view peers[SK_VIEW_NODES_MAX];
    size_t peer_count;
} sk_node_view;

typedef struct sk_cluster_view {
    sk_node_view nodes[SK_VIEW_NODES_MAX];
    size_t count;
} sk_cluster_view;

// Reads a NODE LIST reply: ids and addresses. 0 or SK_EPROTOCOL.
int sk_view_read_list(const sk_resp_value *reply, sk_cluster_view *out);
// Reads a NODE STATUS reply; keeps id and addresses, sets `answered`. 0 or SK_EPROTOCOL.
int sk_view_read_status(const sk_resp_value *reply, sk_node_view *out);

// The default space's facts on a node, or NULL.
const sk_space_view *sk_view_default_space(const sk_node_view *node);
// A space's facts on a node, or NULL.
const sk_space_view *sk_view_space(const sk_node_view *node, uint32_t id);
// The node that leads the default space in the greatest term anybody answered with, or NULL.
const sk_node_view *sk_view_leader(const sk_cluster_view *cluster);
// How far a node's machine is behind what the leader has committed; 0 without a leader.
uint64_t sk_view_lag(const sk_cluster_view *cluster, const sk_node_view *node);
// The round trip to a node as the leader (or else anybody) measured it, microseconds; 0: unknown.
uint64_t sk_view_round_trip(const sk_cluster_view *cluster, const sk_node_view *node);

// Estimated client commands per joule since the reachable nodes started, at SK_WATTS_A_CORE. 0: unknown.
double sk_view_per_joule(const sk_cluster_view *cluster);

// One line a node in 74 columns, under its heading; both without a newline.
extern const char sk_view_heading[];
void sk_view_row(const sk_cluster_view *cluster, const sk_node_view *node, char *out, size_t size);

// "4.1 MB", "0.21 ms": at most seven characters for people. Returns `out`.
const char *sk_view_bytes(char *out, size_t size, uint64_t bytes);
const char *sk_view_micros(char *out, size_t size, uint64_t micros);

#endif

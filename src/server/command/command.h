// The top room: reads a client's requests, hands data commands to the router, and runs the commands that need the node
// itself (connection, server, NODE, SPACE). Those run at once, when nothing else of their client is unanswered. They
// may look into every room, which is why the node is put together here.
//
//   dispatch.c     bytes --> request --> gates --> router, or the command's function
//   commands.def   one row per command. To add one: a row there, and its function in the family's file (family.h)
//   guard.h        rights, and what is audited
//   rows.c         looks rows up
//   facts.c, trouble.h   how the spaces and the node are doing
//   metrics.c, report.h  the same for Prometheus and for the dashboard
#ifndef SK_NODE_COMMAND_COMMAND_H
#define SK_NODE_COMMAND_COMMAND_H

#include "node/access/access.h"
#include "node/backup/export.h"
#include "node/cluster/cluster.h"
#include "node/cluster/disks.h"
#include "node/cluster/headroom.h"
#include "node/commit/recovery.h"
#include "node/lead/lead.h"
#include "site/registry/node/devices.h"
#include "site/registry/node/login_snapshots.h"
#include "site/rules/node/rules.h"
#include "site/series/node/makers.h"
#include "site/broker/node/state.h"
#include "node/notify/notify.h"
#include "node/observe/reports.h"
#include "node/query/query.h"
#include "node/relay/relay.h"
#include "node/scrub/scrub.h"
#include "node/space/facts.h"
#include "server/command/runner_link.h"

#define SK_ERR_NODE_RETIRED "CLUSTERDOWN this node is retired: certainly not applied, see skein status"
#define SK_ERR_NODE_LEAVING "TRYAGAIN this node is leaving the cluster: certainly not applied, use another node"

typedef struct sk_node sk_node;

typedef struct sk_node_call {
    sk_node *node;
    sk_client *client;
    size_t argc;
    const sk_slice *argv;
    uint64_t slot;
    sk_reply reply; // appends to the client's output
    bool deferred;  // set by the command: the slot is answered later, by a space
    bool rejected;  // there is no such subcommand, or its arguments are too few or too many
} sk_node_call;

typedef struct sk_node_command {
    sk_command row; // row.run is NULL
    void (*run)(sk_node_call *call);
} sk_node_command;

// The rows of commands.def. Commands that list or look up other commands get the table from the node.
typedef struct sk_command_table {
    const sk_node_command *rows;
    size_t count;
} sk_command_table;

extern const sk_command_table sk_node_commands;

typedef struct sk_troubles {
    uint64_t now; // a bit for each
    sk_ns look_at;
    sk_ns descriptors_at; // when the host last ran out of descriptors; 0: never
    sk_ns disk_since;     // since when the disk has been busy without progress
    uint64_t disk_durable;
    sk_ns no_primary_at;       // when a space that lacks its primary becomes a trouble; 0: none lacks it
    sk_ns twin_since, twin_at; // the first and the latest refusal of a linked member's twin; 0: none
    bool address_lost, setup_unfinished, setup_missing; // the daemon sets these
} sk_troubles;

// When this node did not see the site store (server/report/outage.h).
typedef struct sk_gap {
    bool stores;            // as last seen
    sk_ns looked_at;        // when that was
    sk_ns began;            // the time without, if it has not ended
    uint64_t last_write_ms; // the wall time of the last entry before its start; 0: there is none
    // The last long one.
    bool is_first; // it began before the node's start
    sk_ns length, ended;
    sk_ns ended_before; // of the first: another member saw the site store so much earlier
} sk_gap;

enum { SK_SENTINEL_NAMES_MAX = 8 };

typedef struct sk_sentinel {
    sk_node_id leader;                                     // the last one known
    char names[SK_SENTINEL_NAMES_MAX][SK_CLIENT_NAME_MAX]; // the latest that clients have asked for
    uint64_t asked;                                        // how many there were
} sk_sentinel;

// The rooms, lowest first. Each points only to rooms before it.
struct sk_node {
    sk_env env;
    sk_members members;
    sk_health health;
    sk_relay relay;
    sk_users users;
    sk_clients clients;
    sk_spaces spaces;
    sk_parking parking;
    sk_engines engines;
    sk_scrub scrub;
    sk_export backup;
    sk_coordinator coordinator;
    sk_commit_recovery commit_recovery;
    sk_router router;
    sk_queries queries;
    sk_notifier notifier;
    sk_access access;
    sk_broker broker;
    sk_devices devices;
    sk_login_snapshots login_snapshots;
    sk_rules rules;
    sk_policy_makers policy_makers;
    sk_cluster cluster;
    sk_disks disks;
    sk_headroom headroom;
    sk_lead lead;

    const sk_command_table *commands;
    sk_troubles troubles;
    sk_gap gap;
    sk_reports reports;
    sk_sentinel sentinel;
    sk_runner_link runner;
    struct sk_signed_heads *signed_heads; // NULL if it can get no signing key
    uint64_t turns;                       // for INFO
};

void sk_pubsub_describe(sk_audience *audience, const sk_request *pubsub, sk_reply *reply); // for scripts
void sk_sentinel_turn(sk_node *node); // tells its clients of a new leader
sk_space_facts sk_facts_of_space(const sk_node *node, size_t index, bool with_digest);

// ---- Rows. Names match in any case; NULL: there is no such row ----

const sk_node_command *sk_node_command_find(const sk_command_table *table, sk_slice name);
const sk_node_command *sk_node_command_find_sub(const sk_command_table *table, const char *container, sk_slice name);
// These cover the data commands (redis/command.h) as well, which come first.
size_t sk_row_count(const sk_command_table *table);
const sk_command *sk_row_at(const sk_command_table *table, size_t number);
// by its full name: "get", "client|setname"
size_t sk_row_number(const sk_command_table *table, sk_slice name); // SIZE_MAX: there is none
const sk_command *sk_row_find(const sk_command_table *table, sk_slice name);
const sk_command *sk_row_find_sub(const sk_command_table *table, const sk_command *container, sk_slice name);
const sk_command *sk_row_of_request(const sk_command_table *table, size_t argc, const sk_slice *argv); // ignores arity

#endif

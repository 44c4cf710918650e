// A node's settings. CONFIG SET changes a few of them while it runs (src/daemon/operator.c).
#ifndef SK_NODE_ENV_CONFIG_H
#define SK_NODE_ENV_CONFIG_H

#include "base/labels.h"
#include "base/traits.h"
#include "base/log_history.h"
#include "crypto/sign.h"
#include "detect/methods.h"
#include "protocol/protocol.h"
#include "store/identity.h"
#include "store/wal.h"
#include "wire/packing.h"

enum { SK_SEND_CHUNK = 64 * 1024 }; // the default of send_chunk

enum { SK_PRIORITY_MAX = 100 };

typedef struct sk_leadership_config {
    uint32_t priority;
    uint32_t battery_low, battery_critical; // thousandths; 0: never
    uint32_t voters_min;                    // that remain when a node gives up its vote to save energy
    sk_ns dwell;         // how long another node must be better before it takes over; 0: it never does
    sk_ns risk_horizon;  // a limit that is expected so soon puts the node at risk; 0: no trends are kept
    sk_ns lazy_interval; // 0: no follower is fed lazily
    sk_ns drain_timeout; // 0: a stop begins without hand-over and notices
} sk_leadership_config;

typedef struct sk_mqtt_config {
    bool on;                    // there is a port, so attach before the first client comes
    bool rebalance;             // site/broker/node/rebalance.h
    uint16_t id_range;          // packet ids of stored messages, at most 32768; the same on every node
    uint16_t window;            // unacknowledged messages of a connection, in each direction
    uint32_t subscriptions_max; // of a session
    uint32_t steps_max;         // of delivering, in one turn (site/broker/node/budget.h)
    uint32_t write_share;       // writes a second of one account (site/broker/node/accounts.h); 0: any
    size_t packet_size_max;
    sk_ns progress_interval; // until acknowledgements of QoS 1 are logged
    sk_ns save_interval;     // until retained messages of QoS 0 are
} sk_mqtt_config;

typedef struct sk_node_config {
    const sk_protocol *protocol; // of the system and the default space: an ordered one, the same on every node
    sk_timing timing;
    sk_lease lease; // of the default space
    bool tie_break; // as in sk_setup
    sk_limits limits;
    const sk_detect_method *detector;
    sk_leadership_config leadership;
    sk_mqtt_config mqtt;
    bool relay;      // it carries links between other members (relay/relay.h)
    bool one_master; // only the leader of the default space calls itself a master
    char sentinel_name[64];
    char labels[SK_LABELS_SIZE]; // with its type
    char location[SK_LOCATION_SIZE];
    uint32_t cores; // 0: unknown
    sk_wal_config wal;
    sk_ns request_timeout;
    sk_ns seat_timeout;          // how long the holder of a seat must be silent before another directory gets it
    sk_ns scrub_interval;        // between passes of the scrub; 0: only on request
    sk_ns commit_delay;          // how long an entry may wait for others to share its sync
    sk_ns gather_from;           // with syncs this slow, writers are gathered (engine/gather.h)
    uint64_t space_memory_max;   // logical bytes of a space's data; 0: no bound
    uint64_t history_memory_max; // bytes of chunks that a space with history keeps in memory
    size_t request_size_max;     // one client request
    size_t client_output_max;    // unread replies of one client; beyond: it is closed, with a log line
    size_t client_pending_max;   // requests of one client in flight; beyond: its input waits
    size_t reply_size_max;       // of a read; beyond: an error
    size_t turn_work_max;        // units of work for clients' reads in one round (node/client/quota.c)
    size_t clients_memory_max;   // bytes that all clients together may hold here
    uint64_t rules_memory;       // see site/rules/node/budget.h
    uint64_t log_cache_max;      // applied entries that all raft spaces together keep in memory; 0: no bound
    uint32_t clients_max;
    size_t origin_pending_max; // requests of this node in flight in one space
    size_t origin_bytes_max;
    size_t snapshot_inflight_max; // bytes of a snapshot sent to a peer and not yet accepted
    size_t peer_output_max;       // bytes that wait for a peer; beyond: its link is cut
    size_t send_chunk;            // bulk data goes to a peer in chunks of this size, with heartbeats between
    enum sk_codec compression;    // of what this node sends to its peers
    size_t compression_threshold; // fewer bytes go plain
    uint64_t seed;                // from the host's entropy
    char client_address[SK_ADDRESS_SIZE_MAX];  // told to peers and shown by NODE LIST
    char peer_address[SK_ADDRESS_SIZE_MAX];    // for the member table; empty: leave that as it is
    uint32_t resp_port, http_port, process_id; // for INFO
    uint64_t flash_endurance;                  // bytes that the disk is rated for; 0: unknown
    const sk_log_history *history;             // for the time line; NULL: none
    uint64_t memory_total;                     // available to the process, for INFO; 0: unknown

    uint32_t password_rounds; // of the hashes that this node makes
    size_t acl_log_max;
    sk_signer signer;            // for spaces with a signed genesis, and ledgers
    uint8_t secret[32];          // from the host's entropy; see secret.h
    struct sk_audit_sink *audit; // audit.h; may be NULL
    struct sk_operator *outside; // operator.h; may be NULL
} sk_node_config;

// Fills in the defaults. Seed, address, port and process id stay zero.
void sk_node_config_default(sk_node_config *config);
void sk_node_config_witness(sk_node_config *config); // shrinks the log to what the system space needs

#endif

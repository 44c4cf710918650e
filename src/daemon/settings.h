// The table of skeind's settings. The parsers, --help, --check-config and the test of packaging/skein.conf all use it.
//
// A key is written three ways, the later row wins:
//     default   in the table
//     file      key = value        (--config FILE)
//     env       SKEIN_KEY=value    (dashes are underscores)
//     flag      --key value        (or --key=value)
#ifndef SK_DAEMON_SETTINGS_H
#define SK_DAEMON_SETTINGS_H

#include "base/bytes.h"
#include "base/log.h"
#include "base/time.h"
#include "store/identity.h"

enum { SK_SETTING_VALUE_MAX = 4096, SK_SETTING_COUNT_MAX = 128, SK_PROBLEM_MAX = 600 };

enum sk_setting_kind {
    SK_SETTING_TEXT,
    SK_SETTING_NUMBER,
    SK_SETTING_SIZE,
    SK_SETTING_TIME,
    SK_SETTING_FLAG,
    SK_SETTING_LEVEL
};
enum sk_setting_origin { SK_ORIGIN_DEFAULT, SK_ORIGIN_FILE, SK_ORIGIN_ENVIRONMENT, SK_ORIGIN_FLAG, SK_ORIGIN_COMMAND };

typedef struct sk_settings {
    char dir[240];
    uint64_t node;
    char peers[800];
    char join[SK_ADDRESS_SIZE_MAX];
    char token[200];
    bool witness;
    bool two_node_tie_break;
    bool relay;
    char cluster_name[64];
    char cluster_id[40];

    char bind[64];
    uint64_t port;
    char peer_bind[64];
    uint64_t peer_port;
    char advertise[SK_ADDRESS_SIZE_MAX];
    char peer_advertise[SK_ADDRESS_SIZE_MAX];
    bool allow_open;
    bool peers_fixed;

    char mqtt_port[8], mqtt_listeners[SK_SETTING_VALUE_MAX];

    char tls_dir[240];
    char signing_key[240];
    char tls_version_min[8];
    bool tls_on_loopback, tls_auth_clients, tls_optional, tls_share_key;
    uint64_t logins_max, handshake_percent;
    sk_ns first_byte_timeout, handshake_timeout, login_timeout;
    char seccomp[8];

    enum sk_log_level log_level;
    sk_ns request_timeout;
    sk_ns stop_timeout;
    sk_ns scrub_interval;

    sk_ns heartbeat_active, heartbeat_idle, election_min, election_max;
    char reads[16];
    uint64_t clock_drift_max;
    char clock_battery[8];

    char http_port[8], http_bind[64], http_hosts[240];
    uint64_t flash_endurance;
    char trace_endpoint[240];
    uint64_t trace_one_in;

    uint64_t leader_priority, battery_low, battery_critical, battery_voters_min;
    sk_ns leader_dwell, risk_horizon, drain_timeout, lazy_interval;
    bool one_master;
    bool mqtt_rebalance;
    uint64_t mqtt_write_share;
    char sentinel_name[64];
    char labels[512], node_type[32], location[64];
    char detector[16];
    char peer_compression[16];
    uint64_t compression_threshold;
    char power_supply[240];

    char requirepass[260], aclfile[240];
    bool reset_default_user;
    uint64_t password_rounds, acllog_max_len, audit_size_max;
    char slowlog_slower_than[24], keyspace_events[32];
    uint64_t slowlog_max_len, latency_threshold;

    sk_ns commit_delay;
    uint64_t log_block_size, log_segment_size, log_size_max, log_memory_max;
    uint64_t snapshot_entries, snapshot_bytes, snapshot_inflight_max;
    uint64_t node_memory_max, space_memory_max, history_memory_max, space_pending_max;

    uint64_t clients_max, clients_memory_max, request_size_max, client_output_max, client_pending_max;
    uint64_t forward_pending_max, forward_bytes_max;

    uint64_t peer_message_max, peer_inflight_max, peer_inflight_messages, peer_output_max;

    enum sk_setting_origin origins[SK_SETTING_COUNT_MAX]; // of each row
    int lines[SK_SETTING_COUNT_MAX];                      // in the file, for those from there
} sk_settings;

typedef struct sk_setting {
    const char *name;
    enum sk_setting_kind kind;
    size_t offset; // in sk_settings
    size_t size;   // of the field, including a text's NUL
    const char *initial;
    uint64_t min, max; // of numbers, sizes (bytes) and times (ns)
    const char *group; // heading in --help, on the first row of a group; else NULL
    const char *help;
} sk_setting;

const sk_setting *sk_settings_rows(size_t *count);
const sk_setting *sk_settings_find(const char *name);                     // NULL: no such key
bool sk_settings_is_given(const sk_settings *settings, const char *name); // else it has its default
// The key that a mistyped one most resembles, or NULL.
const char *sk_settings_nearest(const char *name);

void sk_settings_default(sk_settings *settings);
// Sets one value from text. 0, or SK_EINVAL: `problem` says what is wrong with it, without the key; nothing
// changed.
int sk_settings_set(sk_settings *settings, const sk_setting *row, const char *text, char *problem, size_t problem_size);
// The value as text that set() takes (SK_SETTING_VALUE_MAX bytes of room). Secrets are not shown.
void sk_settings_get(const sk_settings *settings, const sk_setting *row, char *out);

// Do the values fit each other? 0, or SK_EINVAL with `problem` in plain words, key and hint included.
int sk_settings_check(const sk_settings *settings, char *problem, size_t problem_size);
// Derives space-memory-max, clients-memory-max and the per-client limits from node-memory-max or else the available
// memory, unless they were set explicitly.
void sk_settings_fit_memory(sk_settings *settings, uint64_t memory);
// "1@host:port,2@host:port,..." in order of id. 0, or SK_EINVAL with `problem`. An empty text has no
// founders.
int sk_settings_founders(const char *peers, sk_founder founders[SK_FOUNDERS_MAX], uint32_t *count, char *problem,
                         size_t problem_size);
// The port and address that http-port and http-bind come to. False: HTTP is off.
bool sk_settings_http(const sk_settings *settings, uint16_t *port, const char **bind);
// 32 hexadecimal digits. False: something else.
bool sk_settings_cluster_id(const char *text, sk_cluster_id *out);
// Writes the node's labels, with its type, to SK_LABELS_SIZE bytes. Returns NULL, or what is wrong with them.
const char *sk_settings_labels(const sk_settings *settings, char *out);

#endif

#include "daemon/settings.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/text.h"
#include "daemon/units.h"

#define FIELD(member) offsetof(sk_settings, member), sizeof(((sk_settings *)0)->member)
#define KB            1024
#define MB            (1024 * 1024)
#define GB            ((uint64_t)1024 * 1024 * 1024)

static const sk_setting rows[] = {
    {"dir", SK_SETTING_TEXT, FIELD(dir), "skein-data", 0, 0, "Identity", "the data directory; created if missing"},
    {"node", SK_SETTING_NUMBER, FIELD(node), "0", 0, 255, NULL,
     "this node's number in peers; 0: take it from the data directory"},
    {"peers", SK_SETTING_TEXT, FIELD(peers), "", 0, 0, NULL,
     "the peer ports of all founders, including this one: 1@host:port,2@host:port,3@host:port; empty: a cluster of "
     "one"},
    {"join", SK_SETTING_TEXT, FIELD(join), "", 0, 0, NULL,
     "used at the first start: join the cluster of the node with this client port, host:port"},
    {"token", SK_SETTING_TEXT, FIELD(token), "", 0, 0, NULL, "for join: what skein member add printed"},
    {"witness", SK_SETTING_FLAG, FIELD(witness), "no", 0, 0, NULL,
     "used at the first start: this node votes, but stores no keys and serves no clients"},
    {"two-node-tie-break", SK_SETTING_FLAG, FIELD(two_node_tie_break), "no", 0, 0, NULL,
     "of exactly two voters, the lower number goes on alone; writes are then on one disk, and the other never takes "
     "over"},
    {"cluster-name", SK_SETTING_TEXT, FIELD(cluster_name), "skein", 0, 0, NULL,
     "used at the first start: nodes with the same name and peers form one cluster"},
    {"cluster-id", SK_SETTING_TEXT, FIELD(cluster_id), "", 0, 0, NULL,
     "32 hexadecimal digits; a directory of another cluster is refused; empty: any"},

    {"bind", SK_SETTING_TEXT, FIELD(bind), "127.0.0.1", 0, 0, "Network",
     "address of the client port; anything but loopback needs TLS and users"},
    {"port", SK_SETTING_NUMBER, FIELD(port), "7379", 0, 65535, NULL,
     "the port for Redis clients; 0: any free port, shown in the log"},
    {"peer-bind", SK_SETTING_TEXT, FIELD(peer_bind), "127.0.0.1", 0, 0, NULL,
     "address of the port for the other nodes; anything but loopback needs TLS"},
    {"peer-port", SK_SETTING_NUMBER, FIELD(peer_port), "7380", 0, 65535, NULL,
     "port for the other nodes; 0: a free one"},
    {"advertise", SK_SETTING_TEXT, FIELD(advertise), "", 0, 0, NULL,
     "host:port at which clients reach this node, as told to the other nodes; empty: bind and port"},
    {"peer-advertise", SK_SETTING_TEXT, FIELD(peer_advertise), "", 0, 0, NULL,
     "host:port at which the other nodes reach this one; none: it can only dial out; empty: found by itself"},
    {"relay", SK_SETTING_FLAG, FIELD(relay), "no", 0, 0, NULL,
     "yes: members that cannot dial each other may link through this node"},
    {"allow-open", SK_SETTING_FLAG, FIELD(allow_open), "no", 0, 0, NULL,
     "yes: serve other machines even without TLS or users; only for a network that you trust entirely"},
    {"peers-fixed", SK_SETTING_FLAG, FIELD(peers_fixed), "no", 0, 0, NULL,
     "yes: other nodes dial this one only at its configured address, not at the one it last connected from"},
    {"peer-compression", SK_SETTING_TEXT, FIELD(peer_compression), "off", 0, 0, NULL,
     "how this node compresses what it sends to the other nodes: off, lz4, zstd, snappy or gzip"},
    {"compression-threshold", SK_SETTING_SIZE, FIELD(compression_threshold), "256", 0, 4 * KB, NULL,
     "a batch of fewer bytes is sent as it is"},

    {"mqtt-port", SK_SETTING_TEXT, FIELD(mqtt_port), "off", 0, 0, "MQTT",
     "the port for MQTT, with the client port's address, certificate and logins, and also TLS 1.2: a number, 0 for any "
     "free one, or off"},
    {"mqtt-listeners", SK_SETTING_TEXT, FIELD(mqtt_listeners), "", 0, 0, NULL,
     "more ports for MQTT, with commas between them. Each is mqtt, mqtts, ws or wss://ADDRESS:PORT, then any of "
     "anonymous=no|USER users=PATTERN cert=FILE key=FILE ca=FILE crl=FILE login=certificate tls=1.3 ciphers=LIST "
     "ciphersuites=LIST "
     "record-size=SIZE patience=TIME inflight=N packet-size=SIZE payload-size=SIZE session-expiry=TIME proxy=yes "
     "origin=URL. SIGHUP reloads this and mqtt-port"},
    {"mqtt-rebalance", SK_SETTING_FLAG, FIELD(mqtt_rebalance), "no", 0, 0, NULL,
     "yes: with far more clients than its share, it sends MQTT 5 clients to other nodes that have this setting"},
    {"mqtt-write-share", SK_SETTING_NUMBER, FIELD(mqtt_write_share), "20", 0, 1000000, NULL,
     "disk writes a second that one device or login may keep causing; above it an alarm names it, and a device is "
     "slowed. 0: any"},

    {"tls-dir", SK_SETTING_TEXT, FIELD(tls_dir), "", 0, 0, "TLS and budgets",
     "holds ca.crt, node.crt and node.key, which SIGHUP reloads; empty: tls in the data directory, and no TLS if that "
     "is missing"},
    {"tls-version-min", SK_SETTING_TEXT, FIELD(tls_version_min), "1.3", 0, 0, NULL,
     "1.2 admits older clients; nodes always use 1.3. Unless this is set, mqtt-port takes 1.2"},
    {"tls-on-loopback", SK_SETTING_FLAG, FIELD(tls_on_loopback), "no", 0, 0, NULL,
     "yes: clients on this machine need TLS too"},
    {"tls-auth-clients", SK_SETTING_FLAG, FIELD(tls_auth_clients), "no", 0, 0, NULL,
     "yes: TLS on the client port needs a client certificate; nodes cannot join through this one then"},
    {"tls-optional", SK_SETTING_FLAG, FIELD(tls_optional), "no", 0, 0, NULL,
     "yes: peers and clients without TLS are served too, while a running cluster turns it on node by node"},
    {"tls-share-key", SK_SETTING_FLAG, FIELD(tls_share_key), "yes", 0, 0, NULL,
     "no: this node neither gives the authority's key to other voters nor takes it from them"},
    {"logins-max", SK_SETTING_NUMBER, FIELD(logins_max), "512", 1, 1000000, NULL,
     "client connections that are logging in, at most half of clients-max; above it the address with the most loses "
     "one. The ports for MQTT have as many again, and further ones wait there"},
    {"handshake-percent", SK_SETTING_NUMBER, FIELD(handshake_percent), "25", 1, 100, NULL,
     "the share of a core for TLS handshakes on the client port, and on those for MQTT; unless this is set, those have "
     "100"},
    {"first-byte-timeout", SK_SETTING_TIME, FIELD(first_byte_timeout), "5s", 10 * SK_MS, 3600 * SK_S, NULL,
     "with TLS or users: how long a new connection may stay silent. Unless they are set, this and the next two are 60s "
     "on the ports for MQTT"},
    {"handshake-timeout", SK_SETTING_TIME, FIELD(handshake_timeout), "5s", 10 * SK_MS, 3600 * SK_S, NULL,
     "how long its TLS handshake may take"},
    {"login-timeout", SK_SETTING_TIME, FIELD(login_timeout), "10s", 10 * SK_MS, 3600 * SK_S, NULL,
     "how long it may then take to log in"},
    {"seccomp", SK_SETTING_TEXT, FIELD(seccomp), "deny", 0, 0, NULL,
     "what happens to system calls that skeind has no use for: deny (they fail), kill (it ends) or off"},

    {"log-level", SK_SETTING_LEVEL, FIELD(log_level), "info", 0, 0, "Behaviour",
     "debug, info, warn or error; lines go to stderr"},
    {"request-timeout", SK_SETTING_TIME, FIELD(request_timeout), "2s", 10 * SK_MS, 3600 * SK_S, NULL,
     "every request is answered within this time, if only with an error"},
    {"stop-timeout", SK_SETTING_TIME, FIELD(stop_timeout), "5s", 0, 600 * SK_S, NULL,
     "how long a clean stop waits for pending work"},
    {"heartbeat-active", SK_SETTING_TIME, FIELD(heartbeat_active), "100ms", SK_MS, 60 * SK_S, NULL,
     "the heartbeat interval of a busy leader"},
    {"heartbeat-idle", SK_SETTING_TIME, FIELD(heartbeat_idle), "1s", SK_MS, 600 * SK_S, NULL,
     "the heartbeat interval of an idle leader; longer saves power but detects a dead leader later"},
    {"election-min", SK_SETTING_TIME, FIELD(election_min), "300ms", 2 * SK_MS, 600 * SK_S, NULL,
     "the shortest election timeout, counted from when a heartbeat was due; the timeout adapts to network and "
     "disk latency"},
    {"election-max", SK_SETTING_TIME, FIELD(election_max), "2s", 2 * SK_MS, 600 * SK_S, NULL,
     "the longest election timeout"},
    {"reads", SK_SETTING_TEXT, FIELD(reads), "quorum", 0, 0, NULL,
     "how reads are kept linearizable: quorum (a majority confirms the leader) or lease (no message per read, "
     "but relies on clock-drift-max and delays failover by election-min)"},
    {"clock-drift-max", SK_SETTING_NUMBER, FIELD(clock_drift_max), "1000", 0, 500000, NULL,
     "with reads = lease: the greatest rate error of any node's clock, in parts per million"},
    {"clock-battery", SK_SETTING_TEXT, FIELD(clock_battery), "auto", 0, 0, NULL,
     "yes: this machine's clock runs without power; no: it stops, so it is believed only once it has been set; auto: "
     "no on a board that shows no such battery, else yes, as on a PC or in a container"},

    {"http-port", SK_SETTING_TEXT, FIELD(http_port), "auto", 0, 0, "Monitoring",
     "the port for the dashboard, /metrics, /live and /ready: a number, 0 for any free one, or off; auto: 7381 if port "
     "is 7379 and no founder on this machine has that peer port, else off"},
    {"http-bind", SK_SETTING_TEXT, FIELD(http_bind), "", 0, 0, NULL,
     "address of the HTTP port; empty: the same as bind"},
    {"http-hosts", SK_SETTING_TEXT, FIELD(http_hosts), "", 0, 0, NULL,
     "domain names by which HTTP clients may call this node, with commas between them; addresses, names without a dot "
     "and .local always work"},
    {"flash-endurance", SK_SETTING_SIZE, FIELD(flash_endurance), "0", 0, 1024 * 1024 * 1024 * GB, NULL,
     "the bytes that the disk is rated to write in its life, such as 20tb, for a forecast and an advised commit-delay; "
     "0: unknown"},
    {"trace-endpoint", SK_SETTING_TEXT, FIELD(trace_endpoint), "", 0, 0, NULL,
     "the OpenTelemetry collector that gets traces, such as http://127.0.0.1:4318; empty: no tracing"},
    {"trace-one-in", SK_SETTING_NUMBER, FIELD(trace_one_in), "1000", 0, UINT32_MAX, NULL,
     "trace one in so many of the commands that come without CLIENT TRACE; 0: none of them"},

    {"leader-priority", SK_SETTING_NUMBER, FIELD(leader_priority), "50", 0, 100, "Leadership and energy",
     "of nodes with enough battery, one with the highest priority leads; 0: also campaigns last"},
    {"leader-dwell", SK_SETTING_TIME, FIELD(leader_dwell), "60s", 0, 86400 * SK_S, NULL,
     "how long another node must be the better leader before it takes over; 0: hand over only on a stop, a low "
     "battery, "
     "a risk or request"},
    {"risk-horizon", SK_SETTING_TIME, FIELD(risk_horizon), "3600s", 0, 86400 * SK_S, NULL,
     "a node whose disk, memory or links are expected to fail this soon gives up leadership and services; 0: never"},
    {"drain-timeout", SK_SETTING_TIME, FIELD(drain_timeout), "2s", 0, 300 * SK_S, NULL,
     "how long a stopping node serves on while it hands over leadership and tells clients to move; at most half of "
     "stop-timeout; 0: do neither"},
    {"one-master", SK_SETTING_FLAG, FIELD(one_master), "no", 0, 0, NULL,
     "yes: only the leader says role:master, for clients that are given several addresses and insist on one master "
     "(Valkey GLIDE); all nodes still take writes"},
    {"sentinel-name", SK_SETTING_TEXT, FIELD(sentinel_name), "mymaster", 0, 0, NULL,
     "the master's name in SENTINEL MASTERS, for clients that look for theirs in that list (redis-py)"},
    {"labels", SK_SETTING_TEXT, FIELD(labels), "", 0, 0, NULL,
     "what this node is and has, such as modbus,zone=north; queries and services choose nodes by them"},
    {"node-type", SK_SETTING_TEXT, FIELD(node_type), "", 0, 0, NULL,
     "sensor, gateway, processing, actuator or cloud; it becomes the label type=NAME"},
    {"location", SK_SETTING_TEXT, FIELD(location), "", 0, 0, NULL,
     "where this node is, as latitude and longitude such as 52.52,13.40; services can be placed near a point"},
    {"detector", SK_SETTING_TEXT, FIELD(detector), "swim", 0, 0, NULL,
     "the failure detector: swim, phi or timeout; it probes every second heartbeat-idle"},
    {"power-supply", SK_SETTING_TEXT, FIELD(power_supply), "/sys/class/power_supply", 0, 0, NULL,
     "the folder in which to look for batteries; empty: ignore them"},
    {"battery-low", SK_SETTING_NUMBER, FIELD(battery_low), "30", 0, 90, NULL,
     "the percentage of charge below which a node avoids leading; 0: never"},
    {"battery-critical", SK_SETTING_NUMBER, FIELD(battery_critical), "10", 0, 90, NULL,
     "the percentage of charge below which a node asks to become a learner; 0: never"},
    {"battery-voters-min", SK_SETTING_NUMBER, FIELD(battery_voters_min), "3", 1, 9, NULL,
     "a node with a critical battery keeps its vote unless this many better charged voters remain"},
    {"lazy-interval", SK_SETTING_TIME, FIELD(lazy_interval), "1s", 0, 60 * SK_S, NULL,
     "the follower with the weakest battery, or a very slow disk, gets its entries in batches this often while the "
     "majority does not need it; 0: always at once"},

    {"requirepass", SK_SETTING_TEXT, FIELD(requirepass), "", 0, 0, "Users",
     "becomes the default user's password on all nodes, if none is needed yet when this node starts"},
    {"reset-default-user", SK_SETTING_FLAG, FIELD(reset_default_user), "no", 0, 0, NULL,
     "yes, for one start after a lockout: the default user is on again, with requirepass and all rights"},
    {"aclfile", SK_SETTING_TEXT, FIELD(aclfile), "", 0, 0, NULL,
     "the file of ACL LOAD and ACL SAVE; loaded at start if the cluster has no users yet"},
    {"signing-key", SK_SETTING_TEXT, FIELD(signing_key), "", 0, 0, NULL,
     "the file with this node's key for pbft and chain spaces and ledgers, made by skein trust key"},
    {"password-rounds", SK_SETTING_NUMBER, FIELD(password_rounds), "100000", 1000, 10000000, NULL,
     "rounds of PBKDF2 for passwords that are set through this node"},
    {"acllog-max-len", SK_SETTING_NUMBER, FIELD(acllog_max_len), "128", 0, INT64_MAX, NULL,
     "entries that ACL LOG keeps"},
    {"audit-size-max", SK_SETTING_SIZE, FIELD(audit_size_max), "16mb", 0, 1024 * GB, NULL,
     "the size of the audit log, above which its oldest quarter is deleted; 0: no audit log"},
    {"slowlog-log-slower-than", SK_SETTING_TEXT, FIELD(slowlog_slower_than), "10000", 0, 0, "Events",
     "microseconds from which a request is kept for SLOWLOG; -1: none is"},
    {"slowlog-max-len", SK_SETTING_NUMBER, FIELD(slowlog_max_len), "128", 0, INT64_MAX, NULL,
     "requests that SLOWLOG keeps"},
    {"latency-monitor-threshold", SK_SETTING_NUMBER, FIELD(latency_threshold), "0", 0, INT64_MAX, NULL,
     "milliseconds from which a request or a disk sync is kept for LATENCY; 0: none is"},
    {"notify-keyspace-events", SK_SETTING_TEXT, FIELD(keyspace_events), "", 0, 0, NULL,
     "the keyspace events that this node sends to its subscribers, in Redis's letters"},

    {"commit-delay", SK_SETTING_TIME, FIELD(commit_delay), "0", 0, 100 * SK_MS, "Disk",
     "how long a write may wait to be synced together with others: less flash wear, slower replies; 0: group "
     "only the writes that arrive while the disk is busy"},
    {"log-block-size", SK_SETTING_SIZE, FIELD(log_block_size), "4kb", 0, 64 * KB, NULL,
     "what a power cut may spoil around a write: each sync of the log begins a new block of this size; 0: the disk "
     "never harms other bytes, so the log is packed"},
    {"log-segment-size", SK_SETTING_SIZE, FIELD(log_segment_size), "8mb", 64 * KB, GB, NULL,
     "bytes of one segment of the log, allocated ahead"},
    {"log-size-max", SK_SETTING_SIZE, FIELD(log_size_max), "96mb", 256 * KB, 1024 * GB, NULL,
     "the log size at which spaces take snapshots to free old segments; may double while a slow peer catches up"},
    {"log-memory-max", SK_SETTING_SIZE, FIELD(log_memory_max), "16mb", 64 * KB, 64 * GB, NULL,
     "bytes of a space's recent log kept in memory for slow followers; older entries are read back from "
     "disk"},
    {"snapshot-entries", SK_SETTING_NUMBER, FIELD(snapshot_entries), "1000000", 100, UINT32_MAX, NULL,
     "entries after which a space is snapshotted"},
    {"snapshot-bytes", SK_SETTING_SIZE, FIELD(snapshot_bytes), "48mb", 64 * KB, 1024 * GB, NULL,
     "bytes of entries after which a space is snapshotted"},
    {"scrub-interval", SK_SETTING_TIME, FIELD(scrub_interval), "24h", 0, 365 * 24 * 3600 * SK_S, NULL,
     "how often the files are read back and the replicas compared; 0s: only on SCRUB START or signs of damage"},
    {"snapshot-inflight-max", SK_SETTING_SIZE, FIELD(snapshot_inflight_max), "512kb", 64 * KB, GB, NULL,
     "bytes of a snapshot sent to a peer and not yet accepted; at most an eighth of peer-output-max"},

    {"node-memory-max", SK_SETTING_SIZE, FIELD(node_memory_max), "0", 0, 1024 * GB, "Bounds",
     "the memory that this node has for everything, at least 128mb; the bounds that are not set follow from it, so "
     "that "
     "all of them can be full at once; 0: each has its own default"},
    {"history-memory-max", SK_SETTING_SIZE, FIELD(history_memory_max), "16mb", 16 * KB, 1024 * GB, NULL,
     "how much of their series' chunks the spaces with history-max together keep in memory before they move them to "
     "files; their buffers and caches take up to as much again"},
    {"space-memory-max", SK_SETTING_SIZE, FIELD(space_memory_max), "0", 0, 1024 * GB, NULL,
     "the initial memory-max of spaces created through this node, above which writes that add data are refused; "
     "0: an eighth of node-memory-max, or else a third of the machine's or cgroup's memory"},
    {"space-pending-max", SK_SETTING_NUMBER, FIELD(space_pending_max), "32768", 16, 16777216, NULL,
     "pending requests in one space's replica"},
    {"clients-max", SK_SETTING_NUMBER, FIELD(clients_max), "10000", 1, 1000000, NULL, "client connections at once"},
    {"clients-memory-max", SK_SETTING_SIZE, FIELD(clients_memory_max), "0", 0, 1024 * GB, NULL,
     "memory for all clients' unfinished requests and unread replies; above it the largest client is closed; 0: "
     "an eighth of node-memory-max, or else a quarter of the machine's or cgroup's memory"},
    {"request-size-max", SK_SETTING_SIZE, FIELD(request_size_max), "64mb", 16 * KB, 64 * MB, NULL,
     "the largest request; by default at most an eighth of clients-memory-max"},
    {"client-output-max", SK_SETTING_SIZE, FIELD(client_output_max), "256mb", 64 * KB, 64 * GB, NULL,
     "a client with more unread replies is closed; by default at most half of clients-memory-max"},
    {"client-pending-max", SK_SETTING_NUMBER, FIELD(client_pending_max), "1024", 1, 1048576, NULL,
     "pending requests of one client; further input waits"},
    {"forward-pending-max", SK_SETTING_NUMBER, FIELD(forward_pending_max), "8192", 1, 1048576, NULL,
     "pending requests from this node in one space"},
    {"forward-bytes-max", SK_SETTING_SIZE, FIELD(forward_bytes_max), "4mb", 64 * KB, 64 * GB, NULL,
     "the total size of this node's pending requests in one space"},
    {"peer-message-max", SK_SETTING_SIZE, FIELD(peer_message_max), "1mb", 4 * KB, 64 * MB, NULL,
     "bytes of log entries in one message to a peer (a larger entry goes alone)"},
    {"peer-inflight-max", SK_SETTING_SIZE, FIELD(peer_inflight_max), "4mb", 64 * KB, GB, NULL,
     "bytes of a space sent to one peer and not yet acknowledged; twice that to a raft follower that catches up"},
    {"peer-inflight-messages", SK_SETTING_NUMBER, FIELD(peer_inflight_messages), "256", 1, 65536, NULL,
     "messages of a space sent to one peer and not yet acknowledged; twice that to a raft follower that catches up"},
    {"peer-output-max", SK_SETTING_SIZE, FIELD(peer_output_max), "64mb", 64 * KB, 64 * GB, NULL,
     "a link with more unsent bytes is closed and dialled again"},
};

enum { ROW_COUNT = sizeof rows / sizeof rows[0] };
_Static_assert((size_t)ROW_COUNT <= (size_t)SK_SETTING_COUNT_MAX, "origins and lines have a place for every row");

const sk_setting *sk_settings_rows(size_t *count)
{
    *count = ROW_COUNT;
    return rows;
}

const sk_setting *sk_settings_find(const char *name)
{
    for (size_t i = 0; i < ROW_COUNT; i++) {
        if (strcmp(rows[i].name, name) == 0) return &rows[i];
    }
    return NULL;
}

bool sk_settings_is_given(const sk_settings *settings, const char *name)
{
    return settings->origins[sk_settings_find(name) - rows] != SK_ORIGIN_DEFAULT;
}

// Levenshtein distance, with inputs cut to what a key can be.
static size_t distance(const char *a, const char *b)
{
    enum { LENGTH_MAX = 32 };
    size_t a_size = strnlen(a, LENGTH_MAX), b_size = strnlen(b, LENGTH_MAX);
    size_t row[LENGTH_MAX + 1];
    for (size_t j = 0; j <= b_size; j++) row[j] = j;
    for (size_t i = 1; i <= a_size; i++) {
        size_t diagonal = row[0];
        row[0] = i;
        for (size_t j = 1; j <= b_size; j++) {
            size_t above = row[j];
            size_t best = diagonal + (a[i - 1] != b[j - 1]);
            if (above + 1 < best) best = above + 1;
            if (row[j - 1] + 1 < best) best = row[j - 1] + 1;
            row[j] = best;
            diagonal = above;
        }
    }
    return row[b_size];
}

const char *sk_settings_nearest(const char *name)
{
    const char *nearest = NULL;
    size_t least = strlen(name) / 3 + 2;
    for (size_t i = 0; i < ROW_COUNT; i++) {
        size_t d = distance(name, rows[i].name);
        if (d >= least) continue;
        least = d;
        nearest = rows[i].name;
    }
    return nearest;
}

void sk_settings_default(sk_settings *settings)
{
    *settings = (sk_settings){0};
    for (size_t i = 0; i < ROW_COUNT; i++) {
        char problem[SK_PROBLEM_MAX];
        int error = sk_settings_set(settings, &rows[i], rows[i].initial, problem, sizeof problem);
        SK_ASSERT(error == 0);
    }
}

static void *field_of(sk_settings *settings, const sk_setting *row)
{
    return (char *)settings + row->offset;
}

static void format_value(const sk_setting *row, uint64_t value, char out[SK_UNITS_TEXT_MAX])
{
    if (row->kind == SK_SETTING_SIZE) {
        sk_units_format_size(value, out);
    } else if (row->kind == SK_SETTING_TIME) {
        sk_units_format_time(value, out);
    } else {
        snprintf(out, SK_UNITS_TEXT_MAX, "%" PRIu64, value);
    }
}

static int set_value(sk_settings *settings, const sk_setting *row, const char *text, char *problem, size_t problem_size)
{
    uint64_t value;
    const char *wrong = row->kind == SK_SETTING_SIZE   ? sk_units_size(text, &value)
                        : row->kind == SK_SETTING_TIME ? sk_units_time(text, &value)
                                                       : sk_units_number(text, &value);
    if (wrong) {
        snprintf(problem, problem_size, "'%.60s' %s", text, wrong);
        return SK_EINVAL;
    }
    if (value < row->min || value > row->max) {
        char min[SK_UNITS_TEXT_MAX], max[SK_UNITS_TEXT_MAX];
        format_value(row, row->min, min);
        format_value(row, row->max, max);
        snprintf(problem, problem_size, "%.60s is out of range: %s to %s", text, min, max);
        return SK_EINVAL;
    }
    *(uint64_t *)field_of(settings, row) = value;
    return 0;
}

static int set_text(sk_settings *settings, const sk_setting *row, const char *text, char *problem, size_t problem_size)
{
    size_t size = strlen(text);
    if (size >= row->size) {
        snprintf(problem, problem_size, "is longer than %zu bytes", row->size - 1);
        return SK_EINVAL;
    }
    for (const char *at = text; *at; at++) {
        if ((unsigned char)*at >= 0x20 && *at != 0x7f && *at != '"') continue;
        snprintf(problem, problem_size, "holds a control character or a quote");
        return SK_EINVAL;
    }
    memset(field_of(settings, row), 0, row->size);
    memcpy(field_of(settings, row), text, size);
    return 0;
}

static int set_level(sk_settings *settings, const sk_setting *row, const char *text, char *problem, size_t problem_size)
{
    for (int level = SK_LOG_DEBUG; level <= SK_LOG_ERROR; level++) {
        if (strcasecmp(text, sk_log_level_name((enum sk_log_level)level)) != 0) continue;
        *(enum sk_log_level *)field_of(settings, row) = (enum sk_log_level)level;
        return 0;
    }
    snprintf(problem, problem_size, "'%.60s' is none of debug, info, warn, error", text);
    return SK_EINVAL;
}

static int set_clean(sk_settings *settings, const sk_setting *row, const char *text, char *problem, size_t problem_size)
{
    switch (row->kind) {
    case SK_SETTING_TEXT: return set_text(settings, row, text, problem, problem_size);
    case SK_SETTING_LEVEL: return set_level(settings, row, text, problem, problem_size);
    case SK_SETTING_NUMBER:
    case SK_SETTING_SIZE:
    case SK_SETTING_TIME: return set_value(settings, row, text, problem, problem_size);
    case SK_SETTING_FLAG: break;
    }
    const char *wrong = sk_units_flag(text, field_of(settings, row));
    if (!wrong) return 0;
    snprintf(problem, problem_size, "'%.60s' %s", text, wrong);
    return SK_EINVAL;
}

// Paths, names and passwords keep their blanks and their case. All lose a line end, as env files from Windows leave it.
static void clean(const sk_settings *settings, const sk_setting *row, sk_slice text, sk_buffer *out)
{
    const char *field = (const char *)settings + row->offset;
    bool keyword = field == settings->reads || field == settings->http_port || field == settings->seccomp ||
                   field == settings->detector || field == settings->peer_compression ||
                   field == settings->clock_battery ||
                   (field == settings->peer_advertise && sk_slice_equal_nocase(text, "none"));
    while (text.size && (text.data[text.size - 1] == '\r' || text.data[text.size - 1] == '\n')) text.size--;
    if (field == settings->token || field == settings->join || field == settings->cluster_id)
        sk_text_append_pasted(out, text);
    else sk_buffer_append_slice(out, keyword || row->kind != SK_SETTING_TEXT ? sk_text_trim(text) : text);
    for (size_t i = 0; keyword && i < out->size; i++) out->data[i] = (uint8_t)tolower(out->data[i]);
    sk_buffer_append_byte(out, 0);
}

int sk_settings_set(sk_settings *settings, const sk_setting *row, const char *text, char *problem, size_t problem_size)
{
    sk_buffer value = {0};
    clean(settings, row, sk_slice_text(text), &value);
    int error = set_clean(settings, row, (const char *)value.data, problem, problem_size);
    sk_buffer_deinit(&value);
    return error;
}

void sk_settings_get(const sk_settings *settings, const sk_setting *row, char *out)
{
    const char *field = (const char *)settings + row->offset;
    if ((field == settings->requirepass || field == settings->token) && *field) field = "(hidden)";
    switch (row->kind) {
    case SK_SETTING_TEXT: snprintf(out, SK_SETTING_VALUE_MAX, "%s", field); return;
    case SK_SETTING_LEVEL:
        snprintf(out, SK_SETTING_VALUE_MAX, "%s", sk_log_level_name(*(const enum sk_log_level *)(const void *)field));
        return;
    case SK_SETTING_FLAG: snprintf(out, SK_SETTING_VALUE_MAX, "%s", *(const bool *)field ? "yes" : "no"); return;
    case SK_SETTING_NUMBER:
    case SK_SETTING_SIZE:
    case SK_SETTING_TIME: format_value(row, *(const uint64_t *)(const void *)field, out); return;
    }
}

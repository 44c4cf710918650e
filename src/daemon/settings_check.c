// Checks that involve more than one setting.
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/labels.h"
#include "base/traits.h"
#include "base/error.h"
#include "daemon/listeners.h"
#include "daemon/security_config.h"
#include "daemon/settings.h"
#include "daemon/units.h"
#include "host/http/exporter.h"
#include "detect/detector.h"
#include "net/address.h"
#include "protocol/protocol.h"

static int refuse(char *problem, size_t size, const char *format, ...) __attribute__((format(printf, 3, 4)));

static int refuse(char *problem, size_t size, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(problem, size, format, list);
    va_end(list);
    return SK_EINVAL;
}

bool sk_settings_cluster_id(const char *text, sk_cluster_id *out)
{
    if (strlen(text) != 2 * SK_CLUSTER_ID_SIZE) return false;
    sk_cluster_id id;
    for (size_t i = 0; i < 2 * SK_CLUSTER_ID_SIZE; i++) {
        char c = text[i];
        int digit = c >= '0' && c <= '9'   ? c - '0'
                    : c >= 'a' && c <= 'f' ? c - 'a' + 10
                    : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                           : -1;
        if (digit < 0) return false;
        id.bytes[i / 2] = (uint8_t)(i % 2 ? id.bytes[i / 2] | digit : digit << 4);
    }
    *out = id;
    return true;
}

// One "ID@HOST:PORT" of `size` bytes.
static int parse_founder(const char *text, size_t size, sk_founder *out, char *problem, size_t problem_size)
{
    char item[4 + SK_ADDRESS_SIZE_MAX + 8];
    const char *wanted = "write ID@HOST:PORT, like 1@10.0.0.1:7380";
    if (size == 0) return refuse(problem, problem_size, "has an empty entry (%s)", wanted);
    if (size >= sizeof item) return refuse(problem, problem_size, "has an entry that is too long (%s)", wanted);
    memcpy(item, text, size);
    item[size] = 0;
    char *at = strchr(item, '@');
    if (!at) return refuse(problem, problem_size, "'%s' has no node number (%s)", item, wanted);
    *at = 0;
    uint64_t id;
    if (sk_units_number(item, &id) || id == 0 || id > SK_NODE_ID_MAX) {
        return refuse(problem, problem_size, "'%s' is not a node number: 1 to %d (%s)", item, SK_NODE_ID_MAX, wanted);
    }
    sk_address address;
    if (strlen(at + 1) >= SK_ADDRESS_SIZE_MAX || !sk_address_parse(at + 1, &address)) {
        return refuse(problem, problem_size, "'%s' is not an address (%s)", at + 1, wanted);
    }
    *out = (sk_founder){.id = (uint32_t)id};
    memcpy(out->address, at + 1, strlen(at + 1));
    return 0;
}

static int compare_founders(const void *a, const void *b)
{
    uint32_t left = ((const sk_founder *)a)->id, right = ((const sk_founder *)b)->id;
    return (left > right) - (left < right);
}

int sk_settings_founders(const char *peers, sk_founder founders[SK_FOUNDERS_MAX], uint32_t *count, char *problem,
                         size_t problem_size)
{
    *count = 0;
    if (!*peers) return 0;
    uint32_t found = 0;
    for (const char *item = peers;; item++) {
        while (*item == ' ') item++;
        size_t size = strcspn(item, ",");
        size_t trimmed = size;
        while (trimmed && item[trimmed - 1] == ' ') trimmed--;
        if (found == SK_FOUNDERS_MAX)
            return refuse(problem, problem_size, "has more than %d founders", SK_FOUNDERS_MAX);
        int error = parse_founder(item, trimmed, &founders[found], problem, problem_size);
        if (error) return error;
        found++;
        item += size;
        if (!*item) break;
    }
    qsort(founders, found, sizeof founders[0], compare_founders);
    for (uint32_t i = 1; i < found; i++) {
        if (founders[i].id == founders[i - 1].id)
            return refuse(problem, problem_size, "names node %u twice", founders[i].id);
    }
    for (uint32_t i = 0; i < found; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (strcmp(founders[i].address, founders[k].address) != 0) continue;
            return refuse(problem, problem_size, "gives nodes %u and %u the same address", founders[k].id,
                          founders[i].id);
        }
    }
    *count = found;
    return 0;
}

static int check_bind(const sk_settings *settings, const char *key, const char *host, char *problem, size_t size)
{
    sk_socket_address address;
    if (!sk_address_numeric(host, 1, &address)) {
        return refuse(problem, size, "%s: '%s' is not an address of this machine (write an IP address, or localhost)",
                      key, host);
    }
    char dir[SK_TLS_PATH_MAX];
    if (sk_address_is_loopback(host) || settings->allow_open) return 0;
    if (settings->tls_optional)
        return refuse(problem, size, "tls-optional: lets anybody pose as a node, so it needs allow-open = yes");
    if (sk_settings_tls_dir(settings, dir)) return 0;
    if (*settings->token && !strchr(settings->token, '.')) // a joiner gets its certificate by the other half
        return refuse(problem, size,
                      "token: is incomplete: copy all of it, with the part after the dot. If it has none, the cluster "
                      "has no TLS, and %s %s needs allow-open = yes",
                      key, host);
    return refuse(
        problem, size,
        "%s: %s can be reached from other machines, so it needs TLS and users. If this machine had them, its files are "
        "missing: is their disk mounted? For a new site, run `skein pki init ADDRESS --dir %s`, "
        "start skeind, then `redis-cli -h %s -p %u ACL SETUSER default '>PASSWORD'` (or, on a network that you trust "
        "entirely, set allow-open = yes)",
        key, host, dir, host, (unsigned)settings->port);
}

static int check_security(const sk_settings *settings, char *problem, size_t size)
{
    char dir[SK_TLS_PATH_MAX];
    if ((settings->tls_on_loopback || settings->tls_auth_clients) && !sk_settings_tls_dir(settings, dir))
        return refuse(problem, size, "tls-on-loopback and tls-auth-clients need TLS: run `skein pki init --dir %s`",
                      dir);
    if (settings->tls_optional && (settings->tls_on_loopback || settings->tls_auth_clients))
        return refuse(problem, size, "tls-optional: contradicts tls-on-loopback and tls-auth-clients");
    if (strcmp(settings->tls_version_min, "1.2") != 0 && strcmp(settings->tls_version_min, "1.3") != 0)
        return refuse(problem, size, "tls-version-min: '%s' is neither 1.2 nor 1.3", settings->tls_version_min);
    const char *mode = settings->seccomp;
    if (strcmp(mode, "deny") != 0 && strcmp(mode, "kill") != 0 && strcmp(mode, "off") != 0)
        return refuse(problem, size, "seccomp: '%s' is none of deny, kill, off", mode);
    return 0;
}

static int check_addresses(const sk_settings *settings, char *problem, size_t size)
{
    int error = check_bind(settings, "bind", settings->bind, problem, size);
    if (!error) error = check_bind(settings, "peer-bind", settings->peer_bind, problem, size);
    if (error) return error;
    if (settings->port && settings->port == settings->peer_port) {
        return refuse(problem, size, "peer-port: %u is the client port too (clients and nodes need a port each)",
                      (unsigned)settings->port);
    }
    sk_address address;
    if (*settings->advertise && !sk_address_parse(settings->advertise, &address)) {
        return refuse(problem, size, "advertise: '%s' is not host:port", settings->advertise);
    }
    const char *peer = settings->peer_advertise;
    if (*peer && strcmp(peer, "none") != 0 && !sk_address_parse(peer, &address))
        return refuse(problem, size, "peer-advertise: '%s' is neither host:port nor none", peer);
    if (*settings->join && !sk_address_parse(settings->join, &address))
        return refuse(problem, size, "join: '%s' is not host:port", settings->join);
    if (*settings->token && !*settings->join)
        return refuse(problem, size, "token: needs join, the address of a member");
    return 0;
}

bool sk_settings_http(const sk_settings *settings, uint16_t *port, const char **bind)
{
    enum { CLIENT_PORT = 7379, HTTP_PORT = 7381 };
    uint64_t number = HTTP_PORT;
    // Nodes that share a machine have other client ports, and so do not compete for this one.
    bool on = strcmp(settings->http_port, "auto") == 0
                  ? settings->port == CLIENT_PORT
                  : !sk_units_number(settings->http_port, &number) && number <= UINT16_MAX;
    *port = on ? (uint16_t)number : 0;
    *bind = *settings->http_bind ? settings->http_bind : settings->bind;
    return on;
}

static int check_monitoring(const sk_settings *settings, char *problem, size_t size)
{
    sk_collector collector;
    if (*settings->trace_endpoint && !sk_collector_parse(settings->trace_endpoint, &collector)) {
        return refuse(problem, size,
                      "trace-endpoint: '%s' is not http://host:port (for https, put a collector on this machine)",
                      settings->trace_endpoint);
    }
    uint16_t port;
    const char *bind;
    if (sk_settings_http(settings, &port, &bind)) return check_bind(settings, "http-bind", bind, problem, size);
    if (strcmp(settings->http_port, "auto") == 0 || strcmp(settings->http_port, "off") == 0) return 0;
    return refuse(problem, size, "http-port: '%s' is not a port, auto or off", settings->http_port);
}

static int check_cluster(const sk_settings *settings, char *problem, size_t size)
{
    char wrong[SK_PROBLEM_MAX];
    sk_founder founders[SK_FOUNDERS_MAX];
    uint32_t count;
    if (sk_settings_founders(settings->peers, founders, &count, wrong, sizeof wrong)) {
        return refuse(problem, size, "peers: %s", wrong);
    }
    if (count && settings->node) {
        bool listed = false;
        for (uint32_t i = 0; i < count; i++) listed = listed || founders[i].id == settings->node;
        if (!listed) {
            return refuse(problem, size, "node: %u is not in peers (list every founder there, this node too)",
                          (unsigned)settings->node);
        }
    }
    sk_cluster_id id;
    if (*settings->cluster_id && !sk_settings_cluster_id(settings->cluster_id, &id)) {
        return refuse(problem, size, "cluster-id: '%s' is not 32 hexadecimal digits", settings->cluster_id);
    }
    return 0;
}

static int check_compression(const sk_settings *settings, char *problem, size_t size)
{
    enum sk_codec codec = sk_codec_named(settings->peer_compression);
    if (codec == SK_CODEC_END)
        return refuse(problem, size, "peer-compression: '%s' is none of " SK_CODEC_NAMES, settings->peer_compression);
    if (codec == SK_CODEC_OFF) return 0;
    sk_buffer why = {0};
    sk_packer *packer = sk_packer_open(codec, SK_EFFORT_LEAST, &why);
    int error = packer ? 0 : refuse(problem, size, "peer-compression: %.*s", (int)why.size, (const char *)why.data);
    sk_packer_close(packer);
    sk_buffer_deinit(&why);
    return error;
}

int sk_settings_check(const sk_settings *settings, char *problem, size_t size)
{
    if (!*settings->dir) return refuse(problem, size, "dir: is empty (name the directory for this node's data)");
    int error = check_addresses(settings, problem, size);
    if (!error) error = check_security(settings, problem, size);
    if (!error) error = check_cluster(settings, problem, size);
    if (!error) error = check_monitoring(settings, problem, size);
    if (!error) error = check_compression(settings, problem, size);
    sk_listeners listeners;
    if (!error) error = sk_listeners_read(settings, &listeners, problem, size);
    if (error) return error;
    if (settings->reset_default_user && !*settings->requirepass)
        return refuse(problem, size, "reset-default-user: needs requirepass");
    if (*settings->requirepass && *settings->aclfile)
        return refuse(problem, size,
                      "requirepass: cannot be used with aclfile (set the default user's password there)");
    if (settings->audit_size_max && settings->audit_size_max < 64 * 1024)
        return refuse(problem, size, "audit-size-max: is less than 64kb (0 switches the audit log off)");
    if (settings->node_memory_max && settings->node_memory_max < (uint64_t)128 * 1024 * 1024)
        return refuse(problem, size,
                      "node-memory-max: is less than 128mb (leave it out, and set each bound by itself)");
    if (settings->election_min > settings->election_max) {
        return refuse(problem, size, "election-min: is greater than election-max");
    }
    if (settings->heartbeat_active > settings->heartbeat_idle) {
        return refuse(problem, size, "heartbeat-active: is greater than heartbeat-idle");
    }
    const char *wrong = sk_settings_labels(settings, (char[SK_LABELS_SIZE]){0});
    if (wrong) return refuse(problem, size, "%s", wrong);
    if (!sk_location_read(sk_slice_text(settings->location), &(sk_location){0}))
        return refuse(problem, size, "location: is " SK_LOCATION_HELP);
    if (!sk_detect_method_named(settings->detector))
        return refuse(problem, size, "detector: '%s' is none of swim, phi, timeout", settings->detector);
    if (settings->battery_critical > settings->battery_low)
        return refuse(problem, size, "battery-critical: is greater than battery-low");
    if (strcmp(settings->clock_battery, "auto") != 0 && sk_units_flag(settings->clock_battery, &(bool){false}))
        return refuse(problem, size, "clock-battery: '%s' is none of yes, no, auto", settings->clock_battery);
    bool leases = strcmp(settings->reads, "lease") == 0;
    if (!leases && strcmp(settings->reads, "quorum") != 0)
        return refuse(problem, size, "reads: '%s' is neither quorum nor lease", settings->reads);
    if (leases && settings->election_min <= 2 * settings->heartbeat_active) {
        return refuse(
            problem, size,
            "reads: a lease lasts election-min, and heartbeats must renew it (make election-min more than twice "
            "heartbeat-active, or set reads = quorum)");
    }
    if (leases && settings->election_min > 60 * SK_S)
        return refuse(problem, size, "reads: a lease lasts election-min, which may be 60s at most then");
    uint64_t block = settings->log_block_size;
    if (block && (block < 512 || (block & (block - 1))))
        return refuse(problem, size, "log-block-size: must be 0, or a power of two from 512 to 64kb");
    if (settings->log_segment_size < 16 * block)
        return refuse(problem, size, "log-segment-size: has no room for 16 blocks of log-block-size");
    if (settings->log_size_max < 4 * settings->log_segment_size) {
        return refuse(problem, size,
                      "log-size-max: has no room for four segments of log-segment-size (raise it or make "
                      "segments smaller)");
    }
    return 0;
}

static void lower(sk_settings *settings, const char *name, uint64_t *value, uint64_t most)
{
    size_t count;
    const sk_setting *row = sk_settings_find(name);
    bool chosen = settings->origins[row - sk_settings_rows(&count)] != SK_ORIGIN_DEFAULT;
    if (!chosen && *value > most) *value = most > row->min ? most : row->min;
}

// The broker and the registry may take about one and a half times the default space's bound beside it, and small rows
// take twice their logical size: five eighths for one space. The clients have the sixth, the log and the links
// the seventh, and the last is for the copies of a large request on its way, and for the heap's holes.
static void divide_memory(sk_settings *settings, uint64_t memory)
{
    enum { CLIENT_BYTES = 4096 }; // twice what an idle one counts
    if (!settings->space_memory_max) settings->space_memory_max = memory / 8;
    if (!settings->clients_memory_max) settings->clients_memory_max = memory / 8;
    lower(settings, "clients-max", &settings->clients_max, settings->clients_memory_max / CLIENT_BYTES);
    lower(settings, "history-memory-max", &settings->history_memory_max, memory / 16);
    lower(settings, "log-memory-max", &settings->log_memory_max, memory / 32);
    lower(settings, "peer-output-max", &settings->peer_output_max, memory / 16);
    lower(settings, "peer-inflight-max", &settings->peer_inflight_max, memory / 128);
    lower(settings, "forward-bytes-max", &settings->forward_bytes_max, memory / 128);
}

void sk_settings_fit_memory(sk_settings *settings, uint64_t memory)
{
    if (settings->node_memory_max) divide_memory(settings, settings->node_memory_max);
    if (!settings->space_memory_max) settings->space_memory_max = memory / 3;
    if (!settings->clients_memory_max) settings->clients_memory_max = memory / 4;
    lower(settings, "request-size-max", &settings->request_size_max, settings->clients_memory_max / 8);
    lower(settings, "client-output-max", &settings->client_output_max, settings->clients_memory_max / 2);
}

const char *sk_settings_labels(const sk_settings *settings, char *out)
{
    if (!sk_labels_read(sk_slice_text(settings->labels), out)) return "labels: are " SK_LABELS_HELP;
    if (!settings->node_type[0]) return NULL;
    const char *type = sk_node_type_named(sk_slice_text(settings->node_type));
    if (!type) return "node-type: is " SK_NODE_TYPES_HELP;
    if (sk_node_type_in(sk_slice_text(out)).size) return "labels: has a type, and so has node-type: give only one";
    size_t size = strlen(out), room = SK_LABELS_SIZE - size;
    bool fits = (size_t)snprintf(out + size, room, "%stype=%s", size ? "," : "", type) < room;
    return fits ? NULL : "labels: have more than 255 bytes with the label of node-type";
}

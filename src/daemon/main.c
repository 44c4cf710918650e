// skeind: loads the settings, opens or founds the data directory, and runs the node.
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/phrases.h"
#include "base/version.h"
#include "base/numbers.h"
#include "daemon/signing_key.h"
#include "daemon/directory.h"
#include "daemon/found.h"
#include "daemon/join.h"
#include "daemon/identity_copy.h"
#include "daemon/node_config.h"
#include "node/client/places.h"
#include "daemon/notify.h"
#include "daemon/operator.h"
#include "daemon/options.h"
#include "daemon/own_files.h"
#include "daemon/sandbox.h"
#include "daemon/start_room.h"
#include "daemon/security_config.h"
#include "daemon/recover.h"
#include "daemon/reload.h"
#include "daemon/units.h"
#include "host/audit_log.h"
#include "net/address.h"
#include "host/clock.h"
#include "host/disk.h"
#include "host/host.h"
#include "host/http/port.h"
#include "host/http/page.h"
#include "host/memory.h"
#include "host/sensors.h"
#include "host/stderr_sink.h"
#include "server/command/runner.h"
#include "server/node.h"
#include "store/snapshot.h"
#include "tls/pki.h"

typedef struct daemon_state {
    sk_options options;
    sk_stderr_sink sink;
    sk_log_sink *log;
    sk_host *host;
    sk_host_disk *disk;
    sk_disk *interface; // the interface of `disk`
    sk_node *node;
    sk_daemon_operator outside;
    sk_audit_log *audit;
    sk_identity identity;
    sk_ns started, ready_at;
    uint16_t http_port; // 0: none
    char problem[SK_PROBLEM_MAX];
    sk_reload reload;
    sk_setup_state setup;
    sk_own_files own_files;
    bool has_settled;
} daemon_state;

static daemon_state state; // one a process; a signal handler must find it

// How long an exiting process waits for pending log lines.
#define LOG_WAIT SK_S

// Prints a start-up error. Errors at run time go to the log instead.
static int complain(int status, const char *problem)
{
    (void)sk_stderr_sink_drain(&state.sink, LOG_WAIT);
    char hint[SK_PROBLEM_MAX] = "";
    if (state.log) sk_directory_hint_at_owner(state.options.settings.dir, hint, sizeof hint);
    sk_print_last_line("skeind: %s%s", problem, hint);
    return status;
}

// What was logged before an assertion failed helps to understand it.
static void on_abort(int signal_number)
{
    (void)sk_stderr_sink_drain(&state.sink, LOG_WAIT);
    // When a watchdog has sent it, no abort() follows that would end the process.
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

static int print_buffer(sk_buffer *text)
{
    bool written = fwrite(text->data, 1, text->size, stdout) == text->size && fflush(stdout) == 0;
    sk_buffer_deinit(text);
    return written ? SK_EXIT_OK : SK_EXIT_FAILED;
}

static int status_of(int error)
{
    switch (error) {
    case SK_EIO:
    case SK_ENOSPC: return SK_EXIT_DISK;
    case SK_ELOCKED: return SK_EXIT_BUSY;
    case SK_EFOREIGN:
    case SK_EVERSION:
    case SK_ECORRUPT:
    case SK_EEXIST:
    case SK_EINVAL: return SK_EXIT_CONFIG;
    case SK_EBUSY: return SK_EXIT_UNAVAILABLE;
    default: return SK_EXIT_FAILED;
    }
}

// ---- Directory and identity ----

static void before_completions(void *context)
{
    sk_host_input(context);
}

// The loop, and behind it the directory, locked. `threaded`: requests may be submitted, not only run.
static int open_directory(daemon_state *daemon, bool threaded)
{
    const char *dir = daemon->options.settings.dir;
    int status = sk_directory_prepare(dir, daemon->problem, sizeof daemon->problem);
    if (status) return complain(status, daemon->problem);
    if (threaded && sk_host_open(&daemon->host, daemon->log)) {
        return complain(SK_EXIT_FAILED, "cannot make an event loop");
    }
    uv_loop_t *loop = threaded ? sk_host_loop(daemon->host) : NULL;
    int error = sk_host_disk_open(&daemon->disk, loop, dir, daemon->problem, sizeof daemon->problem);
    if (error) return complain(status_of(error), daemon->problem);
    daemon->interface = sk_host_disk_interface(daemon->disk);
    if (sk_restore_is_unfinished(daemon->interface))
        return complain(SK_EXIT_CONFIG, "dir: a restore was interrupted, or a recovery: repeat it");
    if (threaded) sk_host_disk_before(daemon->disk, before_completions, daemon->host);
    return 0;
}

// A log without an identity is not an empty directory.
static bool has_log(sk_disk *disk)
{
    sk_buffer names = {0};
    sk_disk_request request = {.op = SK_DISK_LIST, .listing = &names};
    snprintf(request.name, sizeof request.name, "wal");
    bool found = sk_disk_run(disk, &request) == 0 && names.size > 0;
    sk_buffer_deinit(&names);
    return found;
}

static int found(daemon_state *daemon)
{
    const sk_settings *settings = &daemon->options.settings;
    uint8_t random[SK_CLUSTER_ID_SIZE];
    sk_random_bytes(random, sizeof random);
    if (settings->witness && !*settings->join && !*settings->peers)
        return complain(SK_EXIT_CONFIG, "witness: needs a cluster (give --peers or --join)");
    if (*settings->join) {
        int refused = sk_join(settings, daemon->log, &daemon->identity, daemon->problem, sizeof daemon->problem);
        if (refused) return complain(status_of(refused), daemon->problem);
    } else if (!*settings->peers) sk_found_alone(settings, random, &daemon->identity);
    else if (sk_found_identity(settings, &daemon->identity, daemon->problem, sizeof daemon->problem))
        return complain(SK_EXIT_CONFIG, daemon->problem);
    daemon->identity.witness = settings->witness;
    int error = sk_identity_found(daemon->interface, &daemon->identity);
    if (error) {
        snprintf(daemon->problem, sizeof daemon->problem, "dir: cannot write the identity: %s", sk_error_text(error));
        return complain(status_of(error), daemon->problem);
    }
    sk_join_forget(settings);
    char id[SK_CLUSTER_TEXT_MAX];
    sk_found_format(&daemon->identity.cluster, id);
    sk_log(daemon->log, SK_LOG_INFO, "msg=\"%s\" cluster=%s node=%u",
           *settings->join    ? "joined"
           : *settings->peers ? "founded an empty directory"
                              : "founded a cluster of one",
           id, daemon->identity.node);
    return 0;
}

static int establish_identity(daemon_state *daemon)
{
    const sk_settings *settings = &daemon->options.settings;
    int error = sk_identity_load(daemon->interface, &daemon->identity);
    if (error == 0) {
        if (*settings->token)
            sk_log(daemon->log, SK_LOG_INFO,
                   "msg=\"join is ignored: this directory is a member already, and only an empty one can join\"");
        if (!sk_found_check(settings, &daemon->identity, daemon->problem, sizeof daemon->problem)) return 0;
        return complain(SK_EXIT_CONFIG, daemon->problem);
    }
    if (error == SK_ENOENT) {
        daemon->identity = (sk_identity){0};
        if (has_log(daemon->interface)) {
            snprintf(daemon->problem, sizeof daemon->problem,
                     "dir: %s holds a log but its identity file is gone (put it back from a backup, or move "
                     "the directory away: the node begins with an empty one and is refilled by its peers)",
                     settings->dir);
            return complain(SK_EXIT_CONFIG, daemon->problem);
        }
        return found(daemon);
    }
    snprintf(daemon->problem, sizeof daemon->problem, "dir: the identity file in %s cannot be used: %s", settings->dir,
             sk_error_text(error));
    return complain(status_of(error), daemon->problem);
}

// Joins without starting, so that the token need not stay in the settings.
static int run_init_by_joining(daemon_state *daemon)
{
    int status = open_directory(daemon, false);
    if (!status && !sk_identity_load(daemon->interface, &daemon->identity))
        return complain(SK_EXIT_FAILED,
                        "init: the directory already belongs to a cluster; nothing was changed (choose an empty one)");
    if (!status) status = establish_identity(daemon);
    if (status) return status;
    sk_host_disk_close(daemon->disk);
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s belongs to node %u\n", daemon->options.settings.dir, daemon->identity.node);
    return print_buffer(&text);
}

static int run_init(daemon_state *daemon)
{
    const sk_settings *settings = &daemon->options.settings;
    if (*settings->join) return run_init_by_joining(daemon);
    sk_identity identity;
    if (!*settings->peers) {
        return complain(
            SK_EXIT_USAGE,
            "init: --peers is missing (all founders, the same on each: 1@host:port,2@host:port,3@host:port; a "
            "cluster of one needs no init, just start skeind)");
    }
    if (sk_found_identity(settings, &identity, daemon->problem, sizeof daemon->problem)) {
        return complain(SK_EXIT_USAGE, daemon->problem);
    }
    int status = open_directory(daemon, false);
    if (status) return status;
    sk_identity there;
    int error = sk_identity_load(daemon->interface, &there);
    if (error != SK_ENOENT || has_log(daemon->interface)) {
        char id[SK_CLUSTER_TEXT_MAX] = "?";
        if (error == 0) sk_found_format(&there.cluster, id);
        snprintf(daemon->problem, sizeof daemon->problem,
                 "init: %s already belongs to node %u of cluster %s; nothing was changed (choose an empty "
                 "directory)",
                 settings->dir, error == 0 ? there.node : 0, id);
        return complain(SK_EXIT_FAILED, daemon->problem);
    }
    error = sk_identity_found(daemon->interface, &identity);
    sk_host_disk_close(daemon->disk);
    if (error) {
        snprintf(daemon->problem, sizeof daemon->problem, "init: cannot write to %s: %s", settings->dir,
                 sk_error_text(error));
        return complain(status_of(error), daemon->problem);
    }
    char id[SK_CLUSTER_TEXT_MAX];
    sk_found_format(&identity.cluster, id);
    sk_buffer text = {0};
    sk_buffer_printf(
        &text, "%s is now node %u of %u of cluster %s\nnext: the same for the other nodes; this one starts with\n    ",
        settings->dir, identity.node, identity.founder_count, id);
    sk_found_command(settings, &identity, &text);
    sk_buffer_append_byte(&text, '\n');
    return print_buffer(&text);
}

// ---- The node ----

static void node_config(const daemon_state *daemon, sk_node_config *out)
{
    const sk_settings *settings = &daemon->options.settings;
    sk_settings_node_config(settings, out);
    out->rules_memory = settings->node_memory_max ? settings->node_memory_max : sk_host_memory_total() / 2;
    if (daemon->identity.witness) sk_node_config_witness(out);
    out->mqtt.on = daemon->reload.port_count > 0;
    out->seed = sk_random_u64();
    sk_random_bytes(out->secret, sizeof out->secret);
    out->resp_port = sk_host_client_port(daemon->host);
    out->process_id = (uint32_t)getpid();
    out->http_port = daemon->http_port;
    out->history = &daemon->sink.history;
    char address[SK_ADDRESS_TEXT_MAX];
    sk_address_join(settings->bind, sk_host_client_port(daemon->host), address);
    sk_join_own_address(settings, daemon->identity.node, out->peer_address);
    out->memory_total = sk_host_memory_total();
    out->log_cache_max = (settings->node_memory_max ? settings->node_memory_max : out->memory_total) / 16;
    long cores = sysconf(_SC_NPROCESSORS_ONLN);
    out->cores = cores > 0 ? (uint32_t)cores : 0;
    snprintf(out->client_address, sizeof out->client_address, "%.63s",
             *settings->advertise ? settings->advertise : address);
}

static int open_node(daemon_state *daemon)
{
    sk_node_config config;
    node_config(daemon, &config);
    config.outside =
        sk_daemon_operator_init(&daemon->outside, &daemon->options, daemon->host, &daemon->node, daemon->log);
    const sk_settings *settings = &daemon->options.settings;
    const char *why = sk_signing_key_load(settings, &config.signer);
    if (why) {
        snprintf(daemon->problem, sizeof daemon->problem, "signing-key %.120s: %s", settings->signing_key, why);
        return complain(SK_EXIT_USAGE, daemon->problem);
    }
    daemon->audit = sk_audit_log_open(settings->dir, daemon->identity.node, settings->audit_size_max, daemon->log);
    if (settings->audit_size_max) config.audit = sk_audit_log_sink(daemon->audit);
    sk_identity_load_stop(daemon->interface, &daemon->identity);
    int error = sk_node_open(&daemon->node, &config, &daemon->identity, sk_host_interface(daemon->host),
                             daemon->interface, daemon->log, sk_clock_boot(), daemon->problem, sizeof daemon->problem);
    if (error) return complain(status_of(error), daemon->problem);
    const sk_member_table *members = sk_node_members(daemon->node);
    if (*settings->token && daemon->identity.founder_count == 1 && !members->version) {
        snprintf(daemon->problem, sizeof daemon->problem,
                 "join: %s holds a cluster of its own, since it was once started without join. Empty it to join, or "
                 "leave out join and token to keep it",
                 settings->dir);
        return complain(SK_EXIT_CONFIG, daemon->problem);
    }
    sk_host_serve(daemon->host, daemon->node);
    if (*settings->trace_endpoint) sk_host_trace(daemon->host, settings->trace_endpoint, settings->trace_one_in);
    return 0;
}

// Runs after each turn until every space serves, then reports readiness.
static bool watch_readiness(void *context)
{
    daemon_state *daemon = context;
    size_t count = daemon->identity.witness ? 1 : sk_node_space_count(daemon->node); // the system space is first
    for (size_t i = 0; i < count; i++) {
        sk_space_facts facts = sk_node_space_facts(daemon->node, i, false);
        bool outsider = facts.status.role == SK_ROLE_HALTED && facts.protocol->byzantine;
        if (!facts.serving && !outsider) return true;
    }
    sk_log(daemon->log, SK_LOG_INFO, "msg=\"ready\" spaces=%zu after_ms=%" PRIu64, count,
           (sk_clock_boot() - daemon->started) / SK_MS);
    sk_notify("STATUS=ready: all spaces serve\n");
    sk_http_page_set_apart();
    sk_host_release_code(); // much of it ran only for the start
    return false;
}

// The start goes on after readiness: the broker joins in, and a new site gets its settings.
static bool watch_start(daemon_state *daemon)
{
    static const sk_ns settling = 10 * SK_S;
    if (!daemon->ready_at && !watch_readiness(daemon)) daemon->ready_at = sk_clock_boot();
    if (!daemon->ready_at || sk_clock_boot() < daemon->ready_at + settling) return true;
    sk_host_release_code();
    return false;
}

static bool after_turn(void *context)
{
    daemon_state *daemon = context;
    if (!daemon->has_settled) daemon->has_settled = !watch_start(daemon);
    sk_setup_turn(&daemon->setup, daemon->host, daemon->node);
    sk_own_files_turn(&daemon->own_files);
    return true;
}

// ---- The process ----

static void hear_signals(int how)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);
    sigprocmask(how, &set, NULL);
}

// Descriptors that clients may not use: for the loop, log segments, snapshots, peer links and handshakes.
static rlim_t descriptors_reserved(const sk_settings *settings)
{
    enum { LOOP = 32, SNAPSHOTS = 16, PEERS = 2 * SK_NODES_MAX + SK_PORT_PENDING_MAX, SEGMENTS_BESIDES = 4 };
    uint16_t port;
    const char *bind;
    rlim_t http = sk_settings_http(settings, &port, &bind) ? 3 * SK_HTTP_CONNECTIONS_MAX : 0; // each has a socket pair
    rlim_t segments = 2 * settings->log_size_max / settings->log_segment_size; // with those kept for a slow peer
    return http + LOOP + SNAPSHOTS + PEERS + SEGMENTS_BESIDES + segments;
}

// Raises the soft limit on descriptors, or lowers clients-max to fit it.
static void allow_descriptors(daemon_state *daemon)
{
    sk_settings *settings = &daemon->options.settings;
    rlim_t reserved = descriptors_reserved(settings);
    rlim_t wanted = settings->clients_max + reserved;
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur >= wanted) return;
    limit.rlim_cur = wanted < limit.rlim_max ? wanted : limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur >= wanted) return;
    uint64_t possible = limit.rlim_cur > 2 * reserved ? limit.rlim_cur - reserved : limit.rlim_cur / 2;
    sk_log(daemon->log, SK_LOG_WARN,
           "msg=\"fewer clients than clients-max: file descriptors are limited\" clients=%" PRIu64 " wanted=%" PRIu64,
           possible, settings->clients_max);
    settings->clients_max = possible;
}

// Raises the soft limit once more, and returns how many spare connections it allows.
static uint32_t allow_spare_clients(const sk_settings *settings)
{
    rlim_t used = settings->clients_max + descriptors_reserved(settings);
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_max <= used) return 0;
    rlim_t spare = sk_min(sk_connections_beyond((uint32_t)settings->clients_max), limit.rlim_max - used);
    if (limit.rlim_cur < used + spare) limit.rlim_cur = used + spare;
    return setrlimit(RLIMIT_NOFILE, &limit) ? 0 : (uint32_t)spare;
}

static void say_start(const daemon_state *daemon)
{
    const sk_settings *settings = &daemon->options.settings;
    char clients[SK_ADDRESS_TEXT_MAX], peers[SK_ADDRESS_TEXT_MAX] = "none", cluster[SK_CLUSTER_TEXT_MAX];
    sk_address_join(settings->bind, sk_host_client_port(daemon->host), clients);
    if (sk_host_peer_port(daemon->host)) sk_address_join(settings->peer_bind, sk_host_peer_port(daemon->host), peers);
    sk_found_format(&daemon->identity.cluster, cluster);
    sk_log(daemon->log, SK_LOG_INFO,
           SK_PHRASE_STARTED " version=%s node=%u cluster=%s founders=%u clients=%s peers=%s dir=%s pid=%ld",
           SK_VERSION, daemon->identity.node, cluster, daemon->identity.founder_count, clients, peers, settings->dir,
           (long)getpid());
    sk_log(daemon->log, SK_LOG_INFO,
           "msg=\"bounds\" space_bytes=%" PRIu64 " clients=%" PRIu64 " clients_memory_bytes=%" PRIu64
           " request_bytes=%" PRIu64 " client_output_bytes=%" PRIu64 " forward_bytes=%" PRIu64
           " log_window_bytes=%" PRIu64 " peer_output_bytes=%" PRIu64 " disk_log_bytes=%" PRIu64
           " for_slow_peers=%" PRIu64,
           settings->space_memory_max, settings->clients_max, settings->clients_memory_max, settings->request_size_max,
           settings->client_output_max, settings->forward_bytes_max, settings->log_memory_max,
           settings->peer_output_max, settings->log_size_max, 2 * settings->log_size_max);
    if (settings->allow_open &&
        (!sk_address_is_loopback(settings->bind) || !sk_address_is_loopback(settings->peer_bind))) {
        sk_log(daemon->log, SK_LOG_WARN,
               "msg=\"allow-open is set: other machines are served even without TLS or users\"");
    }
}

// Peers check a node's number and clients its address, so a node that has moved links well and still serves nobody.
static void check_certificate_host(const daemon_state *daemon)
{
    const sk_settings *settings = &daemon->options.settings;
    char dir[SK_TLS_PATH_MAX];
    sk_address advertised;
    const char *host = sk_address_parse(settings->advertise, &advertised) ? advertised.host : settings->bind;
    if (!sk_settings_tls_dir(settings, dir) || sk_address_is_any(host) || sk_pki_names_host(dir, host)) return;
    sk_log(daemon->log, SK_LOG_WARN,
           "msg=\"the certificate lacks this node's address, so clients refuse it until it is renewed, which "
           "needs a member with ca.key\" "
           "command=\"skein pki node %u %s\"",
           daemon->identity.node, host);
}

static bool lacks_clock_battery(const sk_settings *settings)
{
    bool has;
    bool is_auto = sk_units_flag(settings->clock_battery, &has) != NULL;
    return is_auto ? sk_sensors_lack_clock_battery("/sys") : !has;
}

static int listen_ports(daemon_state *daemon)
{
    const sk_settings *settings = &daemon->options.settings;
    sk_host_config config = {.client_bind = settings->bind,
                             .client_port = (uint16_t)settings->port,
                             .peer_bind = settings->peer_bind,
                             .peer_port = (uint16_t)settings->peer_port,
                             .peers_fixed = settings->peers_fixed,
                             .dials_only = !strcmp(settings->peer_advertise, SK_ADDRESS_NONE),
                             .alone = daemon->identity.founder_count <= 1,
                             .self = daemon->identity.node,
                             .witness = daemon->identity.witness,
                             .directory = settings->dir,
                             .power_supply = settings->power_supply,
                             .lacks_clock_battery = lacks_clock_battery(settings),
                             .security = sk_settings_security_config(settings),
                             .clients_max = (uint32_t)settings->clients_max,
                             .clients_spare = allow_spare_clients(settings),
                             .peer_output_max = sk_setting_size(settings->peer_output_max),
                             .stop_timeout = settings->stop_timeout};
    int error = sk_settings_founders(settings->peers, config.addresses, &config.address_count, daemon->problem,
                                     sizeof daemon->problem);
    if (!error) error = sk_host_listen(daemon->host, &config, daemon->problem, sizeof daemon->problem);
    return error ? complain(status_of(error), daemon->problem) : 0;
}

// The founder whose peer address is this port of this machine; 0 if there is none.
static uint32_t founder_at(const sk_identity *identity, const char *bind, uint16_t port)
{
    sk_address own = {0}, address;
    const sk_founder *end = identity->founders + identity->founder_count;
    for (const sk_founder *founder = identity->founders; founder < end; founder++) {
        if (founder->id == identity->node && sk_address_parse(founder->address, &address)) own = address;
    }
    for (const sk_founder *founder = identity->founders; founder < end; founder++) {
        if (!sk_address_parse(founder->address, &address) || address.port != port) continue;
        if (strcmp(address.host, own.host) == 0 || strcmp(address.host, bind) == 0) return founder->id;
        if (sk_address_is_any(bind) && sk_address_is_loopback(address.host)) return founder->id;
    }
    return 0;
}

// Only a port that was asked for by number is worth failing for, or taking from a peer.
static int listen_http(daemon_state *daemon)
{
    const sk_settings *settings = &daemon->options.settings;
    uint16_t port;
    const char *bind;
    if (!sk_settings_http(settings, &port, &bind)) return 0;
    uint32_t peer = strcmp(settings->http_port, "auto") == 0 ? founder_at(&daemon->identity, bind, port) : 0;
    if (peer) {
        sk_log(daemon->log, SK_LOG_WARN,
               "msg=\"no dashboard or metrics: set http-port\" why=\"%u is the peer port of node %u\"", port, peer);
        return 0;
    }
    int error =
        sk_host_listen_http(daemon->host, bind, &port, settings->http_hosts, daemon->problem, sizeof daemon->problem);
    if (error && strcmp(settings->http_port, "auto") != 0) return complain(status_of(error), daemon->problem);
    char address[SK_ADDRESS_TEXT_MAX];
    sk_address_join(bind, port, address);
    if (error)
        sk_log(daemon->log, SK_LOG_WARN, "msg=\"no dashboard or metrics: set http-port\" why=\"%s\"", daemon->problem);
    else sk_log(daemon->log, SK_LOG_INFO, "msg=\"dashboard and metrics\" http=%s", address);
    daemon->http_port = error ? 0 : port;
    return 0;
}

static int listen_mqtt(daemon_state *daemon)
{
    int error = sk_reload_open(&daemon->reload, &daemon->options, daemon->host, daemon->log, daemon->problem,
                               sizeof daemon->problem);
    return error ? complain(status_of(error), daemon->problem) : 0;
}

// The disk's thread has ended, so the directory is opened once more without one. A failure leaves it as a crash would.
static void end_run(daemon_state *daemon, uint64_t last_batch, const sk_snapshot_info *wrong)
{
    sk_host_disk *disk;
    if (sk_host_disk_open(&disk, NULL, daemon->options.settings.dir, daemon->problem, sizeof daemon->problem)) return;
    if (wrong->position) (void)sk_snapshot_set_aside(sk_host_disk_interface(disk), wrong, daemon->log);
    (void)sk_identity_end_run(sk_host_disk_interface(disk), last_batch);
    sk_host_disk_close(disk);
}

static int serve(daemon_state *daemon)
{
    int status = open_node(daemon);
    if (status) return status;
    sk_host_set_watch(daemon->host, after_turn, daemon);
    const sk_settings *settings = &daemon->options.settings;
    uint16_t port = sk_host_client_port(daemon->host);
    sk_runner_login_keep(&daemon->reload.runner, settings->dir, settings->bind, port, daemon->log);
    sk_runner_admit(daemon->node, &daemon->reload.runner);
    sk_start_room_reserve(daemon->options.settings.dir);
    sk_directory_write_pid(daemon->options.settings.dir);
    daemon->own_files = (sk_own_files){.settings = settings,
                                       .setup = &daemon->setup,
                                       .node = daemon->node,
                                       .host = daemon->host,
                                       .disk = daemon->disk,
                                       .identity = &daemon->identity,
                                       .login = &daemon->reload.runner,
                                       .audit = daemon->audit,
                                       .log = daemon->log};
    sk_notify("READY=1\nSTATUS=running\n");
    sk_host_set_watchdog(daemon->host, sk_notify_watchdog_interval(), sk_notify_alive);
    sk_host_run(daemon->host);
    sk_notify("STOPPING=1\n");
    bool clean = sk_host_stopped_clean(daemon->host);
    if (sk_node_is_removed(daemon->node))
        sk_runner_login_end(&daemon->reload.runner, settings->dir, settings->bind, port, daemon->log);
    sk_audit_log_close(daemon->audit, LOG_WAIT);
    sk_directory_remove_pid(daemon->options.settings.dir);
    sk_log(daemon->log, SK_LOG_INFO, "msg=\"stopped\" clean=%s", clean ? "yes" : "no");
    (void)sk_stderr_sink_drain(&daemon->sink, LOG_WAIT);
    sk_snapshot_info wrong = {0};
    status = sk_node_outvoted(daemon->node, &wrong.space, &wrong.position) ? SK_EXIT_FAILED : SK_EXIT_OK;
    if (sk_node_must_restart(daemon->node)) status = SK_EXIT_FAILED; // so that the service manager starts it again
    // Do not wait for a hung disk. Everything that was promised to be durable already is.
    if (!clean) _exit(status);
    sk_host_disk_close(daemon->disk);
    uint64_t last_batch = sk_node_last_batch(daemon->node);
    sk_node_close(daemon->node);
    end_run(daemon, last_batch, &wrong);
    if (sk_host_looking_up(daemon->host) || daemon->outside.base.saving) _exit(status);
    sk_host_close(daemon->host);
    return status;
}

static int run_daemon(daemon_state *daemon)
{
    allow_descriptors(daemon);
    sk_settings_fit_memory(&daemon->options.settings, sk_host_memory_total());
    int status = open_directory(daemon, true);
    if (status) return status;
    sk_start_room_release(daemon->options.settings.dir);
    // Signals are handled once the loop runs, so they do not interrupt recovery.
    if (sk_host_watch_signals(daemon->host)) return complain(SK_EXIT_FAILED, "cannot wait for signals");
    hear_signals(SIG_UNBLOCK);
    // The identity says whether there are peers, and so which ports to open.
    sk_identity_copy_repair(daemon->interface, daemon->log);
    status = establish_identity(daemon);
    if (!status) sk_identity_copy_keep(daemon->interface, &daemon->identity, daemon->log);
    sk_setup_init(&daemon->setup, &daemon->options.settings);
    if (!status) status = listen_ports(daemon);
    if (!status) status = listen_http(daemon);
    if (!status) status = listen_mqtt(daemon);
    if (status) return status;
    daemon->reload.setup = &daemon->setup;
    sk_setup_reload(&daemon->setup, daemon->host);
    say_start(daemon);
    check_certificate_host(daemon);
    sk_runner_login_link(daemon->options.settings.dir, daemon->log);
    const char *why = sk_sandbox_enter(daemon->options.settings.seccomp);
    if (why) sk_log(daemon->log, SK_LOG_WARN, "msg=\"running without a seccomp filter\" why=\"%s\"", why);
    return serve(daemon);
}

static int run_logged(daemon_state *daemon)
{
    int error = sk_stderr_sink_open(&daemon->sink, STDERR_FILENO, daemon->options.settings.log_level,
                                    getenv("JOURNAL_STREAM") != NULL);
    if (error) return complain(SK_EXIT_FAILED, "cannot start the log's thread");
    signal(SIGABRT, on_abort);
    daemon->log = &daemon->sink.base;
    int status;
    switch (daemon->options.verb) {
    case SK_VERB_INIT: status = run_init(daemon); break;
    case SK_VERB_RESTORE: status = sk_run_restore_backup(&daemon->options, daemon->log); break;
    case SK_VERB_RECOVER: status = sk_run_recover(&daemon->options, daemon->log); break;
    default: status = run_daemon(daemon);
    }
    (void)sk_stderr_sink_close(&daemon->sink, LOG_WAIT);
    return status;
}

// Every user of the machine can read the command line, and a token with uses left makes its reader a member.
static void hide_argument(char **argv, const char *flag)
{
    size_t size = strlen(flag);
    for (; *argv; argv++) {
        if (strncmp(*argv, flag, size) != 0) continue;
        char *end = *argv + size, *value = *end == '=' ? end + 1 : *end ? NULL : argv[1];
        if (value) memset(value, '*', strlen(value));
    }
}

int main(int argc, char **argv, char **environment)
{
    daemon_state *daemon = &state;
    umask(077);
    signal(SIGPIPE, SIG_IGN);
    hear_signals(SIG_BLOCK); // until the handlers are installed
    sk_host_own_memory();
    // The loop's thread pool only finds the trace collector and saves settings: one thread is enough, started on first use.
    setenv("UV_THREADPOOL_SIZE", "1", 0);
    daemon->started = sk_clock_boot();
    sk_buffer text = {0};
    int status = sk_options_load(&daemon->options, argc, argv, environment, daemon->problem, sizeof daemon->problem);
    hide_argument(argv, "--token");
    hide_argument(argv, "--requirepass");
    if (status) {
        status = complain(status, daemon->problem);
    } else if (daemon->options.verb == SK_VERB_HELP) {
        sk_options_help(&text);
        status = print_buffer(&text);
    } else if (daemon->options.verb == SK_VERB_VERSION) {
        sk_buffer_append_text(&text, "skeind " SK_VERSION "\n");
        status = print_buffer(&text);
    } else if (daemon->options.verb == SK_VERB_CHECK_CONFIG) {
        sk_options_print(&daemon->options, &text);
        status = print_buffer(&text);
    } else {
        status = run_logged(daemon);
    }
    return status;
}

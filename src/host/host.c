#include "host/host.h"

#include <signal.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "host/clock.h"
#include "host/handle.h"
#include "host/loop.h"
#include "host/memory.h"
#include "host/mqtt_ports.h"
#include "net/socket.h"
#include "host/state.h"
#include "host/zone_file.h"
#include "node/observe/metric.h"
#include "server/command/command.h"
#include "server/command/runner.h"
#include "tls/pki.h"

// The timer is put off to a later deadline at most once in this time. One early wake-up is cheaper than a system call
// per turn.
#define BUSY_WITHIN (5 * SK_MS)

// ---- The node's calls ----

static sk_host *host_of(sk_node_host *interface)
{
    return (sk_host *)interface;
}

static void face_peer_added(sk_node_host *interface, sk_node_id peer, const char *address, const char *seen)
{
    sk_peers_add(&host_of(interface)->peers, peer, address, seen);
}

static void face_peer_removed(sk_node_host *interface, sk_node_id peer)
{
    sk_peers_remove(&host_of(interface)->peers, peer);
    sk_resumption_review(host_of(interface));
}

static void face_peer_send(sk_node_host *interface, sk_node_id peer, sk_slice frames)
{
    sk_peers_send(&host_of(interface)->peers, peer, frames);
}

static void face_peer_cut(sk_node_host *interface, sk_node_id peer, const char *why)
{
    sk_peers_cut(&host_of(interface)->peers, peer, why);
}

static void face_peer_measured(sk_node_host *interface, sk_node_id peer, sk_ns round_trip)
{
    sk_peers_measured(&host_of(interface)->peers, peer, round_trip);
}

static void face_circuit_open(sk_node_host *interface, sk_node_id peer, bool dials)
{
    sk_peers_circuit_open(&host_of(interface)->peers, peer, dials);
}

static bool face_circuit_input(sk_node_host *interface, sk_node_id peer, sk_slice bytes)
{
    return sk_peers_circuit_input(&host_of(interface)->peers, peer, bytes);
}

static void face_circuit_resume(sk_node_host *interface, sk_node_id peer)
{
    sk_peers_circuit_resume(&host_of(interface)->peers, peer);
}

static void face_circuit_close(sk_node_host *interface, sk_node_id peer)
{
    sk_peers_circuit_close(&host_of(interface)->peers, peer);
}

static void renewal_send(sk_renewal *renewal, sk_node_id peer, sk_slice frame)
{
    sk_peers_send_secret(&SK_CONTAINER(renewal, sk_host, renewal)->peers, peer, frame);
}

static bool renewal_may_hold_key(sk_renewal *renewal, sk_node_id node)
{
    const sk_host *host = SK_CONTAINER(renewal, sk_host, renewal);
    const sk_member_record *member = sk_member_table_find(sk_node_members(host->node), node);
    if (node == host->config.self && host->config.witness) return false; // the table may not know yet
    return member && member->role == SK_MEMBER_VOTER && member->state != SK_STATE_LEAVING;
}

static bool renewal_is_alone(sk_renewal *renewal)
{
    return sk_node_members(SK_CONTAINER(renewal, sk_host, renewal)->node)->count == 1;
}

static void each_port(sk_host *host, void (*act)(sk_client_port *port))
{
    for (sk_list *at = host->ports.next; at != &host->ports; at = at->next) act(SK_CONTAINER(at, sk_client_port, link));
}

static void on_look(sk_security *security)
{
    sk_host *host = SK_CONTAINER(security, sk_host, security);
    host->generations_stamp = 0;
    if (host->node) sk_renewal_look(&host->renewal);
    if (host->node) each_port(host, sk_client_port_review);
    sk_resumption_review(host);
}

static void face_tls_facts(sk_node_host *interface, sk_tls_facts *out)
{
    sk_security_describe(&host_of(interface)->security, out);
}

static bool face_certify(sk_node_host *interface, sk_node_id node, sk_slice public_key, sk_slice hosts,
                         sk_buffer *certificate, sk_buffer *authorities)
{
    sk_pki_subject subject = sk_renewal_first_subject(&host_of(interface)->security, node);
    return sk_security_certify(&host_of(interface)->security, subject, public_key, hosts, certificate, authorities);
}

static uint64_t face_seal_authority(sk_node_host *interface, const uint8_t *public_key, sk_buffer *box)
{
    return sk_security_seal_authority(&host_of(interface)->security, public_key, box);
}

static bool face_trust(sk_node_host *interface, sk_slice authorities, sk_buffer *why)
{
    return sk_renewal_trust(&host_of(interface)->renewal, authorities, why);
}

static void face_renew(sk_node_host *interface)
{
    sk_renewal_hurry(&host_of(interface)->renewal);
}

static void face_client_output(sk_node_host *interface, void *handle, sk_buffer *out)
{
    ((sk_handle *)handle)->ops->output(handle, out);
}

static void face_client_close(sk_node_host *interface, void *handle, sk_buffer *out)
{
    ((sk_handle *)handle)->ops->close(handle, out);
}

static void face_client_resume(sk_node_host *interface, void *handle)
{
    ((sk_handle *)handle)->ops->resume(handle);
}

static void face_stop(sk_node_host *interface)
{
    if (!host_of(interface)->stopping) sk_host_stop(host_of(interface));
}

static uint64_t face_wall_us(sk_node_host *interface)
{
    return sk_clock_wall_us();
}

static enum sk_clock_source face_clock_source(sk_node_host *interface)
{
    enum sk_clock_source first =
        host_of(interface)->config.lacks_clock_battery ? SK_CLOCK_FROM_CARD : SK_CLOCK_FROM_BATTERY;
    return sk_clock_is_synchronised() ? first | SK_CLOCK_FROM_SERVER : first;
}

static sk_profile face_profile(sk_node_host *interface)
{
    sk_host *host = host_of(interface);
    return sk_sensors_read(&host->sensors, host->config.power_supply);
}

static sk_capacity face_capacity(sk_node_host *interface)
{
    return sk_sensors_capacity(host_of(interface)->config.directory);
}

static uint64_t face_folders_stamp(sk_node_host *interface)
{
    return sk_host_folders_stamp(host_of(interface));
}

static uint64_t face_file_size(sk_node_host *interface, const char *name)
{
    return sk_folder_watch_size_of(&host_of(interface)->folders, name);
}

static size_t face_memory_rss(sk_node_host *interface)
{
    return sk_memory_rss();
}

static uint64_t face_memory_free(sk_node_host *interface)
{
    return sk_host_memory_free("/proc", "/sys/fs/cgroup");
}

static sk_cpu_time face_cpu_time(sk_node_host *interface)
{
    return sk_cpu_clock_read(&host_of(interface)->cpu); // a script with long strings asks every few steps
}

static void face_metrics(sk_node_host *interface, sk_buffer *out)
{
    const sk_host *host = host_of(interface);
    sk_metric_single(out, "skein_http_requests_total", host->http.requests, "Well-formed HTTP requests.");
    sk_metric_single(out, "skein_http_strings_skipped_total", host->http.losses.strings,
                     "String fields of line protocol that were passed over.");
    sk_metric_single(out, "skein_http_samples_collapsed_total", host->http.losses.collapsed,
                     "Samples of line protocol that were replaced by the next, in the same millisecond.");
    sk_security_metrics(&host->security, out);
    if (!host->exporter.tracer) return;
    sk_metric_single(out, "skein_spans_exported_total", host->exporter.exported, "Spans that the collector took.");
    sk_metric_single(out, "skein_spans_dropped_total", host->exporter.lost + host->exporter.tracer->dropped,
                     "Spans that found no room, never ended, or could not be sent.");
}

static sk_packer *face_open_packer(sk_node_host *face, enum sk_codec codec, sk_buffer *why)
{
    return sk_packer_open(codec, SK_EFFORT_LEAST, why);
}

static void face_zone_file(sk_node_host *face, sk_slice name, sk_buffer *out)
{
    sk_zone_file_read(name, out);
}

static const sk_node_host_ops host_ops = {
    .peer_added = face_peer_added,
    .peer_removed = face_peer_removed,
    .peer_send = face_peer_send,
    .peer_cut = face_peer_cut,
    .peer_measured = face_peer_measured,
    .circuit_open = face_circuit_open,
    .circuit_input = face_circuit_input,
    .circuit_resume = face_circuit_resume,
    .circuit_close = face_circuit_close,
    .tls_facts = face_tls_facts,
    .certify = face_certify,
    .seal_authority = face_seal_authority,
    .trust = face_trust,
    .renew = face_renew,
    .client_output = face_client_output,
    .client_close = face_client_close,
    .client_resume = face_client_resume,
    .stop = face_stop,
    .wall_us = face_wall_us,
    .clock_source = face_clock_source,
    .profile = face_profile,
    .capacity = face_capacity,
    .folders_stamp = face_folders_stamp,
    .file_size = face_file_size,
    .memory_rss = face_memory_rss,
    .memory_free = face_memory_free,
    .cpu_time = face_cpu_time,
    .metrics = face_metrics,
    .open_packer = face_open_packer,
    .zone_file = face_zone_file,
};

// ---- The deadline ----

static void on_again(uv_idle_t *handle)
{
    // Only there so that the loop does not wait.
}

static void set_deadline(sk_host *host, sk_ns time)
{
    struct itimerspec when = {0};
    if (time != SK_NEVER) {
        when.it_value.tv_sec = (time_t)(time / SK_S);
        when.it_value.tv_nsec = (long)(time % SK_S);
    }
    int error = timerfd_settime(host->deadline_fd, TFD_TIMER_ABSTIME, &when, NULL);
    SK_ASSERT(error == 0);
    host->armed = time;
}

static void arm(sk_host *host, sk_ns time)
{
    if (time == host->armed) return;
    if (host->armed == SK_NEVER || time < host->armed) {
        set_deadline(host, time);
        return;
    }
    sk_ns now = sk_clock_boot();
    if (now - host->postponed_at < BUSY_WITHIN) return;
    set_deadline(host, time);
    host->postponed_at = now;
}

static void on_deadline(uv_poll_t *handle, int status, int events)
{
    sk_host *host = handle->data;
    uint64_t expirations;
    if (read(host->deadline_fd, &expirations, sizeof expirations) == sizeof expirations) host->armed = SK_NEVER;
}

// ---- The turn ----

void sk_host_input(sk_host *host)
{
    if (host->timed || !host->node) return;
    host->timed = true;
    sk_node_time(host->node, sk_clock_boot());
    uv_idle_start(&host->again, on_again);
}

static void finish_stop(sk_host *host, bool clean)
{
    if (!host->running) return;
    host->running = false;
    host->stopped_clean = clean;
    uv_stop(&host->loop);
}

// This precedes the turn in which the node confirms a change of users. So a certificate that is issued here after the
// reply to that change is of the new generation.
static bool pass_generations(sk_host *host)
{
    const char *dir = host->security.config.tls_dir;
    sk_buffer text = {0};
    sk_tls_problem problem;
    sk_node_take_generations(host->node, &host->generations_stamp, &text);
    bool fails = text.size && sk_pki_can_save(dir, &problem) && !sk_pki_set_generations(dir, &text, &problem);
    if (fails)
        sk_log(host->sink, SK_LOG_WARN, "msg=\"users' certificates that are issued here may be refused\" why=\"%s\"",
               problem.text);
    sk_buffer_deinit(&text);
    return !fails;
}

bool sk_host_keep_tls_files(sk_host *host)
{
    const char *dir = host->security.config.tls_dir;
    if (!host->stopping && !sk_security_keep_files(&host->security)) return false;
    if (!host->security.issues || !sk_pki_has(dir, SK_TLS_AUTHORITY_KEY) || sk_pki_has(dir, SK_TLS_GENERATIONS))
        return true;
    host->generations_stamp = 0;
    return pass_generations(host);
}

uint64_t sk_host_folders_stamp(sk_host *host)
{
    return sk_folder_watch_stamp(&host->folders, host->turn_at);
}

static void on_deletion(sk_folder_watch *watch)
{
    sk_host_input(SK_CONTAINER(watch, sk_host, folders));
}

static void on_check(uv_check_t *handle)
{
    sk_host *host = handle->data;
    sk_streams_receive(&host->streams);
    sk_host_input(host);
    // Read the clock again: a lease must be checked with a time later than the requests it serves (R08).
    sk_ns now = host->turn_at = sk_clock_boot();
    sk_node_time(host->node, now);
    sk_ns next = sk_node_turn(host->node);
    host->timed = false;
    if (host->security.tls && !host->stopping && sk_runner_take_hosts(host->node, &host->security.floating))
        sk_security_look_soon(&host->security);
    if (!host->stopping) sk_security_follow_site(&host->security, &host->node->members);
    if (host->security.issues) (void)pass_generations(host);
    if (host->http.due) sk_http_port_turn(&host->http);
    if (host->exporter.tracer) sk_exporter_turn(&host->exporter);
    sk_streams_send(&host->streams);
    sk_ns heap_next = sk_heap_watch(&host->heap, now);
    if (heap_next < next) next = heap_next;
    if (host->watch && !host->watch(host->watch_context)) host->watch = NULL;
    if (sk_node_must_restart(host->node)) finish_stop(host, false);
    if (!host->stopping && sk_node_is_removed(host->node)) sk_host_stop(host);
    if (host->stopping && !sk_node_is_draining(host->node)) each_port(host, sk_client_port_stop);
    if (host->stopping && sk_node_stopping(host->node)) {
        finish_stop(host, true);
        return;
    }
    bool at_once = next == 0 || host->timed || sk_streams_wait(&host->streams);
    if (at_once) {
        uv_idle_start(&host->again, on_again);
    } else {
        uv_idle_stop(&host->again);
        arm(host, next);
    }
}

// ---- Stopping ----

static void on_stop_timeout(uv_timer_t *timer)
{
    finish_stop(timer->data, false);
}

void sk_host_stop(sk_host *host)
{
    if (host->stopping) {
        finish_stop(host, false);
        return;
    }
    host->stopping = true;
    sk_host_input(host);
    if (host->node) sk_node_drain(host->node);
    uv_timer_start(&host->stop_timer, on_stop_timeout, host->config.stop_timeout / SK_MS, 0);
    uv_idle_start(&host->again, on_again);
}

static void reload_certificates(sk_renewal *renewal)
{
    sk_host *host = SK_CONTAINER(renewal, sk_host, renewal);
    sk_security_reload(&host->security);
    each_port(host, sk_client_port_reload);
}

static const sk_renewal_ops renewal_ops = {renewal_send, renewal_may_hold_key, renewal_is_alone, reload_certificates};

static void on_signal(uv_signal_t *handle, int number)
{
    sk_host *host = handle->data;
    if (number == SIGHUP) {
        if (host->running && !host->stopping && host->reload) host->reload(host->reload_context);
        if (host->running) reload_certificates(&host->renewal);
        return;
    }
    sk_log(host->sink, SK_LOG_INFO, "msg=\"%s\" signal=%s", host->stopping ? "stopping at once" : "stopping",
           number == SIGTERM ? "SIGTERM" : "SIGINT");
    sk_host_stop(host);
}

int sk_host_watch_signals(sk_host *host)
{
    static const int numbers[3] = {SIGTERM, SIGINT, SIGHUP};
    SK_ASSERT(!host->signals_watched);
    for (int i = 0; i < 3; i++) {
        uv_signal_init(&host->loop, &host->signals[i]);
        host->signals[i].data = host;
        if (uv_signal_start(&host->signals[i], on_signal, numbers[i])) return SK_EIO;
    }
    host->signals_watched = true;
    return 0;
}

// ---- Life cycle ----

int sk_host_open(sk_host **out, sk_log_sink *sink)
{
    sk_host *host = sk_alloc_zeroed(sizeof *host);
    host->interface.ops = &host_ops;
    host->sink = sink;
    host->armed = SK_NEVER;
    sk_list_init(&host->ports);
    if (sk_loop_init(&host->loop)) goto err_after_host;
    host->deadline_fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (host->deadline_fd < 0) goto err_after_loop;
    if (uv_poll_init(&host->loop, &host->deadline_poll, host->deadline_fd)) goto err_after_deadline;
    uv_check_init(&host->loop, &host->check);
    uv_idle_init(&host->loop, &host->again);
    uv_timer_init(&host->loop, &host->watchdog);
    uv_timer_init(&host->loop, &host->stop_timer);
    host->deadline_poll.data = host->check.data = host->again.data = host->stop_timer.data = host;
    sk_heap_init(&host->heap);
    *out = host;
    return 0;
err_after_deadline:
    close(host->deadline_fd);
err_after_loop:
    uv_loop_close(&host->loop);
err_after_host:
    sk_free(host);
    return SK_EIO;
}

int sk_host_listen(sk_host *host, const sk_host_config *config, char *problem, size_t problem_size)
{
    SK_ASSERT(!host->listening);
    int refused = sk_security_open(&host->security, &config->security, config->self, host->sink, problem, problem_size);
    if (refused) return refused;
    uint16_t client_port = config->client_port, peer_port = config->peer_port;
    int peers = -1;
    int clients = sk_socket_listen(config->client_bind, &client_port, problem, problem_size);
    if (clients < 0) return clients;
    if (!config->alone) {
        peers = sk_socket_listen(config->peer_bind, &peer_port, problem, problem_size);
        if (peers < 0) {
            close(clients);
            return peers;
        }
    }
    host->config = *config;
    host->client_port = client_port;
    host->peer_port = config->alone ? 0 : peer_port;
    host->listening = true;
    sk_streams_open(&host->streams, &host->loop);
    host->renewal = (sk_renewal){.ops = &renewal_ops, .security = &host->security};
    host->security.on_look = on_look;
    sk_security_start(&host->security, &host->streams);
    sk_client_port_open(&host->clients, host, &sk_resp_dialect, clients);
    sk_peers_open(&host->peers, host, peers);
    host->folders = (sk_folder_watch){
        .directory = config->directory, .tls_dir = host->config.security.tls_dir, .wake = on_deletion};
    sk_folder_watch_open(&host->folders, &host->loop);
    return 0;
}

int sk_host_listen_http(sk_host *host, const char *bind, uint16_t *port, const char *hosts, char *problem,
                        size_t problem_size)
{
    SK_ASSERT(host->listening && !host->http.host);
    int listener = sk_socket_listen(bind, port, problem, problem_size);
    if (listener < 0) return listener;
    sk_http_port_open(&host->http, host, listener, hosts);
    return 0;
}

void sk_host_close(sk_host *host)
{
    if (host->http.host) sk_http_port_close(&host->http);
    if (host->exporter.tracer) sk_exporter_close(&host->exporter);
    if (host->listening) {
        each_port(host, sk_client_port_close);
        sk_peers_close(&host->peers);
        sk_folder_watch_close(&host->folders);
        sk_security_stop(&host->security);
        sk_streams_close(&host->streams);
    }
    uv_close((uv_handle_t *)&host->deadline_poll, NULL);
    uv_close((uv_handle_t *)&host->check, NULL);
    uv_close((uv_handle_t *)&host->again, NULL);
    uv_close((uv_handle_t *)&host->watchdog, NULL);
    uv_close((uv_handle_t *)&host->stop_timer, NULL);
    for (int i = 0; host->signals_watched && i < 3; i++) uv_close((uv_handle_t *)&host->signals[i], NULL);
    uv_run(&host->loop, UV_RUN_DEFAULT);
    sk_mqtt_ports_free(host);
    sk_resumption_close(&host->resumption);
    sk_security_close(&host->security);
    int error = uv_loop_close(&host->loop);
    SK_ASSERT(error == 0);
    close(host->deadline_fd);
    sk_free(host);
}

uint16_t sk_host_client_port(const sk_host *host)
{
    return host->client_port;
}

uint16_t sk_host_peer_port(const sk_host *host)
{
    return host->peer_port;
}

uv_loop_t *sk_host_loop(sk_host *host)
{
    return &host->loop;
}

sk_node_host *sk_host_interface(sk_host *host)
{
    return &host->interface;
}

void sk_host_serve(sk_host *host, sk_node *node)
{
    host->node = node;
    sk_node_limit_spare(node, host->config.clients_spare);
}

void sk_host_trace(sk_host *host, const char *url, uint64_t one_in)
{
    sk_collector collector;
    bool good = sk_collector_parse(url, &collector);
    SK_ASSERT(good);
    sk_tracer *tracer = sk_node_trace(host->node, sk_random_u64(), one_in);
    sk_exporter_open(&host->exporter, tracer, &collector, &host->streams, host->sink);
}

void sk_host_set_watch(sk_host *host, sk_host_watch *watch, void *context)
{
    host->watch = watch;
    host->watch_context = context;
}

void sk_host_set_reload(sk_host *host, void (*reload)(void *context), void *context)
{
    host->reload = reload;
    host->reload_context = context;
}

static void on_watchdog(uv_timer_t *timer)
{
    SK_CONTAINER(timer, sk_host, watchdog)->alive();
}

void sk_host_set_watchdog(sk_host *host, sk_ns interval, void (*alive)(void))
{
    host->alive = alive;
    if (interval) uv_timer_start(&host->watchdog, on_watchdog, 0, interval / SK_MS + 1);
}

void sk_host_run(sk_host *host)
{
    SK_ASSERT(host->listening && host->node);
    uv_poll_start(&host->deadline_poll, UV_READABLE, on_deadline);
    uv_check_start(&host->check, on_check);
    uv_idle_start(&host->again, on_again); // the first turn comes at once
    host->running = true;
    each_port(host, sk_client_port_start);
    sk_peers_start(&host->peers);
    if (host->http.host) sk_listener_start(&host->http.listener);
    uv_run(&host->loop, UV_RUN_DEFAULT);
    host->node = NULL;
}

bool sk_host_looking_up(const sk_host *host)
{
    if (host->exporter.stage == SK_EXPORT_LOOKING_UP) return true;
    for (size_t i = 0; i < host->peers.count; i++) {
        if (host->peers.list[i].lookup) return true;
    }
    return false;
}

bool sk_host_stopped_clean(const sk_host *host)
{
    return host->stopped_clean;
}

#include "host/security.h"

#include <inttypes.h>

#include "crypto/box.h"
#include "crypto/sealed.h"
#include "crypto/sha256.h"
#include "host/clock.h"
#include "net/socket.h"
#include "node/members/wall.h"
#include "node/observe/metric.h"
#include "tls/pki.h"
#include "wire/codec.h"

enum { REVIEW_MS = 3600 * 1000, OTHER_HANDSHAKE_PERCENT = 10, CLOCK_LAG_MIN_S = 60 };

static const sk_ns look_pause = 3 * SK_S, aging_pause = 60 * SK_S;

static int64_t wall_s(void)
{
    return (int64_t)(sk_clock_wall_us() / 1000000);
}

// ---- Certificates ----

void sk_security_find_key(sk_security *security)
{
    sk_tls_problem problem;
    security->key_rank = sk_pki_key_rank(security->config.tls_dir, &problem);
    security->issues = security->key_rank >= 0 && security->key_rank != SK_PKI_NO_KEY;
    security->strands_clients = sk_pki_strands_clients(security->config.tls_dir);
    if (security->key_rank < 0)
        sk_log(security->sink, SK_LOG_WARN,
               "msg=\"this node cannot issue certificates: remove that file and reload, to get a peer's\" why=\"%s\"",
               problem.text);
}

// The node's files, except where the port names others.
static bool load_into(const sk_security *security, const sk_port_config *port, bool allow_1_2, sk_tls **tls,
                      sk_tls_problem *problem)
{
    const char *dir = security->config.tls_dir;
    char authorities[SK_TLS_PATH_MAX + 16], certificate[SK_TLS_PATH_MAX + 16], key[SK_TLS_PATH_MAX + 16];
    snprintf(authorities, sizeof authorities, "%s/" SK_TLS_AUTHORITIES, dir);
    snprintf(certificate, sizeof certificate, "%s/" SK_TLS_NODE_CERT, dir);
    snprintf(key, sizeof key, "%s/" SK_TLS_NODE_KEY, dir);
    sk_tls_config config = {.authorities = authorities,
                            .certificate = certificate,
                            .key = key,
                            .node = security->self,
                            .allow_1_2 = allow_1_2};
    if (port && *port->certificate) // no client is asked for a certificate then, unless there are authorities
        config = (sk_tls_config){.authorities = port->certificate,
                                 .certificate = port->certificate,
                                 .key = port->key,
                                 .allow_1_2 = allow_1_2};
    if (port && *port->authorities) {
        config.authorities = port->authorities;
        config.node = 0;
    }
    if (port) {
        config.revoked = *port->revoked ? port->revoked : NULL;
        config.ciphers = *port->ciphers ? port->ciphers : NULL;
        config.ciphersuites = *port->ciphersuites ? port->ciphersuites : NULL;
        config.record_size = port->record_size;
    }
    // No date keeps a node from starting. But a reload does not replace a valid certificate by one that has ended.
    config.may_have_ended = !security->tls || wall_s() >= sk_tls_valid_until(security->tls);
    config.site_ahead_s = &security->site_ahead_s;
    if (*tls) return sk_tls_reload(*tls, &config, problem);
    *tls = sk_tls_open(&config, problem);
    return *tls != NULL;
}

static const char *const needed[SK_SECURITY_FILES] = {SK_TLS_AUTHORITIES, SK_TLS_NODE_CERT, SK_TLS_NODE_KEY};

static void forget_copies(sk_security *security)
{
    for (sk_buffer *copy = security->copies; copy < security->copies + SK_SECURITY_FILES; copy++) {
        if (copy->data) explicit_bzero(copy->data, copy->size);
        sk_buffer_deinit(copy);
        *copy = (sk_buffer){0};
    }
}

static bool load(sk_security *security, sk_tls_problem *problem)
{
    sk_certificate before = security->tls ? security->tls->authority : (sk_certificate){0};
    if (!load_into(security, NULL, security->config.tls_1_2, &security->tls, problem)) return false;
    const sk_tls *tls = security->tls;
    if (strcmp(before.fingerprint, tls->authority.fingerprint) != 0) security->authority_since = sk_clock_boot();
    sk_security_find_key(security);
    forget_copies(security);
    for (size_t i = 0; i < SK_SECURITY_FILES; i++)
        sk_pki_copy(security->config.tls_dir, needed[i], &security->copies[i]);
    security->lacks = NULL;
    int64_t now = wall_s();
    sk_log(security->sink, SK_LOG_INFO, "msg=\"certificates loaded\" certificate=%s authority=%s days_left=%" PRId64,
           tls->own.fingerprint, tls->authority.fingerprint, (tls->own.not_after - now) / SK_TLS_DAY_S);
    if (now < tls->time_min)
        sk_log(security->sink, SK_LOG_WARN,
               "msg=\"the clock is earlier than this node's certificate: until it is set, expiry is judged by that "
               "certificate's first day\"");
    if (sk_pki_is_absurd(&tls->own, now))
        sk_log(
            security->sink, SK_LOG_WARN,
            "msg=\"the clock is over five years past the end of this node's certificate, so it is taken for wrong. If "
            "it is right, the node needs a new certificate: see skein help pki\"");
    return true;
}

bool sk_security_extend(const sk_security *security)
{
    sk_tls_problem problem;
    bool done = sk_pki_extend(security->config.tls_dir, security->self, &problem);
    if (done) sk_log(security->sink, SK_LOG_WARN, "msg=\"the certificate had expired, and is extended\"");
    else if (*problem.text)
        sk_log(security->sink, SK_LOG_ERROR,
               "msg=\"the certificate has expired. If the clock is right, run 'skein member replace %u' on another "
               "machine, and its line here with --anew\" why=\"%s\"",
               security->self, problem.text);
    return done;
}

static void on_look(uv_timer_t *timer)
{
    sk_security *security = timer->data;
    security->on_look(security);
}

// A few connections in each turn, since every one costs a signature check.
static void on_review_step(uv_timer_t *timer);

static void on_review(uv_timer_t *timer)
{
    sk_security *security = timer->data;
    security->noticed_at = sk_clock_boot();
    uv_timer_start(&security->look, on_look, 0, 0);
    sk_streams_recheck_begin(security->streams);
    uv_timer_start(timer, on_review_step, 1, 1);
}

static void on_review_step(uv_timer_t *timer)
{
    sk_security *security = timer->data;
    if (!sk_streams_recheck_step(security->streams)) uv_timer_start(timer, on_review, REVIEW_MS, 0);
}

bool sk_security_port_has_tls(const sk_security *security, const sk_port_config *config)
{
    return config->tls == SK_PORT_TLS_ALWAYS || (config->tls == SK_PORT_TLS_AS_CLIENTS && security->tls);
}

bool sk_security_load_port(sk_security *security, const sk_port_config *config, sk_tls **tls, sk_tls_problem *problem)
{
    if (!uv_is_active((uv_handle_t *)&security->review)) uv_timer_start(&security->review, on_review, REVIEW_MS, 0);
    security->ports_have_tls = true;
    return load_into(security, config, !config->only_1_3, tls, problem);
}

void sk_security_reload(sk_security *security)
{
    if (!security->tls) {
        if (security->ports_have_tls) on_review(&security->review);
        else sk_log(security->sink, SK_LOG_INFO, "msg=\"no certificates to reload: turning TLS on takes a restart\"");
        return;
    }
    sk_tls_problem problem;
    security->reload_failed = !load(security, &problem);
    if (security->reload_failed)
        sk_log(security->sink, SK_LOG_ERROR, "msg=\"certificates not reloaded: the old ones stay in use\" why=\"%s\"",
               problem.text);
    on_review(&security->review);
}

bool sk_security_certify(sk_security *security, sk_pki_subject subject, sk_slice public_key, sk_slice hosts,
                         sk_buffer *certificate, sk_buffer *authorities)
{
    sk_tls_problem problem;
    sk_pki_bundle bundle = {0};
    sk_buffer names = {0};
    sk_buffer_append_slice(&bundle.public_key, public_key);
    sk_buffer_append_slice(&names, hosts);
    sk_buffer_append_byte(&names, 0);
    subject.hosts = (const char *)names.data;
    sk_node_id node = subject.node;
    bool ok = sk_pki_sign(security->config.tls_dir, &subject, &bundle, &problem);
    if (ok) sk_log(security->sink, SK_LOG_INFO, "msg=\"certificate issued\" node=%u hosts=%s", node, subject.hosts);
    else sk_log(security->sink, SK_LOG_ERROR, "msg=\"no certificate issued\" node=%u why=\"%s\"", node, problem.text);
    sk_buffer_append_slice(certificate, sk_buffer_slice(&bundle.certificate));
    sk_buffer_append_slice(authorities, sk_buffer_slice(&bundle.authorities));
    sk_buffer_deinit(&names);
    sk_pki_bundle_deinit(&bundle);
    return ok;
}

uint64_t sk_security_seal_authority(const sk_security *security, const uint8_t *public_key, sk_buffer *box)
{
    sk_pki_bundle bundle = {0}, plain = {0}; // a bundle's key is wiped
    uint64_t version = 0;
    if (security->tls && security->config.share_key &&
        sk_pki_export_authority(security->config.tls_dir, &bundle, &(sk_tls_problem){0})) {
        uint8_t hash[SK_SHA256_SIZE];
        sk_sealed_put_field(&plain.key, sk_buffer_slice(&bundle.authorities));
        sk_sealed_put_field(&plain.key, sk_buffer_slice(&bundle.key));
        sk_sha256(sk_buffer_slice(&plain.key), hash);
        if (sk_box_seal(public_key, sk_buffer_slice(&plain.key), box)) version = sk_get_u64(hash) >> 1 | 1;
    }
    sk_pki_bundle_deinit(&bundle);
    sk_pki_bundle_deinit(&plain);
    return version;
}

// The authority's key is not kept in memory, since its owner may take it away on purpose. A peer's copy replaces it.
static void look_at_authority_key(sk_security *security)
{
    bool has = sk_pki_has(security->config.tls_dir, SK_TLS_AUTHORITY_KEY);
    if (has == (security->key_rank != SK_PKI_NO_KEY)) return;
    bool issued = security->issues;
    sk_security_find_key(security);
    uv_timer_start(&security->look, on_look, 0, 0);
    if (has || !issued) return;
    security->lacks = SK_TLS_AUTHORITY_KEY;
    sk_log(security->sink, SK_LOG_ERROR,
           "msg=\"the authority's key has been deleted. If no peer sends its copy, put it back, or reload to go on "
           "without it\" file=%s/" SK_TLS_AUTHORITY_KEY,
           security->config.tls_dir);
}

// The node runs on without them, so their loss would show only at the next power cut.
bool sk_security_keep_files(sk_security *security)
{
    const char *dir = security->config.tls_dir;
    if (!security->tls) return true;
    look_at_authority_key(security);
    for (size_t i = 0; i < SK_SECURITY_FILES; i++) {
        sk_tls_problem problem = {"it could not be read"};
        if (sk_pki_has(dir, needed[i])) continue;
        if (security->copies[i].size && sk_pki_put_back(dir, needed[i], &security->copies[i], &problem)) {
            sk_log(security->sink, SK_LOG_WARN,
                   "msg=\"a file of this node was missing, and has been written again\" file=%s/%s", dir, needed[i]);
            continue;
        }
        security->lacks = needed[i];
        sk_log(security->sink, SK_LOG_ERROR,
               "msg=\"this node cannot start again without a file that has been deleted. Put it back, or run 'skein "
               "member replace %u' on another machine, and its line here with --anew\" file=%s/%s why=\"%s\"",
               security->self, dir, needed[i], problem.text);
        return false;
    }
    return true;
}

void sk_security_describe(const sk_security *security, sk_tls_facts *out)
{
    const sk_tls *tls = security->tls;
    *out = (sk_tls_facts){0};
    if (!tls) return;
    bool lacks_file = security->lacks && !sk_pki_has(security->config.tls_dir, security->lacks);
    *out = (sk_tls_facts){.on = true,
                          .issues = security->issues,
                          .strands_clients = security->strands_clients,
                          .reload_failed = security->reload_failed || lacks_file,
                          .certificate_expires = tls->own.not_after,
                          .authority_expires = tls->authority.not_after,
                          .authority_age = sk_clock_boot() - security->authority_since,
                          .authority = tls->authority.fingerprint};
}

bool sk_security_clock_may_be_ahead(const sk_security *security)
{
    return !security->site_seen_at || security->site_ahead_s < 0;
}

void sk_security_follow_site(sk_security *security, sk_members *members)
{
    if (!security->tls && !security->ports_have_tls) return;
    bool is_fresh = security->site_seen_at && members->env->now < security->site_seen_at + SK_S;
    if (is_fresh && security->clock_sets == members->wall.sets) return;
    bool waited = sk_security_clock_may_be_ahead(security);
    security->site_seen_at = members->env->now;
    int64_t ahead_s = (int64_t)(sk_wall_look(members).now_ms / 1000) - wall_s();
    if (ahead_s > -SK_TLS_DAY_S && ahead_s < CLOCK_LAG_MIN_S) ahead_s = 0;
    // Certificates may have ended by this step. The pause lets the peers learn of it, since one must bear it out.
    if (imaxabs(ahead_s - security->site_ahead_s) >= SK_TLS_DAY_S)
        uv_timer_start(&security->review, on_review, look_pause / SK_MS, 0);
    security->site_ahead_s = ahead_s;
    bool was_set = security->clock_sets != members->wall.sets; // so the peers may confirm it now
    security->clock_sets = members->wall.sets;
    if ((!waited && !was_set) || sk_security_clock_may_be_ahead(security)) return;
    if (waited) uv_timer_start(&security->look, on_look, 0, 0);
    else if (!uv_is_active((uv_handle_t *)&security->look)) // a renewal that has just taken place puts off the next
        uv_timer_start(&security->look, on_look, look_pause / SK_MS, 0);
}

// ---- Connections ----

// Not at once: a renewal that has just taken place puts off the next.
void sk_security_look_soon(sk_security *security)
{
    enum { SOON_MS = 2100 };
    if (security->floating.size) uv_timer_start(&security->look, on_look, SOON_MS, 0);
}

// However many connections come, they cause one look in look_pause at most.
void sk_security_notice(sk_security *security, int fd)
{
    if (!security->tls) return;
    const sk_certificate *own = &security->tls->own;
    int64_t date = wall_s() + (security->site_ahead_s > 0 ? security->site_ahead_s : 0);
    sk_ns now = sk_clock_boot();
    // One that is not valid yet was made while the clock was ahead.
    bool is_invalid = date >= own->not_after || (date < own->not_before && date >= security->tls->authority.not_before);
    bool aging = is_invalid || (sk_pki_is_aging(own, date) && now >= security->noticed_at + aging_pause);
    sk_socket_address local = {.size = sizeof local.bytes};
    char text[SK_ADDRESS_TEXT_MAX];
    sk_address address = {0};
    if (security->config.follows_address && !getsockname(fd, (struct sockaddr *)&local.bytes, &local.size) &&
        local.bytes.ss_family != AF_UNIX) { // a relayed link
        sk_address_format(&local, text);
        if (!sk_address_parse(text, &address)) *address.host = 0;
    }
    const char *host = address.host + (strncmp(address.host, "::ffff:", 7) ? 0 : 7);
    bool moved = *host && !sk_address_is_loopback(host) && strcmp(host, security->reached_at) != 0;
    if (moved) snprintf(security->reached_at, sizeof security->reached_at, "%s", host);
    if ((!moved && !aging) || uv_is_active((uv_handle_t *)&security->look)) return;
    bool soon_after = security->noticed_at && now < security->noticed_at + look_pause;
    security->noticed_at = now;
    uv_timer_start(&security->look, on_look, soon_after ? look_pause / SK_MS : 0, 0);
}

void sk_security_admit(sk_security *security, sk_stream *stream, enum sk_port port, const sk_socket_address *from)
{
    sk_stream_limit(stream, &security->budgets[port], from);
    if (!security->tls) {
        if (stream->ops->opened) stream->ops->opened(stream);
        return;
    }
    sk_security_notice(security, stream->fd);
    enum sk_tls_role role = SK_TLS_SERVER; // a browser would ask its user for a certificate
    if (port == SK_PORT_PEER) role = SK_TLS_PEER_ACCEPTS;
    if (port == SK_PORT_CLIENT)
        role = security->config.client_certificates ? SK_TLS_SERVER_REQUIRED : SK_TLS_SERVER_OPTIONAL;
    sk_stream_secure(stream, sk_tls_session_open(security->tls, role, NULL));
    stream->plain_allowed = port != SK_PORT_PEER || security->config.tls_optional;
}

static const char *denies_without_users(sk_security *security, const sk_stream *stream, enum sk_port port,
                                        bool has_users)
{
    if (has_users || security->config.allow_open || sk_stream_is_local(stream)) return NULL;
    sk_budget_count(&security->budgets[port], SK_CLOSE_no_users);
    return "other machines are served only once every client has to log in: from the node's own machine, send ACL "
           "SETUSER default '>PASSWORD'";
}

const char *sk_security_denies(sk_security *security, const sk_stream *stream, enum sk_port port, bool has_users)
{
    if (security->tls && !stream->tls && !security->config.tls_optional &&
        (security->config.tls_on_loopback || !sk_stream_is_local(stream))) {
        sk_budget_count(&security->budgets[port], SK_CLOSE_no_tls);
        return port == SK_PORT_HTTP ? "this port needs TLS: use https"
                                    : "this port needs TLS: connect with --tls --cacert ca.crt";
    }
    return denies_without_users(security, stream, port, has_users);
}

void sk_security_admit_mqtt(sk_security *security, sk_stream *stream, const sk_port_config *config, sk_tls *tls,
                            bool guarded, const sk_socket_address *from)
{
    sk_stream_limit(stream, &security->budgets[SK_PORT_MQTT], from);
    sk_stream_set_patience(stream, config->patience);
    sk_security_notice(security, stream->fd);
    bool has_tls = sk_security_port_has_tls(security, config);
    if (!has_tls && !guarded && !config->proxy) {
        stream->ops->opened(stream);
        return;
    }
    enum sk_tls_role role = *config->authorities ? SK_TLS_SERVER_REQUIRED : SK_TLS_SERVER;
    if (!*config->authorities && !*config->certificate) {
        if (security->config.client_certificates) role = SK_TLS_SERVER_REQUIRED;
        else if (!config->websocket) role = SK_TLS_SERVER_OPTIONAL;
    }
    sk_stream_secure(stream, has_tls ? sk_tls_session_open(tls, role, NULL) : NULL);
    stream->plain_allowed = config->tls != SK_PORT_TLS_ALWAYS;
    if (config->proxy) stream->proxy = SK_STREAM_PROXY_AWAITED;
}

const char *sk_security_denies_client(sk_security *security, const sk_stream *stream, const sk_port_config *config,
                                      bool has_users)
{
    if (config->tls == SK_PORT_TLS_AS_CLIENTS) return sk_security_denies(security, stream, SK_PORT_CLIENT, has_users);
    return denies_without_users(security, stream, SK_PORT_CLIENT, has_users);
}

// ---- Metrics ----

// Some authorities are valid until the year 9999.
static sk_ns nanoseconds(int64_t seconds)
{
    return (uint64_t)seconds < UINT64_MAX / SK_S ? (sk_ns)seconds * SK_S : UINT64_MAX;
}

void sk_security_metrics(const sk_security *security, sk_buffer *out)
{
    static const char *const ports[SK_PORT_MQTT] = {"client", "peer", "http"};
    const sk_budget *budgets = security->budgets, *mqtt = &budgets[SK_PORT_MQTT]; // which counts as "client"
#define X(name, text) #name,
    static const char *const reasons[] = {SK_CLOSE_REASONS(X)};
#undef X
    sk_metric metric = sk_metric_begin(out, "skein_connections_pending", "Connections that have not logged in yet.");
    for (int port = 0; port < SK_PORT_MQTT; port++)
        sk_metric_sample(&metric, budgets[port].count + (port == SK_PORT_CLIENT ? mqtt->count : 0), "port=\"%s\"",
                         ports[port]);
    metric = sk_metric_begin(out, "skein_connections_refused_total", "Connections closed before they logged in.");
    for (int port = 0; port < SK_PORT_MQTT; port++) {
        for (int i = 0; i < SK_CLOSE_REASON_COUNT; i++)
            sk_metric_sample(&metric, budgets[port].closed[i] + (port == SK_PORT_CLIENT ? mqtt->closed[i] : 0),
                             "port=\"%s\",reason=\"%s\"", ports[port], reasons[i]);
    }
    if (!security->tls) return;
    metric =
        sk_metric_begin(out, "skein_certificate_expiry_timestamp_seconds", "When a certificate expires, since 1970.");
    sk_metric_sample(&metric, nanoseconds(security->tls->own.not_after), "certificate=\"node\"");
    sk_metric_sample(&metric, nanoseconds(security->tls->authority.not_after), "certificate=\"authority\"");
}

// ---- Life cycle ----

int sk_security_open(sk_security *security, const sk_security_config *config, sk_node_id self, sk_log_sink *sink,
                     char *problem, size_t problem_size)
{
    *security = (sk_security){.config = *config, .self = self, .sink = sink};
    sk_budget_limits other = config->clients;
    other.connections = SK_PORT_PENDING_MAX;
    other.handshake_percent = OTHER_HANDSHAKE_PERCENT;
    const sk_budget_limits *limits[SK_PORT_COUNT] = {&config->clients, &other, &other, &config->mqtt};
    for (int port = 0; port < SK_PORT_COUNT; port++)
        sk_budget_init(&security->budgets[port], limits[port], sk_random_u64());
    sk_tls_problem why = {0};
    if (!*config->tls_dir) return 0;
    if (load(security, &why)) {
        if (wall_s() >= security->tls->own.not_after && sk_security_extend(security)) (void)load(security, &why);
        return 0;
    }
    snprintf(problem, problem_size, "tls-dir: %s", why.text);
    size_t used = strlen(problem);
    if (!sk_pki_has(config->tls_dir, SK_TLS_AUTHORITIES))
        snprintf(problem + used, problem_size - used,
                 " (if it is lost, copy " SK_TLS_AUTHORITIES " from another node or a client)");
    else if (sk_pki_has(config->tls_dir, SK_TLS_AUTHORITY_KEY))
        snprintf(problem + used, problem_size - used,
                 " (for a new node.crt and node.key: skein pki node %u ADDRESS --dir %s --out %s)", self,
                 config->tls_dir, config->tls_dir);
    return SK_EINVAL;
}

void sk_security_start(sk_security *security, sk_streams *streams)
{
    security->streams = streams;
    uv_timer_init(streams->loop, &security->review);
    uv_timer_init(streams->loop, &security->look);
    security->review.data = security->look.data = security;
    if (security->tls) uv_timer_start(&security->look, on_look, 0, 0);
    if (security->tls) uv_timer_start(&security->review, on_review, REVIEW_MS, 0);
}

void sk_security_stop(sk_security *security)
{
    uv_close((uv_handle_t *)&security->review, NULL);
    uv_close((uv_handle_t *)&security->look, NULL);
}

void sk_security_close(sk_security *security)
{
    sk_tls_close(security->tls);
    forget_copies(security);
    sk_buffer_deinit(&security->floating);
}

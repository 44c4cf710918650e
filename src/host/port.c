#include "host/port.h"

#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/numbers.h"
#include "base/phrases.h"
#include "net/address.h"
#include "net/socket.h"
#include "host/framing.h"
#include "host/handle.h"
#include "host/state.h"
#include "node/client/admission.h"
#include "node/client/dialect.h"
#include "server/report/user_certificates.h"
#include "site/broker/node/limits.h"

#define HALF_CLOSED_MAX (10 * SK_S)

typedef struct client_connection {
    sk_handle handle; // first: the node prefetches from here
    sk_stream stream;
    sk_client_port *port;
    sk_client *client;   // NULL: not opened yet, or the node has forgotten it
    sk_framing *framing; // NULL: not a WebSocket
    sk_buffer *unframed; // the client's output, while it waits for earlier frames to go
    sk_list link;
    bool is_local_spare; // see find_room
    char address[];
} client_connection;

static client_connection *connection_of(const sk_stream *stream)
{
    return SK_CONTAINER(stream, client_connection, stream);
}

static bool is_for_mqtt(const sk_client_port *port)
{
    return port->dialect != &sk_resp_dialect;
}

static void leave_local_spare(client_connection *one)
{
    one->port->spare_count -= one->is_local_spare;
    one->is_local_spare = false;
}

// Takes over `last`.
static void finish(client_connection *one, sk_buffer *last)
{
    if (one->framing) {
        sk_framing_write(one->framing, last);
        sk_framing_end(one->framing);
        sk_buffer_deinit(last);
        last = &one->framing->output;
        one->unframed = NULL;
    }
    sk_stream_finish(&one->stream, last);
    leave_local_spare(one);
    sk_list_remove(&one->link);
    sk_list_push_front(&one->port->connections, &one->link); // for cut_lingering
}

// True: it is due for the log.
static bool note_refusal(sk_host *host, const char *action, const char *address, const char *why)
{
    if (!host->node) return true;
    sk_host_input(host);
    return sk_node_note_refusal(host->node, action, address, why);
}

static void deny(client_connection *one, enum sk_turned_away reason, const char *why)
{
    note_refusal(one->port->host, "connection", one->address, why);
    sk_buffer reply = {0};
    if (one->framing) sk_http_write_refusal(&reply, reason == SK_TURNED_AWAY_FULL ? 503 : 403, why);
    else one->port->dialect->turn_away(&reply, reason, why);
    sk_stream_finish(&one->stream, &reply);
}

// Whether clients without a login get nothing, or just what the operator has chosen for them.
static bool is_guarded(const sk_client_port *port)
{
    const sk_port_config *config = port->config;
    return config->login_required || *config->anonymous || *config->users || *config->authorities ||
           sk_node_has_users(port->host->node);
}

// It was let in because it had to log in, has not done so, and now the default user needs no password any more.
static bool is_unwelcome(const sk_stream *stream)
{
    const sk_client_port *port = connection_of(stream)->port;
    return stream->limits && !is_guarded(port) && !port->host->security.config.allow_open &&
           !sk_stream_is_local(stream);
}

static void notice_login(sk_stream *stream)
{
    client_connection *one = connection_of(stream);
    if (one->is_local_spare && one->client && one->client->place.holder) leave_local_spare(one);
    if (!stream->limits || !one->client || is_unwelcome(stream) || (one->framing && !one->framing->upgraded)) return;
    if (sk_node_client_logged_in(one->client) || !is_guarded(one->port)) sk_stream_trust(stream);
}

// ---- WebSocket ----

// The client's output is framed only when the earlier frames have gone, so the node sees, and bounds, what piles up.
static void send_framed(client_connection *one, sk_buffer *out)
{
    one->unframed = one->stream.out ? out : NULL;
    if (one->unframed) return;
    sk_framing_write(one->framing, out);
    sk_stream_send(&one->stream, &one->framing->output);
}

static size_t receive_framed(client_connection *one, sk_slice bytes)
{
    sk_framing *framing = one->framing;
    sk_node *node = one->port->host->node;
    const sk_port_config *config = one->port->config;
    size_t used = sk_framing_read(framing, bytes, config->origins, one->stream.tls ? NULL : config->hosts);
    sk_buffer *input = &framing->input;
    if (input->size > 0) sk_buffer_consume(input, sk_node_client_receive(node, one->client, sk_buffer_slice(input)));
    if (input->size == 0) sk_buffer_deinit(input);
    // What came before a closing frame still counts: it may be a DISCONNECT.
    bool ended = framing->socket.status != SK_WEBSOCKET_OPEN && !sk_node_client_stalled(one->client);
    if (framing->refused || ended) {
        sk_node_client_gone(node, one->client);
        one->client = NULL;
        finish(one, &(sk_buffer){0});
        return 0; // the stream has dropped its input
    }
    if (framing->output.size > 0) sk_stream_send(&one->stream, &framing->output);
    return used;
}

// ---- Stream callbacks ----

// Those of another authority are that one's to renew. True: the node has proposed an entry.
static bool note_certificate(const sk_client_port *port, const sk_certificate *shown)
{
    return *shown->name && !shown->node && !*port->config->authorities && shown->not_before >= 0 &&
           sk_user_certificate_note(port->host->node, shown->name, (uint64_t)shown->not_before * 1000,
                                    (uint64_t)shown->not_after * 1000);
}

static void introduce(const client_connection *one)
{
    const sk_port_config *config = one->port->config;
    sk_certificate shown = one->stream.tls ? sk_tls_other(one->stream.tls) : (sk_certificate){0};
    bool counts = *shown.name && !shown.node && (!*config->authorities || config->certificate_is_login);
    if (one->stream.tls) sk_node_client_encrypted(one->client, shown.issued_ms, shown.machine);
    if (is_for_mqtt(one->port)) {
        sk_admission_set(one->client, counts ? shown.name : "",
                         &(sk_admission_rules){config->anonymous, config->users, config->login_required,
                                               .foreign_authority = *config->authorities,
                                               .fingerprint = shown.fingerprint});
        sk_mqtt_limits_set(one->client, &config->limits);
    } else if (counts) {
        sk_node_client_certified(one->port->host->node, one->client, shown.name);
    }
    (void)note_certificate(one->port, &shown);
}

static void on_opened(sk_stream *stream)
{
    client_connection *one = connection_of(stream);
    sk_host *host = one->port->host;
    sk_host_input(host);
    const char *why = sk_security_denies_client(&host->security, stream, one->port->config, is_guarded(one->port));
    if (why) {
        deny(one, SK_TURNED_AWAY_DENIED, why);
        return;
    }
    one->client = sk_node_client_open_as(host->node, one->port->dialect, &one->handle, one->address);
    if (!one->client) {
        deny(one, SK_TURNED_AWAY_FULL, SK_PHRASE_TOO_MANY_CLIENTS);
        return;
    }
    one->client->is_local_spare = one->is_local_spare;
    introduce(one);
    notice_login(stream);
}

static size_t on_receive(sk_stream *stream, sk_slice input)
{
    client_connection *one = connection_of(stream);
    sk_host_input(one->port->host);
    if (is_unwelcome(stream)) {
        sk_stream_cut(stream, "other machines are not served without users");
        return input.size;
    }
    size_t used =
        one->framing ? receive_framed(one, input) : sk_node_client_receive(one->port->host->node, one->client, input);
    notice_login(stream);
    return used;
}

static bool is_full(const sk_stream *stream)
{
    const sk_client *client = connection_of(stream)->client;
    return client && sk_node_client_stalled(client);
}

static bool is_serving(const sk_stream *stream)
{
    const client_connection *one = connection_of(stream);
    if (!one->client) return false;
    return is_for_mqtt(one->port) ? sk_mqtt_has_sent_connect(one->client) : sk_node_client_busy(one->client);
}

static void on_proxied(sk_stream *stream, const sk_socket_address *from)
{
    sk_address_format(from, connection_of(stream)->address);
}

static bool may_grow(sk_stream *stream)
{
    sk_host *host = connection_of(stream)->port->host;
    if (!sk_node_clients_crowd(host->node)) return true;
    sk_host_input(host); // a turn makes room; then it is read
    return false;
}

// All replies of a client have gone.
static void on_drained(sk_stream *stream)
{
    client_connection *one = connection_of(stream);
    if (one->framing && !one->unframed) return; // the node knows nothing of these
    if (one->framing) send_framed(one, one->unframed);
    // Only a client that was stalled on its output needs a turn.
    if (sk_node_client_stalled(one->client) || sk_node_client_paced(one->client)) sk_host_input(one->port->host);
    sk_node_client_drained(one->port->host->node, one->client);
}

static void on_hung_up(sk_stream *stream)
{
    const client_connection *one = connection_of(stream);
    sk_host_input(one->port->host);
    sk_node_client_hung_up(one->client);
}

// Pending requests are still answered.
static void on_ended(sk_stream *stream)
{
    const sk_client *client = connection_of(stream)->client;
    if (!stream->out && !sk_node_client_busy(client) && !sk_node_client_stalled(client)) sk_stream_cut(stream, "done");
    else if (sk_list_empty(&stream->expiring)) sk_stream_expire(stream, HALF_CLOSED_MAX, "it ended long ago");
}

static void on_closed(sk_stream *stream, const char *why)
{
    client_connection *one = connection_of(stream);
    sk_host *host = one->port->host;
    if (stream->tls_failed && note_refusal(host, "tls", one->address, why))
        sk_log(host->sink, SK_LOG_WARN, "msg=\"TLS with a client failed\" from=%s why=\"%s\"", one->address, why);
    // A client that rejects our certificate often hangs up before its alert is read, or sends none.
    if (stream->handshake_unfinished && !stream->tls_failed) {
        char text[160];
        snprintf(text, sizeof text, "the handshake did not finish: %s", why);
        note_refusal(host, "tls", one->address, text);
    }
    if (stream->proxy == SK_STREAM_PROXY_FAILED && note_refusal(host, "connection", one->address, why))
        sk_log(host->sink, SK_LOG_WARN, "msg=\"client refused\" from=%s why=\"%s\"", one->address, why);
    if (one->client && host->node) {
        sk_host_input(host);
        sk_node_client_gone(host->node, one->client);
    }
    sk_list_remove(&one->link);
    host->connection_count--;
    one->port->connection_count--;
    leave_local_spare(one);
    if (one->framing) sk_framing_deinit(one->framing);
    sk_free(one->framing);
    sk_free(one);
}

static const sk_stream_ops stream_ops = {
    .first_read = 8 * 1024,
    .opened = on_opened,
    .receive = on_receive,
    .full = is_full,
    .may_grow = may_grow,
    .drained = on_drained,
    .ended = on_ended,
    .hung_up = on_hung_up,
    .serving = is_serving,
    .proxied = on_proxied,
    .closed = on_closed,
};

// ---- Calls from the node ----

static sk_stream *stream_of(sk_handle *handle)
{
    return &SK_CONTAINER(handle, client_connection, handle)->stream;
}

static void on_output(sk_handle *handle, sk_buffer *out)
{
    client_connection *one = connection_of(stream_of(handle));
    notice_login(&one->stream);
    if (one->framing) send_framed(one, out);
    else sk_stream_send(&one->stream, out);
}

static void on_close(sk_handle *handle, sk_buffer *out)
{
    sk_stream *stream = stream_of(handle);
    notice_login(stream);
    connection_of(stream)->client = NULL;
    finish(connection_of(stream), out);
}

static void on_resume(sk_handle *handle)
{
    sk_stream_offer(stream_of(handle));
}

static const sk_handle_ops handle_ops = {.output = on_output, .close = on_close, .resume = on_resume};

// ---- Accepting ----

static uint32_t spare_places(const sk_host *host)
{
    return (uint32_t)sk_min(host->config.clients_max / SK_CLIENTS_SPARE_PART, host->config.clients_spare);
}

static bool node_is_full_for(const sk_client_port *port)
{
    const sk_host *host = port->host;
    bool gets_spare = is_for_mqtt(port) && host->clients.connection_count > host->config.clients_max / 2;
    return host->connection_count >= host->config.clients_max + (gets_spare ? spare_places(host) : 0);
}

// Programs that hold most places displace no waiting device.
static bool makes_room_for(const sk_client_port *port)
{
    sk_host *host = port->host;
    return (is_for_mqtt(port) || host->clients.connection_count <= host->config.clients_max / 2) &&
           sk_stream_close_queued(&host->security.budgets[SK_PORT_MQTT]);
}

// A connection that has been refused waits a little for its client to hang up, which one that leaks never does.
// False: there is none.
static bool cut_lingering(sk_host *host)
{
    for (sk_list *at = host->ports.next; at != &host->ports; at = at->next) {
        sk_client_port *port = SK_CONTAINER(at, sk_client_port, link);
        if (sk_list_empty(&port->connections)) continue;
        client_connection *one = SK_CONTAINER(port->connections.next, client_connection, link);
        if (one->stream.state != SK_STREAM_LINGERING) continue;
        sk_list_remove(&one->link);
        sk_list_push_back(&port->connections, &one->link);
        sk_stream_cut(&one->stream, "its place is needed");
        return true;
    }
    return false;
}

enum room { NO_ROOM, ROOM, LOCAL_SPARE };

// Who connects is only known at the login, where the node decides who stays (node/client/spare.h). Until then anybody may
// use the spare connections, except for some that are kept for this machine's administrator and connectors.
static enum room find_room(const sk_client_port *port, int fd)
{
    sk_host *host = port->host;
    if (!node_is_full_for(port) || makes_room_for(port)) return ROOM;
    if (!host->node || !(is_for_mqtt(port) ? is_guarded(port) : sk_node_has_users(host->node))) return NO_ROOM;
    uint32_t beyond = host->connection_count - host->config.clients_max, spare = host->config.clients_spare;
    uint32_t local = host->clients.spare_count, kept = spare_places(host) / 4;
    bool is_own = !is_for_mqtt(port) && local < kept && sk_socket_is_local(fd);
    if (beyond >= (is_own ? spare : spare - kept + local) && !cut_lingering(host)) return NO_ROOM;
    return is_own ? LOCAL_SPARE : ROOM;
}

static void on_accepted(void *owner, int fd, const sk_socket_address *from)
{
    sk_client_port *port = owner;
    sk_host *host = port->host;
    if (fd < 0) {
        sk_node_lacks_descriptors(host->node);
        return;
    }
    char address[SK_ADDRESS_TEXT_MAX];
    sk_address_format(from, address);
    bool port_is_full = port->config->clients_max > 0 && port->connection_count >= port->config->clients_max;
    enum room room = port_is_full ? NO_ROOM : find_room(port, fd);
    if (room == NO_ROOM) {
        sk_buffer words = {0};
        if (port->config->websocket) sk_http_write_refusal(&words, 503, SK_PHRASE_TOO_MANY_CLIENTS);
        else port->dialect->turn_away(&words, SK_TURNED_AWAY_FULL, SK_PHRASE_TOO_MANY_CLIENTS);
        (void)sk_socket_send(fd, words.data, words.size);
        sk_buffer_deinit(&words);
        bool is_due =
            note_refusal(host, "connection", address, port_is_full ? "its listener is full" : "clients-max is reached");
        if (is_due && port_is_full)
            sk_log(host->sink, SK_LOG_WARN, "msg=\"client refused: its listener is full\" port=%u clients=%u",
                   (unsigned)port->config->address.port, port->connection_count);
        else if (is_due)
            sk_log(host->sink, SK_LOG_WARN, "msg=\"client refused: clients-max is reached\" clients=%u",
                   host->connection_count);
        close(fd);
        return;
    }
    client_connection *one =
        sk_alloc_zeroed(sizeof *one + (port->config->proxy ? sizeof address : strlen(address) + 1));
    one->handle.ops = &handle_ops;
    one->port = port;
    one->is_local_spare = room == LOCAL_SPARE;
    memcpy(one->address, address, strlen(address) + 1);
    if (!sk_stream_accept(&one->stream, &host->streams, &stream_ops, fd)) {
        sk_free(one);
        return;
    }
    sk_list_push_back(&port->connections, &one->link);
    host->connection_count++;
    port->connection_count++;
    port->spare_count += one->is_local_spare;
    if (port->config->websocket) one->framing = sk_alloc_zeroed(sizeof *one->framing);
    one->stream.owner_keeps_input = port->config->websocket;
    if (is_for_mqtt(port))
        sk_security_admit_mqtt(&host->security, &one->stream, port->config, port->tls, is_guarded(port), from);
    else sk_security_admit(&host->security, &one->stream, SK_PORT_CLIENT, from);
    if (is_for_mqtt(port) && one->stream.tls) sk_resumption_offer(host, one->stream.tls);
}

void sk_client_port_open(sk_client_port *port, sk_host *host, const sk_dialect *dialect, int listener)
{
    static const sk_port_config usual;
    *port = (sk_client_port){.host = host, .dialect = dialect, .config = &usual};
    sk_list_push_back(&host->ports, &port->link);
    sk_list_init(&port->connections);
    sk_listener_open(&port->listener, &host->loop, listener, host->sink, on_accepted, port);
}

void sk_client_port_reload(sk_client_port *port)
{
    sk_tls_problem why;
    unsigned number = port->config->address.port;
    if (!port->tls || port->listener.fd < 0 || !sk_security_port_has_tls(&port->host->security, port->config)) return;
    if (sk_security_load_port(&port->host->security, port->config, &port->tls, &why))
        sk_log(port->host->sink, SK_LOG_INFO, "msg=\"a listener's certificates loaded\" port=%u", number);
    else
        sk_log(port->host->sink, SK_LOG_ERROR,
               "msg=\"certificates not reloaded: the old ones stay in use\" port=%u why=\"%s\"", number, why.text);
}

void sk_client_port_review(sk_client_port *port)
{
    size_t left = 64; // entries; a fleet that shares a user would propose one for each connection
    for (sk_list *at = port->connections.next; left && at != &port->connections; at = at->next) {
        const client_connection *one = SK_CONTAINER(at, client_connection, link);
        if (!one->client || !one->stream.tls || one->client->caller.user == SK_USER_DEVICE) continue;
        sk_certificate shown = sk_tls_other(one->stream.tls);
        sk_host_input(port->host);
        left -= note_certificate(port, &shown);
    }
}

void sk_client_port_start(sk_client_port *port)
{
    sk_listener_start(&port->listener);
}

void sk_client_port_stop(sk_client_port *port)
{
    sk_listener_stop(&port->listener);
}

void sk_client_port_cut_all(sk_client_port *port, const char *why)
{
    for (sk_list *at = port->connections.next; at != &port->connections; at = at->next) {
        sk_stream_cut(&SK_CONTAINER(at, client_connection, link)->stream, why);
    }
}

void sk_client_port_close(sk_client_port *port)
{
    sk_listener_close(&port->listener);
    sk_client_port_cut_all(port, "its port is closed");
}

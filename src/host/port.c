#include "host/port.h"

#include <unistd.h>

#include "base/alloc.h"
#include "net/address.h"
#include "net/socket.h"
#include "host/handle.h"
#include "host/state.h"
#include "node/client/dialect.h"

#define HALF_CLOSED_MAX (10 * SK_S)
#define TOO_MANY        "max number of clients reached"

typedef struct client_connection {
    sk_handle handle; // first: the node prefetches from here
    sk_stream stream;
    sk_client_port *port;
    sk_client *client; // NULL: not opened yet, or the node has forgotten it
    char address[SK_ADDRESS_TEXT_MAX];
    sk_list link;
} client_connection;

static client_connection *connection_of(const sk_stream *stream)
{
    return SK_CONTAINER(stream, client_connection, stream);
}

static void deny(sk_stream *stream, enum sk_turned_away reason, const char *why)
{
    sk_buffer reply = {0};
    connection_of(stream)->port->dialect->turn_away(&reply, reason, why);
    sk_stream_finish(stream, &reply);
}

// It was let in because it had to log in, has not done so, and now the default user needs no password any more.
static bool is_unwelcome(const sk_stream *stream)
{
    const sk_host *host = connection_of(stream)->port->host;
    return stream->limits && !sk_node_has_users(host->node) && !host->security.config.allow_open &&
           !sk_socket_is_local(stream->fd);
}

static void notice_login(sk_stream *stream)
{
    const client_connection *one = connection_of(stream);
    if (!stream->limits || !one->client || is_unwelcome(stream)) return;
    if (sk_node_client_logged_in(one->client) || !sk_node_has_users(one->port->host->node)) sk_stream_trust(stream);
}

// ---- Stream callbacks ----

static void on_opened(sk_stream *stream)
{
    client_connection *one = connection_of(stream);
    sk_host *host = one->port->host;
    sk_host_input(host);
    const char *why = sk_security_denies(&host->security, stream, SK_PORT_CLIENT, sk_node_has_users(host->node));
    if (why) {
        deny(stream, SK_TURNED_AWAY_DENIED, why);
        return;
    }
    one->client = sk_node_client_open_as(host->node, one->port->dialect, &one->handle, one->address);
    if (!one->client) {
        deny(stream, SK_TURNED_AWAY_FULL, TOO_MANY);
        return;
    }
    sk_certificate shown = stream->tls ? sk_tls_other(stream->tls) : (sk_certificate){0};
    if (*shown.name && !shown.node) sk_node_client_certified(host->node, one->client, shown.name);
    notice_login(stream);
}

static size_t on_receive(sk_stream *stream, sk_slice input)
{
    const client_connection *one = connection_of(stream);
    sk_host_input(one->port->host);
    if (is_unwelcome(stream)) {
        sk_stream_cut(stream, "other machines are not served without users");
        return input.size;
    }
    size_t used = sk_node_client_receive(one->port->host->node, one->client, input);
    notice_login(stream);
    return used;
}

static bool is_full(const sk_stream *stream)
{
    const sk_client *client = connection_of(stream)->client;
    return client && sk_node_client_stalled(client);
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
    const client_connection *one = connection_of(stream);
    // Only a client that was stalled on its output needs a turn.
    if (sk_node_client_stalled(one->client)) sk_host_input(one->port->host);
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
    if (stream->tls_failed)
        sk_log(host->sink, SK_LOG_WARN, "msg=\"TLS with a client failed\" from=%s why=\"%s\"", one->address, why);
    if (one->client && host->node) {
        sk_host_input(host);
        sk_node_client_gone(host->node, one->client);
    }
    sk_list_remove(&one->link);
    one->port->count--;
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
    .closed = on_closed,
};

// ---- Calls from the node ----

static sk_stream *stream_of(sk_handle *handle)
{
    return &SK_CONTAINER(handle, client_connection, handle)->stream;
}

static void on_output(sk_handle *handle, sk_buffer *out)
{
    notice_login(stream_of(handle));
    sk_stream_send(stream_of(handle), out);
}

static void on_close(sk_handle *handle, sk_buffer *out)
{
    sk_stream *stream = stream_of(handle);
    notice_login(stream);
    connection_of(stream)->client = NULL;
    sk_stream_finish(stream, out);
}

static void on_resume(sk_handle *handle)
{
    sk_stream_offer(stream_of(handle));
}

static const sk_handle_ops handle_ops = {.output = on_output, .close = on_close, .resume = on_resume};

// ---- Accepting ----

static void on_accepted(void *owner, int fd, const sk_socket_address *from)
{
    sk_client_port *port = owner;
    sk_host *host = port->host;
    if (fd < 0) {
        sk_node_lacks_descriptors(host->node);
        return;
    }
    if (port->count >= host->config.clients_max) {
        sk_buffer words = {0};
        port->dialect->turn_away(&words, SK_TURNED_AWAY_FULL, TOO_MANY);
        (void)sk_socket_send(fd, words.data, words.size);
        sk_buffer_deinit(&words);
        sk_log(host->sink, SK_LOG_WARN, "msg=\"client refused: clients-max is reached\" clients=%u", port->count);
        close(fd);
        return;
    }
    client_connection *one = sk_alloc_zeroed(sizeof *one);
    one->handle.ops = &handle_ops;
    one->port = port;
    sk_address_format(from, one->address);
    if (!sk_stream_accept(&one->stream, &host->streams, &stream_ops, fd)) {
        sk_free(one);
        return;
    }
    sk_list_push_back(&port->connections, &one->link);
    port->count++;
    sk_security_admit(&host->security, &one->stream, SK_PORT_CLIENT, from);
}

void sk_client_port_open(sk_client_port *port, sk_host *host, const sk_dialect *dialect, int listener)
{
    *port = (sk_client_port){.host = host, .dialect = dialect};
    sk_list_push_back(&host->ports, &port->link);
    sk_list_init(&port->connections);
    sk_listener_open(&port->listener, &host->loop, listener, host->sink, on_accepted, port);
}

void sk_client_port_start(sk_client_port *port)
{
    sk_listener_start(&port->listener);
}

void sk_client_port_stop(sk_client_port *port)
{
    sk_listener_stop(&port->listener);
}

void sk_client_port_close(sk_client_port *port)
{
    sk_listener_close(&port->listener);
    for (sk_list *at = port->connections.next; at != &port->connections; at = at->next) {
        sk_stream_cut(&SK_CONTAINER(at, client_connection, link)->stream, "this node stops");
    }
}

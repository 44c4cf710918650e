#include "host/tunnel.h"

#include <unistd.h>

#include "base/alloc.h"
#include "host/state.h"

static sk_tunnel *tunnel_of(sk_stream *stream)
{
    return SK_CONTAINER(stream, sk_tunnel, stream);
}

static size_t on_receive(sk_stream *stream, sk_slice input)
{
    sk_tunnel *tunnel = tunnel_of(stream);
    sk_host_input(tunnel->host);
    return sk_node_circuit_write(tunnel->host->node, tunnel->peer, input);
}

static bool is_full(const sk_stream *stream)
{
    return stream->in.size != 0;
}

static void on_drained(sk_stream *stream)
{
    sk_host_input(tunnel_of(stream)->host); // the node may have more
}

static void on_closed(sk_stream *stream, const char *why)
{
    sk_tunnel *tunnel = tunnel_of(stream);
    if (tunnel->owner) {
        *tunnel->owner = NULL;
        sk_host_input(tunnel->host);
        sk_node_circuit_end(tunnel->host->node, tunnel->peer);
    }
    sk_free(tunnel);
}

static const sk_stream_ops stream_ops = {
    .first_read = SK_STREAM_READ_MAX,
    .receive = on_receive,
    .full = is_full,
    .drained = on_drained,
    .closed = on_closed,
};

int sk_tunnel_open(sk_tunnel **owner, sk_host *host, sk_node_id peer)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair)) return -1;
    sk_tunnel *tunnel = sk_alloc(sizeof *tunnel);
    *tunnel = (sk_tunnel){.host = host, .peer = peer, .owner = owner};
    if (!sk_stream_accept(&tunnel->stream, &host->streams, &stream_ops, pair[0])) {
        close(pair[1]);
        sk_free(tunnel);
        return -1;
    }
    *owner = tunnel;
    return pair[1];
}

bool sk_tunnel_input(sk_tunnel *tunnel, sk_slice bytes)
{
    if (sk_stream_unsent(&tunnel->stream)) return false;
    sk_stream_write(&tunnel->stream, bytes);
    return true;
}

void sk_tunnel_close(sk_tunnel *tunnel)
{
    if (!tunnel) return;
    *tunnel->owner = NULL;
    tunnel->owner = NULL;
    sk_stream_cut(&tunnel->stream, "");
}

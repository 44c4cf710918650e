#include "library/channel.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PORT_DEFAULT = 7379, KEPT_SIZE = 64 * 1024, READ_SIZE_MIN = 1024 };

// A reply that comes this soon takes one blocking recv, and no poll.
#define SOON (100 * SK_MS)

bool sk_node_address_parse(const char *text, size_t size, sk_node_address *out)
{
    bool bracket = size && *text == '[';
    const char *host = text + bracket, *end = text + size;
    const char *host_end = memchr(host, bracket ? ']' : ':', size - bracket);
    if (!host_end && bracket) return false;
    if (!host_end) host_end = end;
    const char *rest = host_end + bracket;
    int64_t port = PORT_DEFAULT;
    if (rest < end && (*rest != ':' || !sk_decimal_read(rest + 1, (size_t)(end - rest - 1), &port))) return false;
    if (host == host_end || host_end - host >= (ptrdiff_t)sizeof out->host || port < 1 || port > UINT16_MAX)
        return false;
    for (const char *at = host; at < host_end; at++) {
        if ((unsigned char)*at <= ' ' || strchr("/@", *at)) return false;
    }
    *out = (sk_node_address){0};
    memcpy(out->host, host, (size_t)(host_end - host));
    (void)snprintf(out->port, sizeof out->port, "%u", (unsigned)(uint16_t)port);
    return true;
}

void sk_channel_close(sk_channel *channel)
{
    sk_tls_blocking_close(&channel->tls);
    if (channel->socket >= 0) close(channel->socket);
    channel->socket = -1;
    sk_bytes_deinit(&channel->in);
    sk_bytes_deinit(&channel->out);
}

// `why` NULL: the socket or TLS knows.
static bool fail(sk_channel *channel, const char *why)
{
    const sk_node_address *address = &channel->address;
    if (!why) why = channel->tls.failure;
    if (!why && channel->error == ETIMEDOUT) why = "no answer in time";
    if (!why && !channel->error) why = "the server closed the connection";
    errno = channel->error;
    if (why) sk_library_fail(SKEIN_NOT_APPLIED, "%s port %s: %s", address->host, address->port, why);
    else sk_library_fail(SKEIN_NOT_APPLIED, "%s port %s: %m", address->host, address->port);
    sk_channel_close(channel);
    return false;
}

// ---- The socket ----

static bool wait_for(sk_channel *channel, short events)
{
    for (sk_ns now; (now = sk_library_now()) < channel->deadline;) {
        sk_ns left_ms = (channel->deadline - now) / SK_MS + 1;
        struct pollfd item = {.fd = channel->socket, .events = events};
        int count = poll(&item, 1, left_ms > INT32_MAX ? INT32_MAX : (int)left_ms);
        if (count > 0) return true;
        if (!count || errno == EINTR) continue;
        channel->error = errno;
        return false;
    }
    channel->error = ETIMEDOUT;
    return false;
}

static size_t send_some(sk_channel *channel, const char *bytes, size_t size)
{
    do {
        ssize_t sent = send(channel->socket, bytes, size, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (sent >= 0) return (size_t)sent;
        channel->error = errno;
    } while ((errno == EAGAIN || errno == EINTR) && wait_for(channel, POLLOUT));
    return 0;
}

static size_t receive_some(sk_channel *channel, char *into, size_t room)
{
    bool blocks = sk_library_now() + 2 * SOON < channel->deadline;
    for (; blocks || wait_for(channel, POLLIN); blocks = false) {
        ssize_t size = recv(channel->socket, into, room, blocks ? 0 : MSG_DONTWAIT);
        if (size > 0) return (size_t)size;
        channel->error = size ? errno : 0;
        if (channel->error != EAGAIN && channel->error != EINTR) break;
    }
    return 0;
}

static sk_channel *channel_of(sk_tls_blocking *tls)
{
    return (sk_channel *)(void *)((char *)tls - offsetof(sk_channel, tls));
}

static size_t on_tls_send(sk_tls_blocking *tls, const char *bytes, size_t size)
{
    return send_some(channel_of(tls), bytes, size);
}

static size_t on_tls_receive(sk_tls_blocking *tls, char *into, size_t room)
{
    return receive_some(channel_of(tls), into, room);
}

static bool is_loopback(const struct sockaddr *address)
{
    const struct sockaddr_in *four = (const void *)address;
    const struct sockaddr_in6 *six = (const void *)address;
    return address->sa_family == AF_INET ? ntohl(four->sin_addr.s_addr) >> 24 == 127
                                         : IN6_IS_ADDR_LOOPBACK(&six->sin6_addr);
}

static bool dial(sk_channel *channel, const struct addrinfo *address)
{
    int fd = channel->socket = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    channel->error = fd < 0 || connect(fd, address->ai_addr, address->ai_addrlen) ? errno : 0;
    if (fd < 0) return false;
    socklen_t size = sizeof channel->error;
    if (channel->error == EINPROGRESS && wait_for(channel, POLLOUT) &&
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &channel->error, &size))
        channel->error = errno;
    struct timeval soon = {.tv_usec = SOON / SK_US};
    if (!channel->error && (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &soon, sizeof soon) ||
                            setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) || fcntl(fd, F_SETFL, 0)))
        channel->error = errno;
    channel->loopback = is_loopback(address->ai_addr);
    if (!channel->error) return true;
    close(fd);
    channel->socket = -1;
    return false;
}

bool sk_channel_open(sk_channel *channel, const sk_node_address *address, const sk_tls_config *tls)
{
    *channel = (sk_channel){.socket = -1, .deadline = channel->deadline, .address = *address};
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *found;
    int error = getaddrinfo(address->host, address->port, &hints, &found);
    if (error) return fail(channel, gai_strerror(error));
    for (const struct addrinfo *at = found; at && !dial(channel, at); at = at->ai_next) continue;
    freeaddrinfo(found);
    if (channel->socket < 0) return fail(channel, NULL);
    if (!tls) return true;
    sk_tls_problem problem;
    channel->tls = (sk_tls_blocking){.receive = on_tls_receive, .send = on_tls_send, .host = channel->address.host};
    return sk_tls_blocking_open(&channel->tls, tls, &problem) || fail(channel, problem.text);
}

// ---- Requests and replies ----

static bool receive_more(sk_channel *channel)
{
    sk_bytes *in = &channel->in;
    if (!sk_bytes_reserve(in, READ_SIZE_MIN)) return fail(channel, "no memory for the reply");
    char *into = in->data + in->size;
    size_t room = in->capacity - in->size;
    size_t size =
        channel->tls.ssl ? sk_tls_blocking_receive(&channel->tls, into, room) : receive_some(channel, into, room);
    in->size += size;
    return size || fail(channel, NULL);
}

// The next reply or push.
static skein_reply *receive(sk_channel *channel, bool *pushed)
{
    sk_bytes *in = &channel->in;
    sk_reading reading = {0};
    int whole;
    while (!(whole = sk_reading_advance(&reading, in->data, in->size))) {
        if (!receive_more(channel)) return NULL;
    }
    skein_reply *reply = whole > 0 ? sk_reading_take(&reading, in->data) : NULL;
    if (!reply) {
        fail(channel, whole > 0 ? "no memory for the reply, or it is nested too deeply" : "the answer is not RESP");
        return NULL;
    }
    *pushed = *in->data == '>';
    if (*pushed && reply->count && !strcmp(reply->items[0].text, "MOVING")) channel->moving = true;
    in->size -= reading.size;
    if (in->size) memmove(in->data, in->data + reading.size, in->size);
    else if (in->capacity > KEPT_SIZE) sk_bytes_deinit(in);
    return reply;
}

skein_reply *sk_channel_exchange(sk_channel *channel)
{
    sk_bytes *out = &channel->out;
    channel->sent = false;
    for (size_t done = 0, size; done < out->size; done += size) {
        size = channel->tls.ssl ? sk_tls_blocking_send(&channel->tls, out->data + done, out->size - done)
                                : send_some(channel, out->data + done, out->size - done);
        if (size) continue;
        fail(channel, NULL);
        return NULL;
    }
    channel->sent = true;
    if (out->capacity > KEPT_SIZE) sk_bytes_deinit(out);
    for (;;) {
        bool pushed;
        skein_reply *reply = receive(channel, &pushed);
        if (!reply || !pushed) return reply;
        skein_reply_free(reply);
    }
}

skein_reply *sk_channel_ask(sk_channel *channel, sk_words words)
{
    if (channel->socket < 0) return NULL;
    if (sk_words_encode(&channel->out, &words, &(sk_words){0})) return sk_channel_exchange(channel);
    fail(channel, "out of memory");
    return NULL;
}

void sk_channel_check(sk_channel *channel)
{
    if (!channel->in.size && poll(&(struct pollfd){.fd = channel->socket, .events = POLLIN}, 1, 0) <= 0) return;
    sk_ns deadline = channel->deadline, soon = sk_library_now() + SOON;
    if (soon < deadline) channel->deadline = soon;
    skein_reply_free(receive(channel, &(bool){false}));
    channel->deadline = deadline;
    sk_channel_close(channel);
}

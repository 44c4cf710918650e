#include "client/remote.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/phrases.h"
#include "base/words.h"
#include "net/socket.h"

enum { KEPT_SIZE = 256 * 1024 };

sk_ns sk_client_now(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (sk_ns)now.tv_sec * SK_S + (sk_ns)now.tv_nsec;
}

void sk_client_sleep(sk_ns time)
{
    struct timespec left = {.tv_sec = (time_t)(time / SK_S), .tv_nsec = (long)(time % SK_S)};
    while (nanosleep(&left, &left) < 0 && errno == EINTR) continue;
}

int sk_endpoint_parse(const char *text, uint16_t port_default, sk_endpoint *out)
{
    const char *host = text;
    const char *host_end = NULL;
    const char *port = NULL;
    if (text[0] == '[') {
        host = text + 1;
        host_end = strchr(host, ']');
        if (!host_end || (host_end[1] && host_end[1] != ':')) return SK_EINVAL;
        if (host_end[1] == ':') port = host_end + 2;
    } else {
        const char *colon = strrchr(text, ':');
        // Two colons without brackets are an IPv6 address without a port.
        if (colon && colon == strchr(text, ':')) port = colon + 1;
        host_end = port ? colon : text + strlen(text);
    }
    size_t host_size = (size_t)(host_end - host);
    if (host_size >= sizeof out->host) return SK_EINVAL;
    unsigned long number = port_default;
    if (port) {
        char *end = NULL;
        if (*port < '0' || *port > '9') return SK_EINVAL;
        number = strtoul(port, &end, 10);
        if (*end) return SK_EINVAL;
    }
    if (number == 0 || number > UINT16_MAX) return SK_EINVAL;
    if (host_size == 0) {
        snprintf(out->host, sizeof out->host, "127.0.0.1");
    } else {
        memcpy(out->host, host, host_size);
        out->host[host_size] = 0;
    }
    snprintf(out->port, sizeof out->port, "%lu", number);
    out->credentials = (sk_credentials){0};
    return 0;
}

bool sk_endpoint_dial(const sk_endpoint *endpoint, const sk_socket_address *address, sk_stream *stream,
                      sk_streams *streams, const sk_stream_ops *ops)
{
    if (!sk_stream_dial(stream, streams, ops, address)) return false;
    sk_tls *tls = endpoint->credentials.tls;
    if (tls) sk_stream_secure(stream, sk_tls_session_open(tls, SK_TLS_CLIENT, endpoint->host));
    return true;
}

static void put_request(sk_buffer *out, size_t argc, const sk_slice *argv)
{
    sk_buffer_printf(out, "*%zu\r\n", argc);
    for (size_t i = 0; i < argc; i++) {
        sk_buffer_printf(out, "$%zu\r\n", argv[i].size);
        sk_buffer_append_slice(out, argv[i]);
        sk_buffer_append_text(out, "\r\n");
    }
}

void sk_credentials_put(const sk_credentials *credentials, sk_buffer *out)
{
    sk_slice argv[3] = {sk_slice_text("AUTH")};
    size_t argc = 1;
    if (credentials->user) argv[argc++] = sk_slice_text(credentials->user);
    argv[argc++] = sk_slice_text(credentials->password);
    put_request(out, argc, argv);
}

void sk_remote_init(sk_remote *remote)
{
    *remote = (sk_remote){.socket = -1};
}

static void forget_addresses(sk_remote *remote)
{
    if (remote->addresses) freeaddrinfo(remote->addresses);
    remote->addresses = NULL;
    remote->address = NULL;
}

static void forget_reply(sk_remote *remote)
{
    sk_resp_value_deinit(&remote->reply);
    remote->reply = (sk_resp_value){0};
}

static void close_stream(sk_remote *remote)
{
    if (remote->socket < 0) return;
    sk_stream_cut(&remote->stream, "closed");
    sk_stream_deinit(&remote->stream);
    remote->socket = -1;
}

void sk_remote_close(sk_remote *remote)
{
    close_stream(remote);
    if (remote->state != SK_REMOTE_CLOSED) sk_streams_close(&remote->streams);
    remote->refused = false;
    remote->state = SK_REMOTE_CLOSED;
    remote->pending = 0;
    forget_addresses(remote);
    forget_reply(remote);
    sk_buffer_reset(&remote->out, KEPT_SIZE);
    remote->in_taken = 0;
}

void sk_remote_deinit(sk_remote *remote)
{
    sk_remote_close(remote);
    sk_buffer_deinit(&remote->out);
}

bool sk_remote_tls_failed(const sk_remote *remote)
{
    return remote->stream.tls_failed;
}

// Closes, remembers why, and hands the error through.
static int fail(sk_remote *remote, int error, const char *format, ...) __attribute__((format(printf, 3, 4)));

static int fail(sk_remote *remote, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(remote->problem, sizeof remote->problem, format, arguments);
    va_end(arguments);
    sk_remote_close(remote);
    return error;
}

static void send_queued(sk_remote *remote)
{
    if (remote->state == SK_REMOTE_OPEN && remote->out.size && !remote->refused)
        sk_stream_send(&remote->stream, &remote->out);
}

static void send_login(sk_remote *remote)
{
    sk_buffer login = {0};
    sk_credentials_put(&remote->endpoint.credentials, &login);
    sk_stream_write(&remote->stream, sk_buffer_slice(&login));
    sk_buffer_deinit(&login);
}

static void on_opened(sk_stream *stream)
{
    sk_remote *remote = SK_CONTAINER(stream, sk_remote, stream);
    forget_addresses(remote);
    if (!remote->endpoint.credentials.password) {
        remote->state = SK_REMOTE_OPEN;
        send_queued(remote);
        return;
    }
    remote->probing = !stream->tls && !sk_socket_is_local(stream->fd);
    if (remote->probing) sk_stream_write(stream, sk_slice_text("*1\r\n$4\r\nPING\r\n"));
    else send_login(remote);
}

// Takes only the replies to the probe and to AUTH. The others stay in the stream for sk_remote_next.
static size_t on_receive(sk_stream *stream, sk_slice input)
{
    sk_remote *remote = SK_CONTAINER(stream, sk_remote, stream);
    const uint8_t *end = remote->state == SK_REMOTE_CONNECTING ? memchr(input.data, '\n', input.size) : NULL;
    if (!end) return 0;
    if (remote->probing && !sk_text_begins(input, sk_slice_text("-DENIED")) &&
        !sk_text_begins(input, sk_slice_text("-ERR " SK_PHRASE_TOO_MANY_CLIENTS))) {
        remote->probing = false;
        send_login(remote);
        return (size_t)(end - input.data) + 1;
    }
    remote->state = SK_REMOTE_OPEN;
    remote->refused = input.data[0] != '+' || stream->out;
    send_queued(remote);
    return remote->refused ? 0 : (size_t)(end - input.data) + 1;
}

static const sk_stream_ops stream_ops = {.first_read = 64 * 1024, .opened = on_opened, .receive = on_receive};

// Dials remote->address or, failing that, the ones after it. `why`: how the last attempt failed.
static int try_addresses(sk_remote *remote, const char *why)
{
    for (; remote->address; remote->address = remote->address->ai_next) {
        sk_socket_address address = {.size = remote->address->ai_addrlen};
        memcpy(&address.bytes, remote->address->ai_addr, address.size);
        if (sk_endpoint_dial(&remote->endpoint, &address, &remote->stream, &remote->streams, &stream_ops)) {
            remote->socket = remote->stream.fd;
            return 0;
        }
        why = strerror(errno);
    }
    return fail(remote, SK_ECONNECT, "cannot connect to %.100s port %s: %s", remote->endpoint.host,
                remote->endpoint.port, why);
}

// Files that are half replaced do not load, and then the old ones serve until the next connection.
static void follow_files(sk_tls *tls, sk_tls_files *files)
{
    const char *paths[] = {files->config.authorities, files->config.certificate, files->config.key};
    uint64_t stamp = 0;
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct stat facts;
        if (!paths[i] || stat(paths[i], &facts) || !S_ISREG(facts.st_mode)) continue;
        int64_t marks[] = {(int64_t)facts.st_ino, facts.st_size, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec};
        stamp = sk_hash64(stamp, marks, sizeof marks);
    }
    if (stamp != files->stamp && sk_tls_reload(tls, &files->config, &(sk_tls_problem){0})) files->stamp = stamp;
}

int sk_remote_start(sk_remote *remote, const sk_endpoint *endpoint)
{
    SK_ASSERT(remote->state == SK_REMOTE_CLOSED);
    remote->endpoint = *endpoint;
    remote->problem[0] = 0;
    if (endpoint->credentials.files) follow_files(endpoint->credentials.tls, endpoint->credentials.files);
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    int error = getaddrinfo(endpoint->host, endpoint->port, &hints, &remote->addresses);
    if (error) {
        remote->addresses = NULL;
        return fail(remote, SK_ECONNECT, "cannot find %.100s: %s", endpoint->host, gai_strerror(error));
    }
    remote->address = remote->addresses;
    remote->state = SK_REMOTE_CONNECTING;
    sk_streams_open(&remote->streams, NULL);
    return try_addresses(remote, strerror(EADDRNOTAVAIL));
}

short sk_remote_events(const sk_remote *remote)
{
    return remote->state == SK_REMOTE_CLOSED ? 0 : sk_stream_events(&remote->stream);
}

int sk_remote_ready(sk_remote *remote, short events)
{
    if (remote->state == SK_REMOTE_CLOSED) return 0;
    sk_stream *stream = &remote->stream;
    forget_reply(remote);
    sk_buffer_consume(&stream->in, remote->in_taken);
    remote->in_taken = 0;
    sk_stream_ready(stream, events);
    if (stream->state != SK_STREAM_BROKEN) return 0;
    if (remote->address) {
        remote->address = stream->tls_failed ? NULL : remote->address->ai_next;
        close_stream(remote);
        return try_addresses(remote, stream->why);
    }
    if (stream->ended) return fail(remote, SK_ECONNECT, "the server closed the connection");
    return fail(remote, SK_ECONNECT, "connection lost: %s", stream->why);
}

void sk_remote_request(sk_remote *remote, size_t argc, const sk_slice *argv)
{
    SK_ASSERT(argc > 0);
    put_request(&remote->out, argc, argv);
    remote->pending++;
    send_queued(remote);
}

int sk_remote_next(sk_remote *remote, const sk_resp_value **reply)
{
    forget_reply(remote);
    size_t left = remote->stream.in.size - remote->in_taken;
    if (left == 0 || remote->state != SK_REMOTE_OPEN || (remote->refused && !remote->pending)) return 0;
    size_t used = 0;
    sk_slice input = sk_slice_make(remote->stream.in.data + remote->in_taken, left);
    int found = sk_resp_value_parse(input, &remote->reply, &used);
    if (found < 0) return fail(remote, SK_EPROTOCOL, "the server's answer is not RESP");
    if (found == 0) {
        if (left > SK_REPLY_SIZE_MAX) return fail(remote, SK_ETOOBIG, "the server's answer is too big");
        return 0;
    }
    if (!remote->refused) remote->in_taken += used;
    if (remote->reply.type != SK_RESP_PUSH && remote->pending) remote->pending--;
    *reply = &remote->reply;
    return 1;
}

// Waits for the socket, does what it can. 0 or an error; SK_ETIMEDOUT closes.
static int step(sk_remote *remote, sk_ns deadline)
{
    sk_ns now = sk_client_now();
    sk_ns left = deadline > now ? (deadline - now + SK_MS - 1) / SK_MS : 0;
    struct pollfd item = {.fd = remote->socket, .events = sk_remote_events(remote)};
    int count = poll(&item, 1, left > INT32_MAX ? INT32_MAX : (int)left);
    if (count < 0 && errno != EINTR) return fail(remote, SK_ECONNECT, "poll: %s", strerror(errno));
    if (count > 0) return sk_remote_ready(remote, item.revents);
    if (sk_client_now() < deadline) return 0;
    return fail(remote, SK_ETIMEDOUT, "no answer from %.100s port %s in time", remote->endpoint.host,
                remote->endpoint.port);
}

int sk_remote_open(sk_remote *remote, const sk_endpoint *endpoint, sk_ns deadline)
{
    int error = sk_remote_start(remote, endpoint);
    while (!error && remote->state == SK_REMOTE_CONNECTING) error = step(remote, deadline);
    return error;
}

int sk_remote_wait(sk_remote *remote, sk_ns deadline, const sk_resp_value **reply)
{
    for (;;) {
        int found = sk_remote_next(remote, reply);
        if (found < 0) return found;
        if (found > 0 && (*reply)->type != SK_RESP_PUSH) return 0;
        if (found > 0) continue;
        if (remote->state == SK_REMOTE_CLOSED) return SK_ECONNECT;
        int error = step(remote, deadline);
        if (error) return error;
    }
}

int sk_remote_call(sk_remote *remote, size_t argc, const sk_slice *argv, sk_ns deadline, const sk_resp_value **reply)
{
    sk_remote_request(remote, argc, argv);
    return sk_remote_wait(remote, deadline, reply);
}

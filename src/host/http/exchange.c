#include "host/http/exchange.h"

#include <dlfcn.h>
#include <netinet/in.h>
#include <poll.h>
#include <unistd.h>
#include "base/alloc.h"
#include "net/socket.h"

// ---- What we use of the interface of libmicrohttpd.so.12. Declared here, so that building needs no package ----

typedef struct MHD_Daemon mhd_daemon;
typedef struct MHD_Connection mhd_connection;
typedef struct MHD_Response mhd_response;
typedef int mhd_handler(void *, mhd_connection *, const char *, const char *, const char *, const char *, size_t *,
                        void **);
typedef ssize_t mhd_reader(void *, uint64_t, char *, size_t);

enum { NO_LISTEN_SOCKET = 256, USE_EPOLL = 512, ALLOW_SUSPEND = 8192 | 1024, NO_DATE = 128 };
enum { OPTION_END = 0, OPTION_STRICT = 29, KIND_HEADER = 1, MUST_COPY = 2, INFO_EPOLL_FD = 3, READER_FAILED = -2 };

#define SYMBOLS(X)                                                                                     \
    X(start_daemon, mhd_daemon *, (unsigned, uint16_t, void *, void *, mhd_handler *, void *, ...))    \
    X(stop_daemon, void, (mhd_daemon *))                                                               \
    X(run, int, (mhd_daemon *))                                                                        \
    X(get_timeout, int, (mhd_daemon *, unsigned long long *))                                          \
    X(get_daemon_info, const int *, (mhd_daemon *, int, ...))                                          \
    X(add_connection, int, (mhd_daemon *, int, const struct sockaddr *, socklen_t))                    \
    X(suspend_connection, void, (mhd_connection *))                                                    \
    X(resume_connection, void, (mhd_connection *))                                                     \
    X(lookup_connection_value, const char *, (mhd_connection *, int, const char *))                    \
    X(create_response_from_buffer, mhd_response *, (size_t, const void *, int))                        \
    X(create_response_from_callback, mhd_response *, (uint64_t, size_t, mhd_reader *, void *, void *)) \
    X(add_response_header, int, (mhd_response *, const char *, const char *))                          \
    X(queue_response, int, (mhd_connection *, unsigned, mhd_response *))                               \
    X(destroy_response, void, (mhd_response *))

struct sk_http_library {
#define X(name, result, arguments) result(*name) arguments;
    SYMBOLS(X)
#undef X
    mhd_daemon *daemon;
    sk_http_exchange *current; // the only one that is not suspended
};

enum { BLOCK_SIZE = 16 * 1024, IDLE_RUNS_MAX = 16 };

// ---- The library's calls ----

static void suspend(sk_http_exchange *exchange)
{
    if (!exchange->suspended) exchange->library->suspend_connection(exchange->connection);
    exchange->suspended = true;
}

static ssize_t on_body_wanted(void *context, uint64_t position, char *into, size_t size)
{
    sk_http_exchange *exchange = ((sk_http_library *)context)->current;
    if (exchange->fd < 0) return READER_FAILED;
    if (!exchange->pushed.size) {
        suspend(exchange);
        return 0;
    }
    if (size > exchange->pushed.size) size = exchange->pushed.size;
    memcpy(into, exchange->pushed.data, size);
    exchange->pushed = sk_slice_make(exchange->pushed.data + size, exchange->pushed.size - size);
    return (ssize_t)size;
}

static int queue_response(sk_http_library *library, mhd_connection *connection, const sk_http_response *ours)
{
    const char *const headers[][2] = {
        {"Content-Type", ours->type},
        {"Connection", "close"},
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
        {"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                                    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                                    "require-trusted-types-for 'script'"},
        {"Allow", ours->allow},
        {"WWW-Authenticate", ours->status == 401 ? "Basic realm=\"skein\", charset=\"UTF-8\"" : NULL},
    };
    mhd_response *response =
        ours->endless ? library->create_response_from_callback(UINT64_MAX, BLOCK_SIZE, on_body_wanted, library, NULL)
                      : library->create_response_from_buffer(ours->body.size, ours->body.data, MUST_COPY);
    if (!response) return false;
    bool good = true;
    for (size_t i = 0; good && i < sizeof headers / sizeof headers[0]; i++)
        good = !headers[i][1] || library->add_response_header(response, headers[i][0], headers[i][1]);
    good = good && library->queue_response(connection, ours->status, response);
    library->destroy_response(response);
    return good;
}

// Called when the head is parsed, and again after a resume. False closes the connection.
static int on_request(void *context, mhd_connection *connection, const char *path, const char *method,
                      const char *version, const char *upload, size_t *upload_size, void **state)
{
    sk_http_library *library = context;
    sk_http_exchange *exchange = library->current;
    if (exchange->fd < 0 || (exchange->connection && exchange->connection != connection)) return false;
    if (exchange->response) return queue_response(library, connection, exchange->response);
    exchange->connection = connection;
    exchange->request = (sk_http_request){
        .method = method,
        .path = path,
        .host = library->lookup_connection_value(connection, KIND_HEADER, "Host"),
        .authorization = library->lookup_connection_value(connection, KIND_HEADER, "Authorization"),
        .requested_with = library->lookup_connection_value(connection, KIND_HEADER, "X-Requested-With")};
    suspend(exchange);
    return true;
}

// ---- Our calls ----

sk_http_library *sk_http_library_open(void)
{
    void *handle = dlopen("libmicrohttpd.so.12", RTLD_NOW | RTLD_LOCAL); // stays loaded
    if (!handle) return NULL;
    sk_http_library *library = sk_alloc_zeroed(sizeof *library);
    bool complete = true;
#define X(name, result, arguments) \
    complete = (library->name = (result(*) arguments)dlsym(handle, "MHD_" #name)) && complete;
    SYMBOLS(X)
#undef X
    unsigned flags = NO_LISTEN_SOCKET | USE_EPOLL | ALLOW_SUSPEND | NO_DATE;
    if (complete)
        library->daemon =
            library->start_daemon(flags, 0, NULL, NULL, on_request, library, OPTION_STRICT, 1, OPTION_END);
    if (library->daemon) return library;
    sk_free(library);
    return NULL;
}

void sk_http_library_close(sk_http_library *library)
{
    library->stop_daemon(library->daemon);
    sk_free(library);
}

// True: there was some.
static bool take_output(sk_http_exchange *exchange)
{
    size_t before = exchange->out->size;
    uint8_t block[BLOCK_SIZE];
    for (ssize_t got; exchange->fd >= 0 && (got = sk_socket_receive(exchange->fd, block, sizeof block)) > 0;)
        sk_buffer_append(exchange->out, block, (size_t)got);
    return exchange->out->size > before;
}

static bool has_work(sk_http_library *library)
{
    unsigned long long timeout_ms;
    if (library->get_timeout(library->daemon, &timeout_ms) && timeout_ms == 0) return true;
    struct pollfd events = {.fd = *library->get_daemon_info(library->daemon, INFO_EPOLL_FD), .events = POLLIN};
    return poll(&events, 1, 0) != 0;
}

static void run(sk_http_exchange *exchange)
{
    sk_http_library *library = exchange->library;
    library->current = exchange;
    if (exchange->suspended) library->resume_connection(exchange->connection);
    exchange->suspended = false;
    for (int idle = 0; idle < IDLE_RUNS_MAX; idle++) {
        library->run(library->daemon);
        if (take_output(exchange)) idle = 0;
        else if (!has_work(library)) break;
    }
    library->current = NULL;
}

bool sk_http_begin(sk_http_exchange *exchange, sk_http_library *library, sk_slice head, sk_buffer *out)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair)) return false;
    *exchange = (sk_http_exchange){.library = library, .out = out, .fd = pair[0]};
    struct sockaddr_in nobody = {.sin_family = AF_INET};
    // The library closes its end, even if this fails.
    bool added = library->add_connection(library->daemon, pair[1], (struct sockaddr *)&nobody, sizeof nobody);
    if (added && sk_socket_send(pair[0], head.data, head.size) == (ssize_t)head.size) run(exchange);
    if (exchange->suspended) return true;
    sk_http_end(exchange);
    return false;
}

void sk_http_respond(sk_http_exchange *exchange, const sk_http_response *response)
{
    exchange->response = response;
    run(exchange);
    exchange->response = NULL;
    if (!exchange->suspended) sk_http_end(exchange);
}

void sk_http_push(sk_http_exchange *exchange, sk_slice bytes)
{
    if (!exchange->library) return;
    exchange->pushed = bytes;
    run(exchange);
    if (!exchange->suspended) sk_http_end(exchange);
}

void sk_http_end(sk_http_exchange *exchange)
{
    if (!exchange->library) return;
    close(exchange->fd);
    exchange->fd = -1;
    run(exchange);
    *exchange = (sk_http_exchange){0};
}

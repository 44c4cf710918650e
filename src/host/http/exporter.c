#include "host/http/exporter.h"

#include <stdio.h>
#include "base/version.h"

enum { GATHER_MS = 500, OTLP_PORT = 4318 };

static const sk_ns post_time_max = 10 * SK_S;

bool sk_collector_parse(const char *url, sk_collector *out)
{
    static const char scheme[] = "http://";
    if (strncmp(url, scheme, sizeof scheme - 1) != 0 || strpbrk(url, " @#")) return false;
    const char *host = url + sizeof scheme - 1, *path = host + strcspn(host, "/");
    if (path - host >= SK_ADDRESS_TEXT_MAX || strlen(path) >= sizeof out->path) return false;
    snprintf(out->path, sizeof out->path, "%s", strlen(path) > 1 ? path : "/v1/traces");
    char address[SK_ADDRESS_TEXT_MAX + 8];
    snprintf(address, sizeof address, "%.*s", (int)(path - host), host);
    if (sk_address_parse(address, &out->address)) return true;
    snprintf(address, sizeof address, "%.*s:%d", (int)(path - host), host, OTLP_PORT);
    return sk_address_parse(address, &out->address);
}

// `why` is NULL if the collector has taken the batch.
static void end_batch(sk_exporter *exporter, const char *why)
{
    if (why && !exporter->failing && exporter->tracer)
        sk_log(exporter->sink, SK_LOG_WARN, "msg=\"traces cannot be sent to trace-endpoint\" why=\"%s\"", why);
    exporter->failing = why != NULL;
    exporter->failures += exporter->failing;
    if (why) exporter->lost += exporter->batch;
    else exporter->exported += exporter->batch;
    sk_buffer_deinit(&exporter->request);
    exporter->stage = SK_EXPORT_IDLE;
    if (exporter->tracer) sk_exporter_turn(exporter);
}

static void on_opened(sk_stream *stream)
{
    sk_stream_send(stream, &SK_CONTAINER(stream, sk_exporter, stream)->request);
}

// Only the class of the status matters. The collector then closes the connection.
static size_t on_receive(sk_stream *stream, sk_slice input)
{
    sk_exporter *exporter = SK_CONTAINER(stream, sk_exporter, stream);
    if (exporter->accepted) return input.size;
    if (input.size < strlen("HTTP/1.1 2")) return 0;
    exporter->accepted = memcmp(input.data, "HTTP/1.", 7) == 0 && memcmp(input.data + 8, " 2", 2) == 0;
    if (!exporter->accepted) sk_stream_cut(stream, "the collector refused them");
    return input.size;
}

static void on_closed(sk_stream *stream, const char *why)
{
    sk_exporter *exporter = SK_CONTAINER(stream, sk_exporter, stream);
    end_batch(exporter, exporter->accepted ? NULL : why);
}

static void post(sk_exporter *exporter, const sk_socket_address *to)
{
    static const sk_stream_ops ops = {
        .first_read = 1024, .opened = on_opened, .receive = on_receive, .closed = on_closed};
    exporter->stage = SK_EXPORT_POSTING;
    exporter->accepted = false;
    if (sk_stream_dial(&exporter->stream, exporter->streams, &ops, to))
        sk_stream_expire(&exporter->stream, post_time_max, "the collector does not answer");
    else end_batch(exporter, "cannot connect");
}

static void on_looked_up(uv_getaddrinfo_t *lookup, int status, struct addrinfo *list)
{
    sk_exporter *exporter = SK_CONTAINER(lookup, sk_exporter, lookup);
    if (status || !list) {
        end_batch(exporter, "its name is not found");
        return;
    }
    unsigned count = 0;
    for (const struct addrinfo *at = list; at; at = at->ai_next) count++;
    const struct addrinfo *chosen = list;
    for (unsigned i = 0; i < exporter->failures % count; i++) chosen = chosen->ai_next;
    sk_socket_address to = {.size = chosen->ai_addrlen};
    memcpy(&to.bytes, chosen->ai_addr, to.size);
    uv_freeaddrinfo(list);
    post(exporter, &to);
}

static void on_gathered(uv_timer_t *timer)
{
    sk_exporter *exporter = SK_CONTAINER(timer, sk_exporter, pause);
    const sk_address *address = &exporter->collector.address;
    char host[SK_ADDRESS_TEXT_MAX];
    sk_address_join(address->host, address->port, host);
    sk_buffer body = {0};
    exporter->batch = sk_tracer_take(exporter->tracer, &body);
    sk_buffer_printf(&exporter->request,
                     "POST %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: skein/" SK_VERSION "\r\nConnection: close\r\n"
                     "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
                     exporter->collector.path, host, body.size);
    sk_buffer_append_slice(&exporter->request, sk_buffer_slice(&body));
    sk_buffer_deinit(&body);

    sk_socket_address to;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    exporter->stage = SK_EXPORT_LOOKING_UP;
    if (sk_address_numeric(address->host, address->port, &to)) post(exporter, &to);
    else if (uv_getaddrinfo(timer->loop, &exporter->lookup, on_looked_up, address->host, strrchr(host, ':') + 1,
                            &hints))
        end_batch(exporter, "its name cannot be looked up");
}

void sk_exporter_open(sk_exporter *exporter, sk_tracer *tracer, const sk_collector *collector, sk_streams *streams,
                      sk_log_sink *sink)
{
    *exporter = (sk_exporter){.tracer = tracer, .collector = *collector, .streams = streams, .sink = sink};
    uv_timer_init(streams->loop, &exporter->pause);
}

void sk_exporter_turn(sk_exporter *exporter)
{
    if (exporter->stage != SK_EXPORT_IDLE || !exporter->tracer->span_count) return;
    exporter->stage = SK_EXPORT_GATHERING;
    uv_timer_start(&exporter->pause, on_gathered, GATHER_MS, 0);
}

void sk_exporter_close(sk_exporter *exporter)
{
    exporter->tracer = NULL;
    if (exporter->stage == SK_EXPORT_POSTING) sk_stream_cut(&exporter->stream, "this node stops");
    uv_close((uv_handle_t *)&exporter->pause, NULL);
}

#include "host/http/exporter.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include "base/version.h"

enum { GATHER_MS = 500, OTLP_PORT = 4318, TRIES_MAX = 5, PAUSE_S_MAX = 300, RESPONSE_SIZE_MAX = 64 * 1024 };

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

// `why` says why `lost` of its spans were not taken.
static void end_batch(sk_exporter *exporter, uint64_t lost, const char *why)
{
    if (lost && !exporter->failing && exporter->tracer)
        sk_log(exporter->sink, SK_LOG_WARN, "msg=\"traces cannot be sent to trace-endpoint\" why=\"%s\"", why);
    exporter->failing = lost != 0;
    exporter->failures += lost == exporter->batch;
    exporter->lost += lost;
    exporter->exported += exporter->batch - lost;
    exporter->tries = 0;
    sk_buffer_deinit(&exporter->request);
    exporter->stage = SK_EXPORT_IDLE;
    if (exporter->tracer) sk_exporter_turn(exporter);
}

static void drop_batch(sk_exporter *exporter, const char *why)
{
    end_batch(exporter, exporter->batch, why);
}

static void on_opened(sk_stream *stream)
{
    sk_exporter *exporter = SK_CONTAINER(stream, sk_exporter, stream);
    sk_buffer_append_slice(&exporter->unsent, sk_buffer_slice(&exporter->request));
    sk_stream_send(stream, &exporter->unsent);
}

static size_t on_receive(sk_stream *stream, sk_slice input)
{
    sk_http_message *response = &SK_CONTAINER(stream, sk_exporter, stream)->response;
    size_t used;
    if (sk_http_read(response, input, &used) != SK_HTTP_MORE) sk_stream_cut(stream, "the collector refused them");
    return input.size;
}

// OTLP's partial success. JSON may write the number in quotes; inside a string, the name's quotes would be escaped.
static uint64_t rejected_spans(sk_buffer *body)
{
    sk_buffer_append_byte(body, 0);
    const char *at = strstr((const char *)body->data, "\"rejectedSpans\"");
    if (!at) at = strstr((const char *)body->data, "\"rejected_spans\"");
    if (!at) return 0;
    at = strchr(at + 1, '"');
    return strtoull(at + strspn(at, "\": \t\r\n"), NULL, 10);
}

// What Retry-After says, in seconds or as a date; without it, twice as long after each try.
static uint64_t pause_s(const sk_exporter *exporter)
{
    const char *text = sk_http_header(&exporter->response, "Retry-After");
    struct tm date = {0};
    int64_t seconds = 0;
    if (text)
        seconds = strptime(text, "%a, %d %b %Y %T GMT", &date) ? timegm(&date) - time(NULL) : strtoll(text, NULL, 10);
    if (seconds <= 0) return (uint64_t)1 << (exporter->tries - 1);
    return seconds < PAUSE_S_MAX ? (uint64_t)seconds : PAUSE_S_MAX;
}

static void on_closed(sk_stream *stream, const char *why)
{
    sk_exporter *exporter = SK_CONTAINER(stream, sk_exporter, stream);
    unsigned status = exporter->response.status;
    bool busy = status == 429 || (status >= 502 && status <= 504); // OTLP: "Retryable Response Codes"
    uint64_t lost = status / 100 == 2 ? rejected_spans(&exporter->response.body) : exporter->batch;
    if (busy) exporter->pause_ms = pause_s(exporter) * 1000;
    sk_http_message_deinit(&exporter->response);
    sk_buffer_deinit(&exporter->unsent);
    if (busy && exporter->tracer && exporter->tries < TRIES_MAX) {
        exporter->stage = SK_EXPORT_IDLE;
        sk_exporter_turn(exporter);
    } else {
        end_batch(exporter, lost < exporter->batch ? lost : exporter->batch,
                  status ? "the collector refused them" : why);
    }
}

static void post(sk_exporter *exporter, const sk_socket_address *to)
{
    static const sk_stream_ops ops = {
        .first_read = 1024, .opened = on_opened, .receive = on_receive, .closed = on_closed};
    exporter->stage = SK_EXPORT_POSTING;
    exporter->tries++;
    exporter->response = (sk_http_message){.is_response = true, .body_size_max = RESPONSE_SIZE_MAX};
    if (sk_stream_dial(&exporter->stream, exporter->streams, &ops, to))
        sk_stream_expire(&exporter->stream, post_time_max, "the collector does not answer");
    else drop_batch(exporter, "cannot connect");
}

static void on_looked_up(uv_getaddrinfo_t *lookup, int status, struct addrinfo *list)
{
    sk_exporter *exporter = SK_CONTAINER(lookup, sk_exporter, lookup);
    if (status || !list) {
        drop_batch(exporter, "its name is not found");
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

static void write_request(sk_exporter *exporter, const char *host)
{
    sk_buffer body = {0};
    exporter->batch = sk_tracer_take(exporter->tracer, &body);
    sk_buffer_printf(&exporter->request,
                     "POST %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: skein/" SK_VERSION "\r\nConnection: close\r\n"
                     "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
                     exporter->collector.path, host, body.size);
    sk_buffer_append_slice(&exporter->request, sk_buffer_slice(&body));
    sk_buffer_deinit(&body);
}

static void on_gathered(uv_timer_t *timer)
{
    sk_exporter *exporter = SK_CONTAINER(timer, sk_exporter, pause);
    const sk_address *address = &exporter->collector.address;
    char host[SK_ADDRESS_TEXT_MAX];
    sk_address_join(address->host, address->port, host);
    if (!exporter->request.size) write_request(exporter, host);

    sk_socket_address to;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    exporter->stage = SK_EXPORT_LOOKING_UP;
    if (sk_address_numeric(address->host, address->port, &to)) post(exporter, &to);
    else if (uv_getaddrinfo(timer->loop, &exporter->lookup, on_looked_up, address->host, strrchr(host, ':') + 1,
                            &hints))
        drop_batch(exporter, "its name cannot be looked up");
}

void sk_exporter_open(sk_exporter *exporter, sk_tracer *tracer, const sk_collector *collector, sk_streams *streams,
                      sk_log_sink *sink)
{
    *exporter = (sk_exporter){.tracer = tracer, .collector = *collector, .streams = streams, .sink = sink};
    uv_timer_init(streams->loop, &exporter->pause);
}

void sk_exporter_turn(sk_exporter *exporter)
{
    if (exporter->stage != SK_EXPORT_IDLE || (!exporter->tracer->span_count && !exporter->request.size)) return;
    exporter->stage = SK_EXPORT_GATHERING;
    uv_timer_start(&exporter->pause, on_gathered, exporter->pause_ms + GATHER_MS, 0);
    exporter->pause_ms = 0;
}

void sk_exporter_close(sk_exporter *exporter)
{
    exporter->tracer = NULL;
    if (exporter->stage == SK_EXPORT_POSTING) sk_stream_cut(&exporter->stream, "this node stops");
    sk_buffer_deinit(&exporter->request);
    uv_close((uv_handle_t *)&exporter->pause, NULL);
}
